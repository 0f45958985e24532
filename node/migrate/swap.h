// SPDX-License-Identifier: Apache-2.0
// swap.h — puts a converted store in the place of the old one. Both lie inside the data directory,
// which may be a mount point:
//
//   DATA/converting/   the new store, while it is written and verified
//   DATA/converted/    the new store, after the old files have left DATA
//   DATA/format-1/     the old store afterwards. Kembar never deletes it
//
// The swap begins with one rename: the old file CURRENT leaves DATA. Before that, the old store is
// the truth, and a half-written new one is thrown away. After it, the swap is only continued. While
// it lasts, every version of kembard that does not know it refuses the directory.
//
// Thread-safety: none; the caller holds the lock of the data directory.
#pragma once

#include <string>

#include "replicator/base/status.h"

namespace kembar::migrate {

inline std::string NewStoreIn(const std::string& dir) { return dir + "/converting"; }
inline std::string OldStoreIn(const std::string& dir) { return dir + "/format-1"; }

// Deletes what an interrupted conversion has left. The swap must not have begun. kExists: the place
// for the old store is taken.
Status ClearForSwap(const std::string& dir);
// Call this when the new store is verified and closed.
Status BeginSwap(const std::string& dir);
// Whether a swap has begun and has not ended.
bool IsSwapping(const std::string& dir);
// May be interrupted at any point, and called again.
Status FinishSwap(const std::string& dir);

}  // namespace kembar::migrate

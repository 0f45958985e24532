// SPDX-License-Identifier: Apache-2.0
// naming.h — renames a restored file from its temporary name to its final one.
//
// Thread-safety: may be called from many threads.
#pragma once

#include "replicator/base/status.h"

namespace kembar::documents {

// The names of unfinished files begin with this (see RemoveUnfinished).
inline constexpr char kUnfinished[] = ".kembar-restore-";

// Both names are in this open directory. `from` may remain. kExists: the file cannot get the name
// `to`.
Status GiveName(int directory, const char* from, const char* to, bool overwrite);

}  // namespace kembar::documents

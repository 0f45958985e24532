// SPDX-License-Identifier: Apache-2.0
// rename_into_place.h — renames a restored file from its temporary name to its final one.
//
// Thread-safety: may be called from many threads.
#pragma once

#include "replicator/base/status.h"

namespace kembar::restore {

// The names of unfinished files begin with this (see RemoveUnfinished).
inline constexpr char kUnfinishedRestorePrefix[] = ".kembar-restore-";
// Those of StagedFiles end with these.
inline constexpr char kStagedSuffix[] = "-new", kReplacedSuffix[] = "-old";

// Both names are in this open directory. kExists: the file cannot get the name `to`.
Status RenameIntoPlace(int directory, const char* from, const char* to, bool overwrite);

}  // namespace kembar::restore

// SPDX-License-Identifier: Apache-2.0
// directory.h — a directory on a disk as a store of objects (objects.h). Each object is a file
// whose path is its key. It uses no links and no special names, so FAT and exFAT can hold it.
//
// Thread-safety: see objects.h.
#pragma once

#include <memory>
#include <string>

#include "node/objects/objects.h"

namespace kembar {

// The directory is never created, because a missing one may mean a disk that is not mounted: that
// is kPrecondition, here and in every later call. So is a mount point of /etc/fstab without its
// disk, and a disk that goes away later.
Result<std::unique_ptr<ObjectStore>> OpenObjectDirectory(const std::string& dir);

}  // namespace kembar

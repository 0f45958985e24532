// SPDX-License-Identifier: Apache-2.0
// disk.h — how full a disk is, and whether two programs write to the same one.
//
// Thread-safety: any thread.
#pragma once

#include <cstdint>
#include <string>

#include "replicator/base/status.h"

namespace kembar {

// The part of a disk that is kept for root counts neither as used nor as free, as in `df`.
struct FileSystemSpace {
  // The same for all folders of one file system, until the machine starts again. Empty: not known.
  std::string id;
  uint64_t used_bytes = 0, free_bytes = 0;
  uint64_t used_inodes = 0, free_inodes = UINT64_MAX;  // some file systems have no limit
};

// Measures the disk that holds `path`.
Result<FileSystemSpace> MeasureDisk(const std::string& path);

}  // namespace kembar

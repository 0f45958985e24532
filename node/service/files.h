// SPDX-License-Identifier: Apache-2.0
// files.h — whole reads and writes of files, and the steps that make them durable.
//
// Thread-safety: every function from any thread.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "replicator/base/status.h"

namespace kembar {

// The error in errno, as "DOING: reason". kFull: the disk or a quota is full. Otherwise kIo.
Status SystemError(const std::string& doing);

// `path` names the file in errors. False: the file ends before `size` bytes were read.
Result<bool> ReadAt(int fd, const std::string& path, uint64_t at, size_t size, std::string* out);
Status WriteAt(int fd, const std::string& path, uint64_t at, std::string_view bytes);

// Makes the names in a directory durable. The directory may be a symbolic link.
Status SyncDirectory(const std::string& dir);

// Replaces a file atomically. Returns when it is on the disk. A new file gets `mode` without the
// umask.
Status WriteSynced(const std::string& path, std::string_view text, unsigned mode = 0666);

}  // namespace kembar

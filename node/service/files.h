// SPDX-License-Identifier: Apache-2.0
// files.h — whole reads and writes of files, and the steps that make them durable.
//
// Thread-safety: every function from any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>

#include "node/service/users.h"
#include "replicator/base/status.h"

namespace kembar {

// The error in errno, as "DOING: reason". kFull: the disk or a quota is full. Otherwise kIo.
Status SystemError(const Msg& doing);
// The same for an error of std::filesystem.
Status FileError(const Msg& doing, const std::error_code& error);

// `path` names the file in errors. False: the file ends before `size` bytes were read.
Result<bool> ReadAt(int fd, const std::string& path, uint64_t at, size_t size, std::string* out);
Status WriteAt(int fd, const std::string& path, uint64_t at, std::string_view bytes);

// Makes the names in a directory durable. The directory may be a symbolic link.
Status SyncDirectory(const std::string& dir);
// The same for the directory that holds `path`.
Status SyncParentDirectory(const std::string& path);

// Returns all bytes of a file or a pipe. kNotFound: it does not exist. kInvalid: it has more than
// `bytes_max`.
Result<std::string> ReadFile(const std::string& path, size_t bytes_max = SIZE_MAX);
// The same for a descriptor. `name` stands for it in errors.
Result<std::string> ReadToEnd(int fd, const std::string& name, size_t bytes_max);
// Like ReadFile, but a file that does not exist counts as empty.
Result<std::string> ReadFileIfAny(const std::string& path);
// For a file that only gives a clue, such as one in /proc. Empty: it cannot be read.
std::string ContentOrNothing(const std::string& path);
std::string FirstLineOf(const std::string& path);

struct NewFile {
  unsigned mode = 0600;                  // whatever the umask is
  std::optional<SystemUser> owner = {};  // unset: the user of this process
  bool must_be_new = false;              // true: kExists if something has this name, even a link
  bool durable = true;  // false: a power cut may leave the old file, or an empty one
};
// The mode and the owner of the file that is there.
Result<NewFile> LikeFile(const std::string& path);

// Writes a file as a whole, and returns when it is on the disk. A reader sees the old or the new
// bytes. They are first written under a new and random name, so no other file is touched, and no
// link is followed. A link at `path` is replaced.
Status WriteFile(const std::string& path, std::string_view bytes, const NewFile& how = {});
// Deletes what WriteFile has left in a directory when its process was killed. Nobody may be writing
// there.
Status DeleteUnfinishedFiles(const std::string& dir);

// Deletes a file, or a directory with all that it holds. Returns when that is on the disk. It is no
// error if nothing is there.
Status DeleteDurably(const std::string& path);

}  // namespace kembar

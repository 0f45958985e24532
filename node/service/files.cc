// SPDX-License-Identifier: Apache-2.0
#include "node/service/files.h"

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>

#include "node/service/fd.h"

namespace kembar {

Status SystemError(const std::string& doing) {
  const int error = errno;
  const bool full = error == ENOSPC || error == EDQUOT;
  return {full ? Code::kFull : Code::kIo, doing + ": " + std::strerror(error)};
}

Result<bool> ReadAt(int fd, const std::string& path, uint64_t at, size_t size, std::string* out) {
  out->resize(size);
  for (size_t done = 0; done < size;) {
    const ssize_t got = ::pread(fd, out->data() + done, size - done, static_cast<off_t>(at + done));
    if (got < 0) return SystemError("read " + path);
    if (got == 0) return false;
    done += static_cast<size_t>(got);
  }
  return true;
}

Status WriteAt(int fd, const std::string& path, uint64_t at, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t put = ::pwrite(fd, bytes.data(), bytes.size(), static_cast<off_t>(at));
    if (put < 0) return SystemError("write " + path);
    at += static_cast<uint64_t>(put);
    bytes.remove_prefix(static_cast<size_t>(put));
  }
  return {};
}

Status SyncDirectory(const std::string& dir) {
  // With the dot, the directory may be a symbolic link, or the current directory.
  const std::string itself = std::filesystem::path(dir) / ".";
  const Fd folder(::open(itself.c_str(), kDirectoryFlags));
  return folder.ok() && ::fsync(folder.get()) == 0 ? Status() : SystemError("sync " + itself);
}

Status WriteSynced(const std::string& path, std::string_view text, unsigned mode) {
  const std::string unfinished = path + ".new";
  const Fd file(::open(unfinished.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, mode));
  if (!file.ok()) return SystemError("open " + unfinished);
  RETURN_IF_ERROR(WriteAt(file.get(), unfinished, 0, text));
  if (::fsync(file.get()) != 0) return SystemError("sync " + unfinished);
  if (std::rename(unfinished.c_str(), path.c_str()) != 0) return SystemError("replace " + path);
  return SyncDirectory(std::filesystem::path(path).parent_path());
}

}  // namespace kembar

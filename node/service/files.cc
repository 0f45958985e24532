// SPDX-License-Identifier: Apache-2.0
#include "node/service/files.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <filesystem>

#include <sys/stat.h>

#include "node/service/errno_cause.h"
#include "node/service/fd.h"
#include "node/service/random.h"
#include "replicator/base/bytes.h"

namespace kembar {

namespace {

// The capture of documents skips names that begin with ".kembar-".
constexpr char kUnfinishedPrefix[] = ".kembar-new-";

Status FillNewFile(int fd, const std::string& path, std::string_view bytes, const NewFile& how) {
  struct stat facts {};
  if (::fstat(fd, &facts) != 0) return SystemError(Msg("write {}", {path}));
  // A disk with FAT refuses both changes, so each is asked for only if it is needed.
  if (how.owner && *how.owner != SystemUser{facts.st_uid, facts.st_gid} &&
      ::fchown(fd, how.owner->user, how.owner->group) != 0) {
    return SystemError(Msg("set the owner of {}", {path}));
  }
  if ((how.mode & ~facts.st_mode) != 0 && ::fchmod(fd, how.mode) != 0) {
    return SystemError(Msg("set the mode of {}", {path}));
  }
  RETURN_IF_ERROR(WriteAt(fd, path, 0, bytes));
  return !how.durable || ::fsync(fd) == 0 ? Status() : SystemError(Msg("sync {}", {path}));
}

// Unlike rename, link fails if the name exists.
Status GiveFreeName(const std::string& unfinished, const std::string& path) {
  if (::link(unfinished.c_str(), path.c_str()) == 0) {
    return ::unlink(unfinished.c_str()) == 0 ? Status()
                                             : SystemError(Msg("delete {}", {unfinished}));
  }
  // On a disk without hard links, an empty file takes the name first.
  if (errno != EEXIST &&
      Fd(::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600)).ok() &&
      std::rename(unfinished.c_str(), path.c_str()) == 0) {
    return {};
  }
  return errno == EEXIST ? Status(Code::kExists, Msg("{} exists already", {path}))
                         : SystemError(Msg("create {}", {path}));
}

}  // namespace

Status SystemError(const Msg& doing) { return FileError(doing, {errno, std::generic_category()}); }

Status FileError(const Msg& doing, const std::error_code& error) {
  const Cause cause = CauseOfErrno(error.value());
  return Status(cause == Cause::kNoSpace ? Code::kFull : Code::kIo,
                doing + ": " + ErrnoMsg(error.value()))
      .Because(cause);
}

Result<bool> ReadAt(int fd, const std::string& path, uint64_t at, size_t size, std::string* out) {
  out->resize(size);
  for (size_t done = 0; done < size;) {
    const ssize_t got = ::pread(fd, out->data() + done, size - done, static_cast<off_t>(at + done));
    if (got < 0) return SystemError(Msg("read {}", {path}));
    if (got == 0) return false;
    done += static_cast<size_t>(got);
  }
  return true;
}

Status WriteAt(int fd, const std::string& path, uint64_t at, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t put = ::pwrite(fd, bytes.data(), bytes.size(), static_cast<off_t>(at));
    if (put < 0) return SystemError(Msg("write {}", {path}));
    at += static_cast<uint64_t>(put);
    bytes.remove_prefix(static_cast<size_t>(put));
  }
  return {};
}

Status SyncDirectory(const std::string& dir) {
  // With the dot, the directory may be a symbolic link, or the current directory.
  const std::string itself = std::filesystem::path(dir) / ".";
  const Fd folder(::open(itself.c_str(), kDirectoryFlags));
  return folder.ok() && ::fsync(folder.get()) == 0 ? Status()
                                                   : SystemError(Msg("sync {}", {itself}));
}

Status SyncParentDirectory(const std::string& path) {
  std::error_code error;
  const std::filesystem::path whole = std::filesystem::absolute(path, error).lexically_normal();
  return error ? FileError(Msg("sync {}", {path}), error) : SyncDirectory(whole.parent_path());
}

Result<std::string> ReadToEnd(int fd, const std::string& name, size_t bytes_max) {
  const auto too_large = [&] {
    const bool whole = bytes_max % (size_t{1} << 20) == 0;
    return Status(Code::kInvalid,
                  Msg("{}: larger than {} {}",
                      {name, whole ? bytes_max >> 20 : bytes_max, whole ? "MiB" : "B"}));
  };
  struct stat facts {};
  if (::fstat(fd, &facts) != 0) return SystemError(Msg("cannot read {}", {name}));
  const size_t size = S_ISREG(facts.st_mode) ? static_cast<size_t>(facts.st_size) : 0;
  if (size > bytes_max) return too_large();
  std::string bytes;
  bytes.reserve(size);
  std::array<char, 16'384> buffer;
  while (true) {
    const ssize_t got = ::read(fd, buffer.data(), buffer.size());
    if (got == 0) return bytes;
    if (got < 0 && errno == EINTR) continue;
    if (got < 0) return SystemError(Msg("cannot read {}", {name}));
    const size_t next = bytes.size() + static_cast<size_t>(got);
    if (next > bytes_max) return too_large();
    // A pipe has no size. Doubling the string up to the limit would need twice the limit.
    if (next > std::max(size, bytes_max / 16)) bytes.reserve(bytes_max);
    bytes.append(buffer.data(), static_cast<size_t>(got));
  }
}

Result<std::string> ReadFile(const std::string& path, size_t bytes_max) {
  const Fd file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (file.ok()) return ReadToEnd(file.get(), path, bytes_max);
  const bool absent = errno == ENOENT;
  Status failed = SystemError(Msg("cannot read {}", {path}));
  return absent ? Status(Code::kNotFound, failed.what()) : failed;
}

Result<std::string> ReadFileIfAny(const std::string& path) {
  Result<std::string> bytes = ReadFile(path);
  if (bytes.status().code() == Code::kNotFound) return std::string();
  return bytes;
}

std::string ContentOrNothing(const std::string& path) {
  Result<std::string> bytes = ReadFile(path);
  return bytes.ok() ? *std::move(bytes) : std::string();
}

std::string FirstLineOf(const std::string& path) {
  const std::string text = ContentOrNothing(path);
  return text.substr(0, text.find('\n'));
}

Result<NewFile> LikeFile(const std::string& path) {
  struct stat facts {};
  if (::stat(path.c_str(), &facts) != 0) return SystemError(Msg("cannot read {}", {path}));
  return NewFile{.mode = facts.st_mode & 0777, .owner = SystemUser{facts.st_uid, facts.st_gid}};
}

Status WriteFile(const std::string& path, std::string_view bytes, const NewFile& how) {
  const std::filesystem::path dir = std::filesystem::path(path).parent_path();
  const std::string unfinished = dir / (kUnfinishedPrefix + ToHex(RandomBytes(8)));
  const Fd file(::open(unfinished.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, how.mode));
  if (!file.ok()) return SystemError(Msg("create {}", {path}));
  Status written = FillNewFile(file.get(), path, bytes, how);
  if (written.ok() && how.must_be_new) {
    written = GiveFreeName(unfinished, path);
  } else if (written.ok() && std::rename(unfinished.c_str(), path.c_str()) != 0) {
    written = SystemError(Msg("replace {}", {path}));
  }
  if (written.ok()) return how.durable ? SyncDirectory(dir) : Status();
  ::unlink(unfinished.c_str());  // the first error is the one that counts
  return written;
}

Status DeleteUnfinishedFiles(const std::string& dir) {
  std::error_code error;
  for (std::filesystem::directory_iterator at(dir, error), end; !error && at != end;
       at.increment(error)) {
    if (at->path().filename().string().starts_with(kUnfinishedPrefix))
      RETURN_IF_ERROR(DeleteDurably(at->path()));
  }
  return !error || error == std::errc::no_such_file_or_directory
             ? Status()
             : FileError(Msg("list {}", {dir}), error);
}

Status DeleteDurably(const std::string& path) {
  std::error_code error;
  std::filesystem::remove_all(path, error);
  return error ? FileError(Msg("delete {}", {path}), error) : SyncParentDirectory(path);
}

}  // namespace kembar

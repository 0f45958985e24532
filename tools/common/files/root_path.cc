// SPDX-License-Identifier: Apache-2.0
#include "tools/common/files/root_path.h"

#include <linux/capability.h>
#include <sys/stat.h>
#include <sys/syscall.h>

#include <array>
#include <cerrno>
#include <climits>
#include <filesystem>
#include <optional>
#include <utility>

#include "node/service/errno_cause.h"
#include "replicator/base/escape.h"

namespace kembar::files {
namespace {

// Such a descriptor needs no right to read the directory.
constexpr int kOnlyToPass = O_PATH | O_NOFOLLOW | O_CLOEXEC;
constexpr int kLinksInPathMax = 40;  // as in the kernel

bool HasCapabilities() {
  __user_cap_header_struct header{_LINUX_CAPABILITY_VERSION_3, 0};
  std::array<__user_cap_data_struct, _LINUX_CAPABILITY_U32S_3> sets{};
  return syscall(SYS_capget, &header, sets.data()) != 0 || sets[0].effective != 0 ||
         sets[1].effective != 0;
}

bool IsOperatorsLink(const struct stat& link) {
  return link.st_uid == 0 || (link.st_uid == geteuid() && !HasCapabilities());
}

// Goes from one open directory to the next, so nothing can be exchanged after it was checked.
class PathWalk {
 public:
  explicit PathWalk(const std::string& named) : named_(named) {}

  Result<OpenedRoot> Open(bool create) {
    if (named_.empty()) return Failure(ENOENT);
    if (!named_.starts_with('/')) {
      std::error_code error;
      real_ = std::filesystem::current_path(error);
      if (error) return Failure(error.value());
      at_ = Fd(open(".", kOnlyToPass));
    }
    RETURN_IF_ERROR(Go(named_, create, std::nullopt));
    Fd directory(openat(at_.get(), ".", kDirectoryFlags));
    if (!directory.ok()) return Failure(errno);
    return OpenedRoot{std::move(directory), real_.string()};
  }

 private:
  // A link that is followed only as far as its owner could go himself.
  struct UsersLink {
    std::string path;
    uid_t owner = 0;
  };

  Status Failure(int error) const {
    const bool gone = IsGoneError(error);
    return Status(gone ? Code::kNotFound : Code::kIo,
                  Msg("{}: {}", {Msg("directory {}", {named_}), ErrnoMsg(error)}))
        .Because(gone ? Cause::kFolderGone : CauseOfReading(error));
  }

  static Status Refusal(const UsersLink& link) {
    return Status(Code::kDenied,
                  Msg("the symbolic link {} is not followed: root does not own it, and it does not "
                      "lead "
                      "to a directory of its owner",
                      {PlainLine(link.path)}),
                  Msg("find out who has made it. Only if it is right: sudo chown -h root {}",
                      {ShellWord(link.path)}))
        .Because(Cause::kFolderGone);
  }

  Status Go(const std::filesystem::path& path, bool create, const std::optional<UsersLink>& via) {
    for (const std::filesystem::path& part : path) {
      if (part.empty() || part == ".") continue;
      if (via && part != "/") {
        struct stat here {};
        if (fstat(at_.get(), &here) != 0) return Failure(errno);
        if (here.st_uid != via->owner && (here.st_mode & (S_IXGRP | S_IXOTH)) == 0)
          return Refusal(*via);
      }
      RETURN_IF_ERROR(Enter(part, create, via));
    }
    return {};
  }

  Status Enter(const std::filesystem::path& part, bool create,
               const std::optional<UsersLink>& via) {
    // O_DIRECTORY also lets an automounter do its work.
    const auto open_part = [&] {
      return openat(at_.get(), part.c_str(), kOnlyToPass | O_DIRECTORY);
    };
    int next = open_part();
    if (next < 0 && errno == ENOENT && create &&
        (mkdirat(at_.get(), part.c_str(), 0777) == 0 || errno == EEXIST)) {
      next = open_part();
    }
    if (next < 0) return errno == ENOTDIR || errno == ELOOP ? Follow(part, via) : Failure(errno);
    at_ = Fd(next);
    real_ = part == ".." ? real_.parent_path() : real_ / part;
    return {};
  }

  Status Follow(const std::filesystem::path& name, const std::optional<UsersLink>& via) {
    const Fd link(openat(at_.get(), name.c_str(), kOnlyToPass));
    struct stat facts {};
    if (!link.ok() || fstat(link.get(), &facts) != 0) return Failure(errno);
    if (!S_ISLNK(facts.st_mode)) return Failure(ENOTDIR);
    if (++links_ > kLinksInPathMax) return Failure(ELOOP);
    std::string target(PATH_MAX, '\0');
    const ssize_t size = readlinkat(link.get(), "", target.data(), target.size());
    if (size < 0) return Failure(errno);
    target.resize(static_cast<size_t>(size));
    if (IsOperatorsLink(facts)) return Go(target, /*create=*/false, via);
    const UsersLink users{(real_ / name).string(), facts.st_uid};
    RETURN_IF_ERROR(Go(target, /*create=*/false, users));
    if (fstat(at_.get(), &facts) != 0) return Failure(errno);
    return facts.st_uid == users.owner ? Status() : Refusal(users);
  }

  const std::string& named_;
  Fd at_;  // an absolute path needs none
  std::filesystem::path real_;
  int links_ = 0;
};

}  // namespace

Result<OpenedRoot> OpenRootPath(const std::string& path, bool create) {
  return PathWalk(path).Open(create);
}

bool IsGoneError(int error) {
  return error == ENOENT || error == ENOTDIR || error == ELOOP || error == ENAMETOOLONG;
}

Cause CauseOfReading(int error) {
  // NFS, CIFS and FUSE say these when their server is gone, or has lost the folder.
  if (error == ESTALE || error == ENOTCONN || error == EHOSTDOWN || error == ETIMEDOUT)
    return Cause::kMountSilent;
  return error == EACCES || error == EPERM ? Cause::kFilesUnreadable : CauseOfErrno(error);
}

}  // namespace kembar::files

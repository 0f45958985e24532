// SPDX-License-Identifier: Apache-2.0
#include "tools/common/files/canary.h"

#include <fcntl.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>

#include "replicator/base/cause.h"

namespace kembar::files {

std::set<std::string> MayHaveGoneBack(const Tree& tree, const KnownFiles& known) {
  std::set<std::string> paths;
  const Result<FileFacts> canary = tree.Stat(kCanaryFile);
  if (!canary.ok() || CompareCanary(tree, known) != CanaryState::kOlder) return paths;
  for (const auto& [path, file] : known) {
    if (file.ctime_ns == 0 && file.received_us >= canary->mtime_ns / 1'000) paths.insert(path);
  }
  return paths;
}

Result<bool> PutCanary(const Tree& tree, const std::string& source, int64_t* behind_us) {
  constexpr char kTemporary[] = ".kembar-canary.tmp";
  unlinkat(tree.root(), kTemporary, 0);
  const Fd fd(
      openat(tree.root(), kTemporary, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0644));
  if (!fd.ok() && (errno == EACCES || errno == EPERM || errno == EROFS)) return false;
  const int64_t now_ns = WallNs();
  const std::string text = source + " " + std::to_string(now_ns / kSecondNs) + "\n";
  const bool written = fd.ok() && write(fd.get(), text.data(), text.size()) == std::ssize(text) &&
                       renameat(tree.root(), kTemporary, tree.root(), kCanaryFile) == 0;
  if (!written) {
    const bool cannot_create = !fd.ok() && errno == ENOSPC;
    Status failure = SystemError(Msg("write"));
    struct statvfs disk {};
    if (!cannot_create || fstatvfs(tree.root(), &disk) != 0 || disk.f_files == 0 ||
        disk.f_favail > 0 || disk.f_bavail == 0)
      return failure;
    return Status(failure.code(), failure.what() + ": " + Msg("it has no free inodes"))
        .Because(Cause::kNoInodes);
  }
  ASSIGN_OR_RETURN(const FileFacts canary, tree.Stat(kCanaryFile));
  *behind_us = now_ns / 1'000 - canary.mtime_ns / 1'000;
  return true;
}

}  // namespace kembar::files

// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/files/rename_into_place.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>

#include "tools/common/files/tree.h"

namespace kembar::restore {
namespace {

// Like renameat, but fails with EEXIST if `to` exists.
int RenameUnlessThere(int directory, const char* from, const char* to) {
  if (renameat2(directory, from, directory, to, RENAME_NOREPLACE) == 0) return 0;
  // Some file systems lack RENAME_NOREPLACE. A hard link does not replace a file either.
  const bool lacks_flag = errno == EINVAL || errno == ENOSYS;
  if (lacks_flag && linkat(directory, from, directory, to, 0) == 0) {
    unlinkat(directory, from, 0);  // if it stays, the next restore removes it
    return 0;
  }
  if (errno != EPERM && errno != ENOSYS && errno != EOPNOTSUPP) return -1;
  // Some file systems have no hard links either. There, a file that appears between this check and
  // the rename is replaced.
  struct stat there {};
  const bool exists = fstatat(directory, to, &there, AT_SYMLINK_NOFOLLOW) == 0;
  errno = EEXIST;
  return exists ? -1 : renameat(directory, from, directory, to);
}

}  // namespace

Status RenameIntoPlace(int directory, const char* from, const char* to, bool overwrite) {
  const int failed =
      overwrite ? renameat(directory, from, directory, to) : RenameUnlessThere(directory, from, to);
  if (failed == 0) return {};
  if (errno == EISDIR) return {Code::kExists, Msg("there is a directory of this name")};
  if (errno == EEXIST) return {Code::kExists, Msg("another file appeared there meanwhile")};
  if (errno == ENAMETOOLONG) return {Code::kExists, Msg("its name is too long")};
  return SystemError(Msg("give the file its name"));
}

}  // namespace kembar::restore

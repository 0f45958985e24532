// SPDX-License-Identifier: Apache-2.0
#include "node/migrate/owner.h"

#include <grp.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>

#include "node/service/files.h"

namespace kembar::migrate {

Status BecomeOwnerOf(const std::string& dir) {
  struct stat owner = {};
  if (::geteuid() != 0 || (::stat((dir + "/LOCK").c_str(), &owner) == 0 && owner.st_uid == 0)) {
    return {};
  }
  const Msg doing = Msg("become the owner of {}", {dir});
  std::error_code error;
  std::filesystem::path nearest = std::filesystem::absolute(dir, error);
  while (::stat(nearest.c_str(), &owner) != 0) {
    if (errno != ENOENT || !nearest.has_relative_path()) return SystemError(doing);
    nearest = nearest.parent_path();
  }
  const bool became =
      ::setgroups(0, nullptr) == 0 && ::setgid(owner.st_gid) == 0 && ::setuid(owner.st_uid) == 0;
  return became ? Status() : SystemError(doing);
}

}  // namespace kembar::migrate

// SPDX-License-Identifier: Apache-2.0
#include "node/service/passwd_entry.h"

#include <pwd.h>

#include <cerrno>
#include <vector>

namespace kembar {

std::optional<PasswdEntry> FindPasswdEntry(const std::string& name) {
  passwd entry{};
  passwd* found = nullptr;
  std::vector<char> buffer(4'096);
  while (::getpwnam_r(name.c_str(), &entry, buffer.data(), buffer.size(), &found) == ERANGE)
    buffer.resize(2 * buffer.size());
  if (found == nullptr) return std::nullopt;
  return PasswdEntry{{entry.pw_uid, entry.pw_gid}, entry.pw_dir};
}

std::optional<std::string> NameOfUser(uid_t user) {
  passwd entry{};
  passwd* found = nullptr;
  std::vector<char> buffer(4'096);
  while (::getpwuid_r(user, &entry, buffer.data(), buffer.size(), &found) == ERANGE)
    buffer.resize(2 * buffer.size());
  if (found == nullptr) return std::nullopt;
  return entry.pw_name;
}

}  // namespace kembar

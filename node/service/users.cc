// SPDX-License-Identifier: Apache-2.0
#include "node/service/users.h"

#include <grp.h>
#include <pwd.h>
#include <unistd.h>

#include <algorithm>
#include <vector>

#include "replicator/base/check.h"

namespace kembar {

std::optional<SystemUser> FindUser(const std::string& name) {
  const passwd* const user = ::getpwnam(name.c_str());
  if (user == nullptr) return std::nullopt;
  return SystemUser{user->pw_uid, user->pw_gid};
}

std::optional<SystemUser> ServiceUser() {
  return ::geteuid() == 0 ? FindUser(kServiceUserName) : std::nullopt;
}

Status AsUser(const SystemUser& who, const std::function<Status()>& work) {
  if (::geteuid() == who.user) return work();
  const passwd* const user = ::getpwuid(who.user);
  const std::string name = user != nullptr ? user->pw_name : std::to_string(who.user);
  const auto refused = [&name] {
    return Status(Code::kDenied, Msg("cannot become user {}", {name}), Msg("use sudo"));
  };
  const gid_t own_group = ::getegid();
  std::vector<gid_t> own_groups(static_cast<size_t>(std::max(::getgroups(0, nullptr), 0)));
  if (::geteuid() != 0 || ::getgroups(static_cast<int>(own_groups.size()), own_groups.data()) < 0)
    return refused();
  const int joined =
      user != nullptr ? ::initgroups(name.c_str(), who.group) : ::setgroups(0, nullptr);
  if (joined != 0) return refused();
  Status done = ::setegid(who.group) == 0 && ::seteuid(who.user) == 0 ? work() : refused();
  const bool returned = ::seteuid(0) == 0 && ::setegid(own_group) == 0 &&
                        ::setgroups(own_groups.size(), own_groups.data()) == 0;
  CHECK(returned);
  return done;
}

}  // namespace kembar

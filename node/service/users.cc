// SPDX-License-Identifier: Apache-2.0
#include "node/service/users.h"

#include <grp.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <climits>
#include <vector>

#include "node/service/passwd_entry.h"
#include "replicator/base/check.h"

namespace kembar {
namespace {

// The functions of the C library would change all threads of the process.
bool SetUserOfThread(uid_t user) { return ::syscall(SYS_setresuid, -1, user, -1) == 0; }
bool SetGroupOfThread(gid_t group) { return ::syscall(SYS_setresgid, -1, group, -1) == 0; }
bool SetGroupsOfThread(const std::vector<gid_t>& groups) {
  return ::syscall(SYS_setgroups, groups.size(), groups.data()) == 0;
}

std::vector<gid_t> GroupsOfUser(const std::string& name, gid_t group) {
  std::vector<gid_t> groups(NGROUPS_MAX);
  int count = NGROUPS_MAX;
  ::getgrouplist(name.c_str(), group, groups.data(), &count);
  groups.resize(static_cast<size_t>(std::min(count, NGROUPS_MAX)));
  return groups;
}

}  // namespace

std::optional<SystemUser> FindUser(const std::string& name) {
  const std::optional<PasswdEntry> entry = FindPasswdEntry(name);
  return entry ? std::optional(entry->ids) : std::nullopt;
}

std::optional<SystemUser> ServiceUser() {
  return ::geteuid() == 0 ? FindUser(kServiceUserName) : std::nullopt;
}

Status AsUser(const SystemUser& who, const std::function<Status()>& work) {
  if (::geteuid() == who.user) return work();
  const std::optional<std::string> known = NameOfUser(who.user);
  const std::string name = known.value_or(std::to_string(who.user));
  const auto refused = [&name] {
    return Status(Code::kDenied, Msg("cannot become user {}", {name}), Msg("use sudo"));
  };
  const gid_t own_group = ::getegid();
  std::vector<gid_t> own_groups(static_cast<size_t>(std::max(::getgroups(0, nullptr), 0)));
  if (::geteuid() != 0 || ::getgroups(static_cast<int>(own_groups.size()), own_groups.data()) < 0)
    return refused();
  if (!SetGroupsOfThread(known ? GroupsOfUser(name, who.group) : std::vector<gid_t>()))
    return refused();
  Status done = SetGroupOfThread(who.group) && SetUserOfThread(who.user) ? work() : refused();
  const bool returned =
      SetUserOfThread(0) && SetGroupOfThread(own_group) && SetGroupsOfThread(own_groups);
  CHECK(returned);
  return done;
}

Status AsPostgresUser(const std::function<Status()>& work) {
  const std::optional<SystemUser> user = FindUser("postgres");
  return user ? AsUser(*user, work)
              : Status(Code::kNotFound, Msg("this server has no user postgres"));
}

}  // namespace kembar

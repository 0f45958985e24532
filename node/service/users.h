// SPDX-License-Identifier: Apache-2.0
// users.h — the users of this machine, and work that root does as one of them.
//
// Thread-safety: none. AsUser changes only the calling thread, and those that `work` starts.
#pragma once

#include <sys/types.h>

#include <functional>
#include <optional>
#include <string>

#include "replicator/base/status.h"

namespace kembar {

// The user under whom the services run.
inline constexpr char kServiceUserName[] = "kembar";
// A drill runs the SQL of another institution, so it has a user who can read no key but its own.
inline constexpr char kDrillUserName[] = "kembar-drill";

struct SystemUser {
  uid_t user = 0;
  gid_t group = 0;
  bool operator==(const SystemUser&) const = default;
};

// The user of this name, with his first group.
std::optional<SystemUser> FindUser(const std::string& name);
// Who must get a file that only the services may read. Unset: this process is not root, or the
// machine has no such user.
std::optional<SystemUser> ServiceUser();

// Runs `work` as this user, with his groups and none of root's. kDenied: this process is neither
// root nor that user.
Status AsUser(const SystemUser& who, const std::function<Status()>& work);
// The same as the owner of PostgreSQL, whom the server lets in without a password.
Status AsPostgresUser(const std::function<Status()>& work);

}  // namespace kembar

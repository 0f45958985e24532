// SPDX-License-Identifier: Apache-2.0
// passwd_entry.h — looks up a user of this machine.
//
// Thread-safety: any thread.
#pragma once

#include <optional>
#include <string>

#include "node/service/users.h"

namespace kembar {

struct PasswdEntry {
  SystemUser ids;
  std::string home;
};
// Unset: this machine has no such user.
std::optional<PasswdEntry> FindPasswdEntry(const std::string& name);
std::optional<std::string> NameOfUser(uid_t user);

}  // namespace kembar

// SPDX-License-Identifier: Apache-2.0
// system_checks.h — what the system can do to a service although its program passes every check by
// hand: firewalld, SELinux, and the folders that its unit hides.
//
// Thread-safety: none.
#pragma once

#include <string>
#include <vector>

#include "node/service/check_run.h"

namespace kembar::office {

// Judges a server whose SELinux enforces its policy. `label` is that of the installed `program`,
// such as "system_u:object_r:bin_t:s0"; empty: it is not known. Pure.
CheckResult JudgeSelinux(const std::string& program, const std::string& label);

// The checks for a node and its page at these addresses. `page` may be empty. Only what was found
// is returned, so the list is empty on most servers.
std::vector<CheckResult> FirewallAndSelinuxChecks(const std::string& listen,
                                                  const std::string& page);
// Adds all checks for the server that is set up in `dir`.
void AddSystemChecks(const std::string& dir, CheckRun* run);

}  // namespace kembar::office

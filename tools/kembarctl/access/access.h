// SPDX-License-Identifier: Apache-2.0
// access.h — the command `access`, and the steps that kembar-certificates asks of kembarctl.
#pragma once

#include <string>
#include <vector>

#include "tools/kembarctl/base/commands.h"

namespace kembar::ctl {

AddCommands AddAccessCommand;

// The answer of `account list` (cmd_account.cc).
Result<Answer> ListPageAccounts(const client::LogHandle& handle);

// Runs `kembarctl --certificates WORDS` (certificate_steps.cc), and returns the exit code.
int RunCertificateStep(const std::vector<std::string>& words);

}  // namespace kembar::ctl

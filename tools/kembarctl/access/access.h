// SPDX-License-Identifier: Apache-2.0
// access.h — the commands `access`, `account` and `page`, and the steps that
// kembar-certificates asks of kembarctl.
#pragma once

#include <string>
#include <vector>

#include "replicator/schema/accounts.h"
#include "tools/kembarctl/base/commands.h"

namespace kembar::ctl {

AddCommands AddAccessCommand, AddAccountCommands;

struct PageAccount {
  Account account;
  std::string log, made_by;
  int64_t made_us = 0;

  common::Json Json() const;
  // Its work units, or the words for all packages, as a value for a line.
  common::Json Sees() const;
};
// The answer of `account list` (cmd_account.cc).
struct PageAccounts {
  std::vector<PageAccount> accounts;
  Status error;  // an account cannot be read, and is not in the list

  common::Json Json() const { return common::ListOf(accounts, &PageAccount::Json); }
  std::string Text() const;
  Status Error() const { return error; }
};
Result<PageAccounts> ListPageAccounts(const client::LogHandle& handle);

// Runs `kembarctl --certificates WORDS` (certificate_steps.cc), and returns the exit code.
int RunCertificateStep(const std::vector<std::string>& words);

}  // namespace kembar::ctl

// SPDX-License-Identifier: Apache-2.0
// page.h — the commands for the committee's page: `account`, `page` and `report`.
#pragma once

#include <string>

#include "tools/kembarctl/commands.h"

namespace kembar::ctl {

AddCommands AddAccountCommands, AddReportCommand;

// Where the page of a new site listens: beside the node's `address`. Port 7401 gives 7443.
std::string PageListenOf(const std::string& address);
// The address of the page that the kembard.toml in `dir` sets up. Empty: none, or not known.
std::string PageAddressIn(const std::string& dir);

// Returns the answer of `status`, which `report` includes.
Result<Answer> ShowStatusOfLog(Context* context);

}  // namespace kembar::ctl

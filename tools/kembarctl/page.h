// SPDX-License-Identifier: Apache-2.0
// page.h — the commands for the committee's page: `account`, `page` and `report`.
#pragma once

#include <string>

#include "tools/kembarctl/commands.h"
#include "tools/office/site/site_files.h"

namespace kembar::admin {

AddCommands AddAccountCommands, AddReportCommand;

// Returns the answer of `status`, which `report` includes.
Result<Answer> ShowStatusOfLog(Context* context);

}  // namespace kembar::admin

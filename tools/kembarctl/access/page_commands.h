// SPDX-License-Identifier: Apache-2.0
// page_commands.h — the commands for the committee's page: `account`, `page` and `report`.
#pragma once

#include <string>

#include "tools/common/status/log_view.h"
#include "tools/kembarctl/base/commands.h"
#include "tools/office/site/site_files.h"

namespace kembar::ctl {

AddCommands AddAccountCommands, AddReportCommand;

// Adds what the steps need beyond the answers of the sites: where the reader is, and what the
// planner of a failover says.
void AddWhatReaderKnows(const Context& context, common::LogView* view);
// Returns the answer of `status`, which `report` includes.
Result<Answer> ShowStatusOfLog(Context* context);

}  // namespace kembar::ctl

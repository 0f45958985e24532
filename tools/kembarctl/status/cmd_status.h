// SPDX-License-Identifier: Apache-2.0
// cmd_status.h — what `report` and `doctor` take from `status`.
#pragma once

#include <optional>
#include <string>

#include "tools/kembarctl/base/commands.h"
#include "tools/kembarctl/status/status_recovery.h"

namespace kembar::ctl {

AddCommands AddReportCommand;

struct StatusOfLog {
  common::LogView view;
  std::optional<StatusRecovery> recovery;
  LabelSource::Source labels;

  common::Json Json() const;
  std::string Text() const;
};
Result<StatusOfLog> ShowStatus(Context* context);

// Adds what the steps need beyond the answers of the sites: where the reader is, and what the
// planner of a failover says.
void AddWhatReaderKnows(const Context& context, common::LogView* view);

}  // namespace kembar::ctl

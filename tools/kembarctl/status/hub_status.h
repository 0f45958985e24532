// SPDX-License-Identifier: Apache-2.0
// hub_status.h — `hub status`, `log list` and `check --all`: every log of the nodes that --node
// names, and of those in their mirror.hub_nodes.
#pragma once

#include "tools/kembarctl/base/commands.h"
#include "tools/office/site/hub_logs.h"

namespace kembar::ctl {

// The logs are sorted, the worst first. A row without a log is about a whole node. It `repeats` if
// the rows of its logs have its alarm too, and then only the JSON of `hub status` has it.
// In both, the handle keeps alive the nodes that the logs point to.
struct HubOverview {
  client::LogHandle handle;
  std::vector<office::HubLog> all;

  common::Json Json() const;
  std::string Text() const;
};
struct HubLogList {
  client::LogHandle handle;
  std::vector<office::HubLog> logs;

  common::Json Json() const;
  std::string Text() const;
};

// `check` has printed its line, whatever --output says. Only its exit code is left.
struct PluginExit {
  Severity severity = Severity::kUnknown;

  static common::Json Json() { return {}; }
  static std::string Text() { return {}; }
  int ExitCode() const { return static_cast<int>(severity); }
};

Result<HubLogList> RunLogList(Context* context);
// `status` gives the same answer if there are several logs and none is named.
Result<HubOverview> RunHubStatus(Context* context);
Result<PluginExit> CheckHub(Context* context);

}  // namespace kembar::ctl

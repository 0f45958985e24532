// SPDX-License-Identifier: Apache-2.0
// status_text.h — a log's state as people read it (`status`), and as monitoring systems do
// (`check`).
//
// Thread-safety: as in tools/kembarctl/terminal/format.h.
#pragma once

#include <optional>
#include <string>

#include "replicator/health/recovery/recovery_account.h"
#include "tools/common/status/log_view.h"

namespace kembar::ctl {

// What has reached `site` from a lost primary site.
struct StatusRecovery {
  RecoveryAccount account;
  std::string site;
  int64_t taken_over_us = 0;  // 0: it has not taken over yet
  std::string command = {};   // not empty: the account was late, and this command works it out
};

// It prints the outage report, which has no deadline, and lists all tenders.
std::string ReportCommand(const common::LogView& view, const std::string& site);

// Returns the text for people: the verdict in one sentence, what is safe, the sites, and what to do
// next. It says only what the nodes have answered, and it uses no terms of the protocol.
// If the screen is too low for the verdict and the steps, details are left out.
std::string StatusText(const common::LogView& view,
                       const std::optional<StatusRecovery>& recovery = {});
// Returns the line of a monitoring plugin: "KEMBAR CRITICAL - text | figures".
std::string PluginLine(Severity severity, std::string text, const std::string& figures);
std::string CheckLine(const common::LogView& view, const common::AlarmThresholds& limits);

}  // namespace kembar::ctl

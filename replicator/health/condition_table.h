// SPDX-License-Identifier: Apache-2.0
// condition_table.h — the parts of the table of conditions (conditions.h). They are the only place
// with the words of alarms. Each condition has exactly one row, in any part and in any order.
//
// Pure.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "replicator/health/conditions.h"

namespace kembar::condition_table {

using enum Condition;
using enum Severity;

inline constexpr bool kUnhealthy = true;

constexpr ConditionInfo Row(Condition condition, std::string_view id, Severity severity,
                            uint8_t runbook, Words sentence, Words advice, bool unhealthy = false) {
  return {id, sentence, advice, {}, condition, severity, runbook, unhealthy};
}

// A note keeps the severity with which the nodes of older releases raise it.
constexpr ConditionInfo AsNote(ConditionInfo row) {
  row.demand = Demand::kNothing;
  return row;
}
constexpr ConditionInfo Acceptable(ConditionInfo row) {
  row.demand = Demand::kActOrAccept;
  return row;
}

// Advice that several rows give.
inline constexpr Words kMakeRoom = Words(
    "make room on the disk or enlarge it; never delete anything in Kembar's own folder. See what "
    "takes the room: kembarctl space --at SITE");
inline constexpr Words kCallThatSite =
    Words("call that site, and check the line between the sites");
inline constexpr Words kUseSameVersion =
    Words("use the same version as the sites; yours is shown by: kembarctl --version");
inline constexpr std::string_view kTypeDoctor = "kembarctl doctor",
                                  kReadNodeJournal = "journalctl -u kembard",
                                  kReadAgentJournal = "journalctl -u kembar-agent";

// The number in each row is ConditionInfo::runbook.
std::span<const ConditionInfo> NodeRows();   // what a node sees of itself
std::span<const ConditionInfo> LogRows();    // what a node, or kembarctl, sees of a log
std::span<const ConditionInfo> AgentRows();  // what kembar-agent sees

}  // namespace kembar::condition_table

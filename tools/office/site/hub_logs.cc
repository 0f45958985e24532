// SPDX-License-Identifier: Apache-2.0
#include "tools/office/site/hub_logs.h"

#include <absl/strings/str_split.h>

#include <map>
#include <set>

#include "tools/common/status/verdict_facts.h"
#include "tools/office/site/running_site.h"

namespace kembar::office {
namespace {

// Gives the row the reason why its log is not safe, unless it has a critical alarm. Missing
// evidence (IsGap) is preferred, because no alarm tells of it. An alarm of the whole node has a row
// of its own: it makes no log look worse, but none is safe.
void AddHubVerdict(HubLog* log) {
  log->verdict = common::VerdictAtNode(*log->node, log->status->log());
  const auto is_own = [](const Alarm& reason) { return IsGap(reason.condition); };
  const std::vector<Alarm>& reasons = log->verdict.reasons;
  auto reason = std::ranges::find_if(reasons, is_own);
  const auto counts = [log](const v1::Alarm& one) { return CountsFor(one, log->status->log()); };
  if (reason == reasons.end() && std::ranges::none_of(log->node->status.alarms(), counts))
    reason = reasons.begin();
  if (reason == reasons.end() || log->severity() == Severity::kCritical) return;
  ToProto(*reason, log->node->name, &log->alarm.emplace());
}

// A node that --node or the hub's list names may hold logs that no other one knows. That is less
// likely if it is a site of each log that is shown, and these then say how much it is missed.
void AddSilentNodes(const client::LogHandle& handle, std::vector<HubLog>* logs) {
  const std::set<std::string> named =
      absl::StrSplit(handle.options().nodes, absl::ByAnyChar(", \t\r\n"));
  for (const client::NodeView& node : handle.cluster()->nodes()) {
    if (node.reachable || (!node.in_hub_list && !named.contains(node.address))) continue;
    const auto has_it = [&node](const HubLog& log) {
      return log.status->log().empty() || std::ranges::count(SitesOf(*log.status), node.name) > 0;
    };
    const bool shown =
        !node.in_hub_list && !node.name.empty() && std::ranges::all_of(*logs, has_it);
    const Alarm alarm{.condition = shown ? Condition::kNodeSilent : Condition::kNeededNodeSilent,
                      .values = {node.label()}};
    HubLog row{&node};
    ToProto(alarm, node.label(), &row.alarm.emplace());
    logs->push_back(std::move(row));
  }
}

// Each row gets its worst alarm, which a node names first.
void AddLogsOfNode(const client::NodeView& node, std::vector<HubLog>* logs) {
  std::map<std::string, size_t> positions;
  for (const v1::LogStatus& log : node.status.logs()) {
    positions[log.log()] = logs->size();
    logs->push_back({&node, &log});
  }
  const auto give = [&](const std::string& row, const v1::Alarm& alarm) {
    const auto [position, is_new] = positions.try_emplace(row, logs->size());
    if (is_new) logs->push_back({&node});
    HubLog& log = (*logs)[position->second];
    if (!log.alarm) log.alarm = alarm;
  };
  for (const v1::Alarm& alarm : node.status.alarms()) {
    for (const std::string& log : alarm.only_logs()) give(log, alarm);
    // No log has this name. An alarm about an office must not hide one about the node itself.
    give(alarm.only_logs().empty() ? alarm.log() : "some logs", alarm);
  }
}

}  // namespace

Result<std::vector<HubLog>> ReadHubLogs(const client::LogHandle& handle) {
  ASSIGN_OR_RETURN(const client::Cluster* cluster, handle.Connect());
  std::vector<HubLog> logs;
  for (const client::NodeView& node : cluster->nodes()) AddLogsOfNode(node, &logs);
  for (HubLog& log : logs) {
    if (!log.status->log().empty()) AddHubVerdict(&log);
  }
  AddSilentNodes(handle, &logs);
  std::ranges::stable_sort(logs, IsWorse, &HubLog::severity);
  return logs;
}

}  // namespace kembar::office

// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/status/hub_status.h"

#include <absl/strings/str_join.h>
#include <fmt/core.h>

#include <algorithm>
#include <functional>
#include <set>

#include "proto/wire/convert.h"
#include "replicator/base/escape.h"
#include "tools/kembarctl/status/status_text.h"

namespace kembar::ctl {
namespace {

using office::HubLog;

constexpr size_t kLogsNamed = 10;

// Takes the rows of silent nodes out, and returns a sentence about each.
std::vector<Msg> TakeSilentNodes(std::vector<HubLog>* logs) {
  std::vector<Msg> sentences;
  for (const HubLog& log : *logs) {
    if (!log.silent()) continue;
    sentences.push_back(Msg("{} is not responding, so its logs are not shown: {}",
                            {log.name(), log.node->error.what()}));
  }
  std::erase_if(*logs, [](const HubLog& log) { return log.silent(); });
  return sentences;
}

// Ignores --log.
Result<std::vector<HubLog>> AllLogs(Context* context) {
  const client::LogHandle::Options& asked = context->handle.options();
  if (!asked.whole_hub || !asked.log.empty())
    context->handle = context->handle.OfLog("").AskingWholeHub();
  return office::ReadHubLogs(context->handle);
}

size_t Count(const std::vector<HubLog>& logs, Severity severity) {
  return static_cast<size_t>(std::ranges::count(logs, severity, &HubLog::severity));
}

common::Json HubJson(const std::vector<HubLog>& logs) {
  return common::ListOf(logs, [](const HubLog& log) -> common::Json {
    const v1::LogStatus& status = *log.status;
    const v1::Alarm& alarm = log.alarm ? *log.alarm : v1::Alarm::default_instance();
    return {{"log", status.log()},
            {"node", log.node->label()},
            {"primary", status.primary()},
            {"state", LogStateText(status.state())},
            {"severity", SeverityName(log.severity())},
            {"safe", log.verdict.safe},
            {"safe_until", common::TimeOrNull(log.verdict.SafeUntil())},
            {"alarm", alarm.text()},
            {"since", common::TimeOrNull(alarm.since_us())},
            {"packages", log.packages()},
            {"incomplete", status.packages().incomplete()},
            {"count_outdated", status.packages().outdated()},
            {"without_receiver", log.without_receiver()}};
  });
}

std::string HubTable(const std::vector<HubLog>& logs, bool with_sites) {
  std::vector<Cells> table = {
      {Say("LOG"), Say("SITE"), Say("STATE"), Say("SINCE"), Say("SAFE UNTIL")}};
  for (const HubLog& log : logs) {
    if (!log.alarm) continue;
    std::optional<Alarm> alarm = FromProto(*log.alarm);
    std::string since;
    if (alarm && alarm->since_us != 0) since = FormatTimestamp(std::exchange(alarm->since_us, 0));
    const int64_t until_us = log.verdict.SafeUntil();
    table.push_back({log.name(), log.node->name,
                     alarm ? AlarmText(*alarm, ReaderLanguage()) : log.alarm->text(), since,
                     until_us == 0 ? "" : FormatTimestamp(until_us)});
  }
  if (!with_sites) {
    for (Cells& row : table) row.erase(row.begin() + 1);
  }
  return TableText(table, TerminalWidth());
}

std::string ReceiversNote(const std::vector<HubLog>& logs) {
  std::set<std::string> names;
  for (const HubLog& log : logs) {
    if (log.without_receiver()) names.insert(log.name());
  }
  if (names.empty()) return {};
  return Say("Note: these offices have no receiver here, and get no message when their server "
             "dies: {}. See docs/more/hub.md.",
             {absl::StrJoin(names, ", ")}) +
         "\n";
}

}  // namespace

common::Json HubOverview::Json() const { return HubJson(all); }

std::string HubOverview::Text() const {
  const bool several_nodes = handle.cluster()->nodes().size() > 1;
  std::vector<HubLog> logs = all;
  std::erase_if(logs, std::mem_fn(&HubLog::repeats));
  if (logs.empty()) {
    return SeverityWord(Severity::kUnknown, ReaderLanguage()) + ": " +
           Say("this node holds no log yet") + ".\n" + NextText("kembarctl invite NAME");
  }
  std::string verdict = SeverityWord(logs.front().severity(), ReaderLanguage()) + ": ";
  const std::vector<Msg> silent = TakeSilentNodes(&logs);
  for (const Msg& sentence : silent) verdict += Say(sentence) + "\n";
  const Msg counts = Msg("of {} {log|logs}, {} {is|are} critical and {} {needs|need} attention",
                         {CountMsg(logs.size()), CountMsg(Count(logs, Severity::kCritical)),
                          CountMsg(Count(logs, Severity::kWarning))});
  verdict += Say(silent.empty() ? counts : Msg("At the sites that respond: {}", {counts})) + ".\n";
  verdict += ReceiversNote(logs);
  if (logs.empty() || logs.front().severity() == Severity::kOk) return verdict;
  const HubLog& worst = logs.front();
  const std::string at = several_nodes ? "--node " + ShellWord(worst.node->address) + " " : "";
  // The status of any of its logs explains an alarm of a whole node.
  const auto& held = worst.node->status.logs();
  std::string log = worst.status->log();
  if (log.empty() && !held.empty()) log = held[0].log();
  std::string next =
      log.empty() ? "kembarctl doctor" : "kembarctl " + at + "--log " + ShellWord(log) + " status";
  const std::optional<Alarm> alarm = FromProto(*worst.alarm);
  if (alarm && !CountsFor(*alarm, log) && !alarm->peers.empty())
    next = Say(AdviceOf(*alarm));  // its peer has no log
  return verdict + "\n" + HubTable(logs, several_nodes) + "\n" + NextText(next);
}

common::Json HubLogList::Json() const { return HubJson(logs); }

std::string HubLogList::Text() const {
  const auto is_of_hub = [](const client::NodeView& node) {
    return node.in_hub_list || node.IsHub();
  };
  std::string text;
  if (std::ranges::count_if(handle.cluster()->nodes(), is_of_hub) > 1) {
    text = SayTable(
        "LOG {log} | NODE {node} | PRIMARY SITE {primary} | STATE {severity} | "
        "PACKAGES {packages} | SAFE UNTIL {safe_until:time}",
        logs, [](const HubLog& log) {
          return Columns(log.status->log(), log.node->label(), log.status->primary(),
                         SeverityName(log.severity()), log.packages(),
                         common::TimeOrNull(log.verdict.SafeUntil()));
        });
  } else {
    text = SayTable(
        "LOG {log} | PRIMARY SITE {primary} | STATE {severity} | PACKAGES {packages} | "
        "SAFE UNTIL {safe_until:time}",
        logs, [](const HubLog& log) {
          return Columns(log.status->log(), log.status->primary(), SeverityName(log.severity()),
                         log.packages(), common::TimeOrNull(log.verdict.SafeUntil()));
        });
  }
  for (const HubLog& log : logs) {
    if (log.status->packages().outdated())
      text += SayLine("The count of packages of log {log} is out of date.", log.status->log());
  }
  return text + SayLine("{:size} {log|logs}", logs.size());
}

Result<HubLogList> RunLogList(Context* context) {
  ASSIGN_OR_RETURN(std::vector<HubLog> logs, AllLogs(context));
  std::erase_if(logs, std::mem_fn(&HubLog::repeats));
  for (const Msg& silent : TakeSilentNodes(&logs)) Note(Msg("warning: {}", {silent}));
  return HubLogList{context->handle, std::move(logs)};
}

Result<HubOverview> RunHubStatus(Context* context) {
  ASSIGN_OR_RETURN(std::vector<HubLog> logs, AllLogs(context));
  return HubOverview{context->handle, std::move(logs)};
}

Result<PluginExit> CheckHub(Context* context) {
  ASSIGN_OR_RETURN(std::vector<HubLog> logs, AllLogs(context));
  std::erase_if(logs, std::mem_fn(&HubLog::repeats));
  const Severity worst = logs.empty() ? Severity::kUnknown : logs.front().severity();
  const size_t affected = Count(logs, worst);
  std::string text = worst == Severity::kOk ? "all " : std::to_string(affected) + " of ";
  text += std::to_string(logs.size()) + " logs are " + std::string(SeverityName(worst));
  for (size_t i = 0; worst != Severity::kOk && i < std::min(affected, kLogsNamed); ++i) {
    text += (i == 0 ? ": " : ", ") + logs[i].name();
  }
  const std::string figures =
      fmt::format("'logs'={} 'critical'={} 'warning'={}", logs.size(),
                  Count(logs, Severity::kCritical), Count(logs, Severity::kWarning));
  Print(PluginLine(worst, text, figures) + "\n");
  return PluginExit{worst};
}

}  // namespace kembar::ctl

// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/status/hub_status.h"

#include <absl/strings/str_join.h>
#include <absl/strings/str_split.h>
#include <fmt/core.h>

#include <algorithm>
#include <functional>
#include <map>
#include <set>

#include "proto/wire/convert.h"
#include "replicator/base/escape.h"
#include "tools/common/status/verdict_facts.h"
#include "tools/kembarctl/status/status_text.h"
#include "tools/office/site/running_site.h"

namespace kembar::ctl {
namespace {

constexpr size_t kLogsNamed = 10;

// One log at one node, with its worst alarm there.
struct HubLog {
  const client::NodeView* node = nullptr;
  // The status is empty if the alarm concerns the whole node.
  const v1::LogStatus* status = &v1::LogStatus::default_instance();
  std::optional<v1::Alarm> alarm = {};  // or the evidence that is missing
  LogVerdict verdict = {};

  Severity severity() const { return alarm ? FromProto(alarm->severity()) : Severity::kOk; }
  std::string name() const { return status->log().empty() ? node->label() : status->log(); }
  bool silent() const { return !node->reachable; }
  // Only the JSON of `hub status` has this row. Its alarm is in the rows of its logs too.
  bool repeats() const { return status->log().empty() && alarm && !alarm->only_logs().empty(); }
  bool without_receiver() const {
    return std::ranges::count(node->status.hub().without_receiver(), status->log()) > 0;
  }
};

// An alarm of the whole node has a line of its own. It makes no log look worse, but none is safe.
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
      return log.status->log().empty() ||
             std::ranges::count(office::SitesOf(*log.status), node.name) > 0;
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

// Each row gets its worst alarm, which a node names first.
void AddLogsOfNode(const client::NodeView& node, std::vector<HubLog>* logs) {
  std::map<std::string, size_t> places;
  for (const v1::LogStatus& log : node.status.logs()) {
    places[log.log()] = logs->size();
    logs->push_back({&node, &log});
  }
  const auto give = [&](const std::string& row, const v1::Alarm& alarm) {
    const auto [place, is_new] = places.try_emplace(row, logs->size());
    if (is_new) logs->push_back({&node});
    HubLog& log = (*logs)[place->second];
    if (!log.alarm) log.alarm = alarm;
  };
  for (const v1::Alarm& alarm : node.status.alarms()) {
    if (const auto known = FromProto(alarm); known && IsNote(*known)) continue;  // an older node
    for (const std::string& log : alarm.only_logs()) give(log, alarm);
    // No log has this name. An alarm about an office must not hide one about the node itself.
    give(alarm.only_logs().empty() ? alarm.log() : "some logs", alarm);
  }
}

// Returns all logs, the worst first, and ignores --log. The result points into the cluster's nodes.
Result<std::vector<HubLog>> AllLogs(Context* context) {
  const client::LogHandle::Options& asked = context->handle.options();
  if (!asked.whole_hub || !asked.log.empty())
    context->handle = context->handle.OfLog("").AskingWholeHub();
  ASSIGN_OR_RETURN(const client::Cluster* cluster, context->handle.Connect());
  std::vector<HubLog> logs;
  for (const client::NodeView& node : cluster->nodes()) AddLogsOfNode(node, &logs);
  for (HubLog& log : logs) {
    if (!log.status->log().empty()) AddHubVerdict(&log);
  }
  AddSilentNodes(context->handle, &logs);
  std::ranges::stable_sort(logs, IsWorse, &HubLog::severity);
  return logs;
}

size_t Count(const std::vector<HubLog>& logs, Severity severity) {
  return static_cast<size_t>(std::ranges::count(logs, severity, &HubLog::severity));
}

common::Json HubJson(const std::vector<HubLog>& logs) {
  return common::ListOf(logs, [](const HubLog& log) -> common::Json {
    const v1::LogStatus& status = *log.status;
    const v1::Alarm& alarm = log.alarm ? *log.alarm : v1::Alarm::default_instance();
    const v1::PackageTotals& count = status.packages();
    return {{"log", status.log()},
            {"node", log.node->label()},
            {"primary", status.primary()},
            {"state", LogStateText(status.state())},
            {"severity", SeverityName(log.severity())},
            {"safe", log.verdict.safe},
            {"safe_until", common::TimeOrNull(log.verdict.safe_until_us)},
            {"alarm", alarm.text()},
            {"since", common::TimeOrNull(alarm.since_us())},
            {"packages", count.complete() + count.incomplete() + count.at_risk() +
                             count.unproven() + count.arriving()},
            {"incomplete", count.incomplete()},
            {"count_outdated", count.outdated()},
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
    const int64_t until_us = log.verdict.safe_until_us;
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

std::string HubText(std::vector<HubLog> logs, bool several_nodes) {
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

}  // namespace

Result<Answer> RunLogList(Context* context) {
  ASSIGN_OR_RETURN(std::vector<HubLog> logs, AllLogs(context));
  std::erase_if(logs, std::mem_fn(&HubLog::repeats));
  for (const Msg& silent : TakeSilentNodes(&logs)) Note(Msg("warning: {}", {silent}));
  const auto is_of_hub = [](const client::NodeView& node) {
    return node.in_hub_list || node.IsHub();
  };
  const Layout rows =
      std::ranges::count_if(context->handle.cluster()->nodes(), is_of_hub) > 1
          ? Rows(
                "LOG {log} | NODE {node} | PRIMARY SITE {primary} | STATE {severity} | "
                "PACKAGES {packages} | SAFE UNTIL {safe_until:time}")
          : Rows(
                "LOG {log} | PRIMARY SITE {primary} | STATE {severity} | PACKAGES {packages} | "
                "SAFE UNTIL {safe_until:time}");
  return Answer{HubJson(logs),
                Stack({rows,
                       Each("", If("count_outdated",
                                   Line("The count of packages of log {log} is out of date."))),
                       Line("{:size} {log|logs}")})};
}

Result<Answer> RunHubStatus(Context* context) {
  ASSIGN_OR_RETURN(const std::vector<HubLog> logs, AllLogs(context));
  return Answer{HubJson(logs), Fixed(HubText(logs, context->handle.cluster()->nodes().size() > 1))};
}

Result<Answer> CheckHub(Context* context) {
  ASSIGN_OR_RETURN(std::vector<HubLog> logs, AllLogs(context));
  std::erase_if(logs, std::mem_fn(&HubLog::repeats));
  const Severity worst = logs.empty() ? Severity::kUnknown : logs.front().severity();
  const size_t troubled = Count(logs, worst);
  std::string text = worst == Severity::kOk ? "all " : std::to_string(troubled) + " of ";
  text += std::to_string(logs.size()) + " logs are " + std::string(SeverityName(worst));
  for (size_t i = 0; worst != Severity::kOk && i < std::min(troubled, kLogsNamed); ++i) {
    text += (i == 0 ? ": " : ", ") + logs[i].name();
  }
  const std::string figures =
      fmt::format("'logs'={} 'critical'={} 'warning'={}", logs.size(),
                  Count(logs, Severity::kCritical), Count(logs, Severity::kWarning));
  Print(PluginLine(worst, text, figures) + "\n");
  return Answer{.code = static_cast<int>(worst)};
}

}  // namespace kembar::ctl

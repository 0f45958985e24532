// SPDX-License-Identifier: Apache-2.0
#include "tools/notify/watch.h"

#include <algorithm>

#include "proto/wire/credentials.h"
#include "replicator/base/utf8.h"
#include "tools/client/cluster.h"
#include "tools/status/log_view.h"

namespace kembar::notify {
namespace {

// The names of the nodes that belong to a log, as any node says.
std::set<std::string> NodesNamedBy(const std::vector<client::NodeView>& nodes,
                                   const std::string& log) {
  std::set<std::string> names;
  for (const client::NodeView& node : nodes) {
    const v1::LogStatus* const status = node.Log(log);
    if (status == nullptr) continue;
    names.insert({node.name, status->primary()});
    for (const v1::Member& one : status->control().config().members()) names.insert(one.name());
    for (const v1::Member& one : status->control().config().left_out()) names.insert(one.name());
    for (const v1::PeerStatus& one : status->peers()) names.insert(one.name());
  }
  return names;
}

// Cuts the answers of all nodes about all logs into those about one log. Without that, the time to
// judge a hub would grow with the third power of the number of its offices.
class Answers {
 public:
  explicit Answers(const std::vector<client::NodeView>& nodes) : whole_(&nodes), bare_(nodes) {
    for (client::NodeView& node : bare_) {
      node.status.clear_logs();
      node.status.clear_alarms();
    }
  }

  std::vector<client::NodeView> About(const std::string& log) const {
    const std::set<std::string> names = NodesNamedBy(*whole_, log);
    std::vector<client::NodeView> nodes;
    for (size_t i = 0; i < bare_.size(); ++i) {
      const client::NodeView& whole = (*whole_)[i];
      if (!whole.name.empty() && !names.contains(whole.name)) continue;
      v1::StatusResponse& status = nodes.emplace_back(bare_[i]).status;
      if (const v1::LogStatus* const its = whole.Log(log)) *status.add_logs() = *its;
      for (const v1::Alarm& alarm : whole.status.alarms()) {
        if (alarm.log().empty() || alarm.log() == log) *status.add_alarms() = alarm;
      }
    }
    return nodes;
  }

 private:
  const std::vector<client::NodeView>* whole_;
  std::vector<client::NodeView> bare_;
};

// A check that could not run counts as failed.
void AddUnknownLog(const std::string& log, const Status& why, Seen* seen) {
  const std::string name = log.empty() ? "Kembar" : log;
  seen->unknown_logs.insert(log);
  seen->logs[name] = {};
  seen->alarms[log + " unknown"] = {
      .severity = "critical",
      .log = log,
      .id = "unknown",
      .text = InBoth(Msg("{}: the state is not known: {}", {name, why.Told()})),
      .advice = InBoth(Words("check whether both sites run"))};
}

void AddAlarmsOf(const admin::LogView& view, const std::string& site, Seen* seen) {
  seen->logs[view.log] = {view.verdict.safe,
                          {MomentSentence(view.verdict, 0, Language::kEnglish),
                           MomentSentence(view.verdict, 0, Language::kIndonesian)}};
  for (const admin::AlarmRow& row : view.alarms) {
    // It runs right now, so the node's alarm is about to end.
    if (row.id == InfoOf(Condition::kNotifySilent).id && row.nodes == std::vector{site}) continue;
    // That is this program's own note, which it tells in its own words.
    if (row.id == InfoOf(Condition::kUndelivered).id && row.nodes == std::vector{site}) continue;
    const std::string text = ReadableText(row.text);  // the state file is JSON
    const Words advice = row.alarm ? InfoOf(row.alarm->condition).advice : Words{};
    seen->alarms[AlarmKey(view.log, row.id, text)] = {
        .severity = std::string(SeverityName(row.severity)),
        .log = view.log,
        .id = row.id,
        .text = {view.log + ": " + text,
                 view.log + ": " +
                     (row.alarm ? AlarmText(*row.alarm, Language::kIndonesian) : text)},
        .advice = InBoth(advice)};
  }
}

}  // namespace

Seen WatchLogs(const Config& config) {
  client::Cluster cluster(config.nodes);
  if (config.logs.size() == 1) cluster.LookOnlyFor(config.logs.front());
  Status asked = UseTls({.certificate = config.certificate, .authorities = config.authorities});
  if (asked.ok()) asked = cluster.Refresh();

  const std::set<std::string> held = cluster.Logs();
  std::vector<std::string> logs = config.logs;
  if (logs.empty()) logs.assign(held.begin(), held.end());
  if (logs.empty()) logs.emplace_back();
  admin::Limits limits;
  if (OwnIdentity() != nullptr && OwnIdentity()->kind == Identity::Kind::kPerson) {
    limits.certificate_s = OwnSecondsValid();  // nodes and agents watch their own
  }
  const Answers answers(cluster.nodes());
  Seen seen;
  for (const std::string& wanted : logs) {
    Result<std::string> log = wanted;
    if (!held.contains(wanted)) log = asked.ok() ? cluster.ResolveLog(wanted) : asked;
    if (log.ok()) {
      AddAlarmsOf(admin::MakeLogView(answers.About(*log), *log, limits), config.site, &seen);
    } else {
      AddUnknownLog(wanted, log.status(), &seen);
    }
  }
  return seen;
}

}  // namespace kembar::notify

// SPDX-License-Identifier: Apache-2.0
#include "tools/notify/watch.h"

#include <algorithm>
#include <chrono>

#include "node/connection/credentials.h"
#include "proto/wire/convert.h"
#include "replicator/base/cause.h"
#include "replicator/base/config_text.h"
#include "replicator/base/utf8.h"
#include "replicator/health/alarms/incident_alarms.h"
#include "replicator/health/alarms/place_alarms.h"
#include "replicator/health/conditions/gaps.h"
#include "replicator/schema/items.h"
#include "tools/common/client/cluster.h"
#include "tools/common/client/package_labels.h"
#include "tools/common/history/drills.h"
#include "tools/common/status/next_steps.h"
#include "tools/notify/hub_watch.h"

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
      node.status.clear_notes();
      node.status.clear_hub();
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
      if (std::ranges::count(whole.status.hub().logs(), log) > 0)
        status.mutable_hub()->add_logs(log);
      for (const v1::Alarm& alarm : whole.status.alarms()) {
        if (alarm.log().empty() || alarm.log() == log) *status.add_alarms() = alarm;
      }
      for (const v1::Alarm& note : whole.status.notes()) {
        if (note.log().empty() || note.log() == log) *status.add_notes() = note;
      }
    }
    return nodes;
  }

 private:
  const std::vector<client::NodeView>* whole_;
  std::vector<client::NodeView> bare_;
};

// A check that could not run counts as failed.
void AddUnknownLog(const std::string& log, const Status& why, Observation* seen) {
  const std::string name = log.empty() ? "Kembar" : log;
  seen->unknown_logs.insert(log);
  seen->logs[name] = {};
  seen->alarms[log + " unknown"] = {
      .severity = "critical",
      .log = log,
      .id = "unknown",
      .text = InBoth(Msg("{}: the state is not known: {}", {name, why.ToMsg()})),
      .advice = InBoth(MsgPattern("check whether both sites run")),
      .away_s = -1};
}

// For how long the members of a log have not been in contact or in step; -1: nobody knows.
int64_t AwaySeconds(const common::LogView& view) {
  int64_t away_s = view.nodes.empty() ? -1 : 0;
  for (const common::NodeRow& row : view.nodes) {
    // `counts`: it is a member, and not left out.
    if (!row.counts && row.role != common::NodeRole::kPrimary) continue;
    if (!row.contact_ms_ago) return -1;
    away_s = std::max(
        {away_s, *row.contact_ms_ago / 1'000, static_cast<int64_t>(row.lag_seconds.value_or(0))});
  }
  return view.config.members().empty() ? -1 : away_s;
}

// The site's own node is preferred, because it needs no link. Null: no node has the log.
std::shared_ptr<client::NodeStubs> NodeToRead(client::Cluster* cluster, const std::string& log,
                                              const std::string& site) {
  const client::NodeView* node = cluster->Find(site);
  if (node == nullptr || node->Log(log) == nullptr) node = cluster->BestReader(log);
  return node == nullptr ? nullptr : cluster->Stubs(node->address);
}

// A message must go out even if the names are late or refused. Then it has the keys.
PackageLabels LabelsForMessage(const std::shared_ptr<client::NodeStubs>& node,
                               const std::string& log, const std::vector<std::string>& packages) {
  if (node == nullptr) return {};
  const client::Deadline deadline = client::Deadline::After(std::chrono::seconds(3));
  Result<PackageLabels> labels = client::ReadLabels(*node, log, packages, deadline);
  return labels.ok() ? std::move(*labels) : PackageLabels();
}

// Two sites can raise one alarm with different subjects.
void AddAlarmRow(const common::LogView& view, const common::AlarmRow& row,
                 const BilingualText& steps, const std::shared_ptr<client::NodeStubs>& node,
                 Observation* seen) {
  const std::string text = ReadableText(row.text);  // the state file is JSON
  const BilingualText shown = row.alarm ? InBoth(AlarmMsg(*row.alarm)) : BilingualText{text, text};
  const std::string key = KeyOfRow(view.log, row);
  AlarmNotice notice{
      .severity = std::string(SeverityName(row.severity)),
      .log = view.log,
      .id = row.id,
      .text = {view.log + ": " + ReadableText(shown.english), view.log + ": " + shown.indonesian},
      .advice = steps};
  if (row.alarm) {
    for (const std::string& subject : row.alarm->subjects) notice.subjects[subject] = {};
    notice.source = CaptureOf(*row.alarm);
    notice.cause = CauseName(row.alarm->cause);
    if (row.alarm->Has(trait::kOfRestart)) notice.away_s = AwaySeconds(view);
  }
  AlarmNotice& kept = seen->alarms[key];
  // The text of the one with more subjects stays, and it gets the subjects of both.
  if (kept.subjects.size() <= notice.subjects.size()) std::swap(kept, notice);
  kept.subjects.merge(notice.subjects);
  std::vector<std::string> subjects;
  for (const auto& [subject, span] : kept.subjects) subjects.push_back(subject);
  if (row.alarm && row.alarm->condition == Condition::kRowsVanished) {
    kept.examples = *row.alarm;
    for (const std::string& package : PackagesInNote(*row.alarm)) subjects.push_back(package);
  }
  kept.labels =
      std::async(std::launch::deferred, LabelsForMessage, node, view.log, SubjectNames(subjects));
}

void AddAlarmsOf(const common::LogView& view, const std::string& site,
                 const std::shared_ptr<client::NodeStubs>& node, Observation* seen) {
  seen->logs[view.log] = {view.verdict.safe,
                          {SafeUntilSentence(view.verdict, 0, Language::kEnglish),
                           SafeUntilSentence(view.verdict, 0, Language::kIndonesian)}};
  for (const PartProof& capture : view.captures) {
    const Msg write = LastWriteLine(capture, 0);
    if (!write.empty()) seen->logs[view.log].writes.push_back(InBoth(write));
  }
  std::map<const common::AlarmRow*, BilingualText> steps;
  for (const Situation& situation : common::SituationsIn(view)) {
    const BilingualText lines = InBoth(Msg::Join(StepLines(situation.steps), "\n"));
    for (const size_t place : situation.alarms) steps[&view.alarms[place]] = lines;
  }
  for (const common::AlarmRow& row : view.alarms) {
    // Without the index a node cannot raise most alarms, so none of them counts as over.
    if (row.id == InfoOf(Condition::kIndexBuilding).id) seen->unknown_logs.insert(view.log);
    // It runs right now, so the node's alarm is about to end.
    if (row.id == InfoOf(Condition::kNotifySilent).id && row.nodes == std::vector{site}) continue;
    // That is this program's own note, which it tells in its own words.
    if (row.id == InfoOf(Condition::kUndelivered).id && row.nodes == std::vector{site}) continue;
    AddAlarmRow(view, row, steps.at(&row), node, seen);
  }
  for (const common::AlarmRow& row : view.notes) {
    if (row.alarm && !row.alarm->peers.empty()) continue;               // see AddPeersWithoutLog
    LogNote& note =
        seen->notes.emplace_back(LogNote{view.log, row.id, InBoth(common::NoteOf(row))});
    if (row.alarm) note.subjects = {row.alarm->subjects.begin(), row.alarm->subjects.end()};
    if (!row.alarm || PackagesInNote(*row.alarm).empty()) continue;
    note.with_tenders = std::async(std::launch::deferred, [node, log = view.log, gap = *row.alarm] {
      return InBoth(NoteMsg(gap, LabelsForMessage(node, log, PackagesInNote(gap))));
    });
  }
}

void AddRehearsal(const common::LogView& view, const std::shared_ptr<client::NodeStubs>& node,
                  Observation* seen) {
  const auto is_database = [](const v1::SourceStatus& source) {
    return !source.retired() && source.source().starts_with(kDatabaseSources);
  };
  if (node == nullptr || std::ranges::none_of(view.sources, is_database)) return;
  const auto read = [node, log = view.log] {
    const client::Deadline deadline = client::Deadline::After(std::chrono::seconds(10));
    const history::LogReader reader(node, log, history::ReadUntil(deadline));
    return InBoth(history::DescribeLastRehearsal(reader, /*site=*/"", /*as_of=*/{}).text);
  };
  seen->logs[view.log].rehearsal = std::async(std::launch::deferred, read);
}

// These alarms count for no log, so only the site that raises them tells of them.
void AddPeersWithoutLog(const client::NodeView& node, Observation* seen) {
  for (const v1::Alarm& reported : node.status.alarms()) {
    const std::optional<Alarm> alarm = FromProto(reported);
    if (!alarm || alarm->peers.empty() || !alarm->only_logs.empty()) continue;
    seen->alarms[" " + ReadableText(IdentityOf(*alarm))] = {
        .severity = std::string(SeverityName(SeverityOf(*alarm))),
        .id = reported.id(),
        .text = InBoth(AlarmMsg(*alarm)),
        .advice = InBoth(AdviceOf(*alarm))};
  }
}

// Better evidence for the same fault is no news, and an upgrade must not repeat a message.
Cause CauseInKey(Cause cause) {
  if (IsUnreachable(cause)) return Cause::kNodeUnreachable;
  if (cause == Cause::kNoInodes) return Cause::kNoSpace;
  return cause == Cause::kMountSilent ? Cause::kDiskError : cause;
}

// A receiver whose log is missing must not believe that all is well.
std::set<std::string> WatchedByName(const NotifierConfig& config) {
  std::set<std::string> logs(config.logs.begin(), config.logs.end());
  for (const MailConfig& mail : config.mails) logs.insert(mail.logs.begin(), mail.logs.end());
  for (const WebhookConfig& hook : config.webhooks) logs.insert(hook.logs.begin(), hook.logs.end());
  return logs;
}

Observation PollLogs(const NotifierConfig& config, const NotifyState& state,
                     const Status& certified) {
  client::Cluster cluster(config.nodes);
  cluster.AwaitAbsentSites();
  cluster.AskWholeHub();
  std::set<std::string> logs = WatchedByName(config);
  if (config.logs.size() == 1 && logs.size() == 1 && state.hub_nodes.empty())
    cluster.LimitToLog(config.logs.front());
  Status asked = certified.ok() ? cluster.Refresh() : certified;
  const HubWatch hub(config, state, cluster.nodes());
  if (asked.ok()) asked = hub.own_error().Prepend(Msg::Plain(config.site));
  const std::set<std::string> held = cluster.Logs();
  if (config.logs.empty()) {
    const std::set<std::string> own = hub.OwnLogs();
    logs.insert(own.begin(), own.end());
    // To watch nothing is an alarm, except at a node of a hub that has no office yet. The empty
    // name stands for all logs.
    if (own.empty() && (!asked.ok() || !hub.HasOtherNodes())) logs = {""};
  }
  common::AlarmThresholds limits;
  if (OwnIdentity() != nullptr && OwnIdentity()->kind == Identity::Kind::kPerson) {
    limits.certificate_s = OwnSecondsValid();  // nodes and agents watch their own
  }
  const Answers answers(cluster.nodes());
  Observation seen;
  hub.AddNodes(&seen);
  if (const client::NodeView* const own = cluster.Find(config.site))
    AddPeersWithoutLog(*own, &seen);
  for (const std::string& wanted : logs) {
    Result<std::string> log = wanted;
    if (!held.contains(wanted)) log = asked.ok() ? cluster.ResolveLog(wanted) : asked;
    if (log.ok() && *log != wanted && std::ranges::count(config.logs, wanted) == 0) {
      // Two offices may differ only in upper and lower case, so a receiver's name must be exact.
      log =
          Status(Code::kNotFound, Msg("there is no log {}", {wanted}), DidYouMean(wanted, {*log}));
    }
    if (log.ok()) {
      common::LogView view = common::MakeLogView(answers.About(*log), *log, limits);
      view.names_log = held.size() > 1;
      for (auto* rows : {&view.alarms, &view.notes}) {
        for (common::AlarmRow& row : *rows) row.alarm = row.alarm.transform(WithoutFileNames);
      }
      const auto node = NodeToRead(&cluster, view.log, config.site);
      AddAlarmsOf(view, config.site, node, &seen);
      AddRehearsal(view, node, &seen);
    } else {
      AddUnknownLog(wanted, log.status(), &seen);
    }
  }
  return seen;
}

}  // namespace

// The keys of incidents and of alarms with subjects are those of earlier releases. The errors of
// two servers are two alarms.
std::string KeyOfRow(const std::string& log, const common::AlarmRow& row) {
  if (!row.alarm) return AlarmKey(log, row.id, ReadableText(row.text));
  Alarm alarm = *row.alarm;
  alarm.cause = CauseInKey(alarm.cause);
  const std::string begin = log + " " + row.id + " ";
  if (IsAboutIncident(alarm)) return begin + alarm.source + " " + alarm.Get(Field::kIncident);
  if (!alarm.subjects.empty()) return begin + alarm.source;
  const bool is_of_one_server =
      alarm.source.empty() && !alarm.Get(Field::kReason).empty() && !row.nodes.empty();
  return log + " " + ReadableText(IdentityOf(alarm)) + (is_of_one_server ? " " + row.nodes[0] : "");
}

Observation WatchLogs(const NotifierConfig& config, const NotifyState& state) {
  const Status certified =
      UseTls({.certificate = config.certificate, .authorities = config.authorities});
  const auto give_up = std::chrono::steady_clock::now() + std::chrono::seconds(kRestartS);
  while (true) {
    Observation seen = PollLogs(config, state, certified);
    const bool again = certified.ok() && state.WantsAnotherPoll(seen);
    if (!again || std::chrono::steady_clock::now() >= give_up) return seen;
    client::WaitUnlessStopped({}, std::chrono::steady_clock::now() + std::chrono::seconds(1));
  }
}

}  // namespace kembar::notify

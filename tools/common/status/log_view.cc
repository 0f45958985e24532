// SPDX-License-Identifier: Apache-2.0
#include "tools/common/status/log_view.h"

#include <map>
#include <set>
#include <tuple>

#include "proto/wire/convert.h"
#include "proto/wire/proof.h"
#include "proto/wire/release.h"
#include "proto/wire/rpc_status.h"
#include "replicator/base/cause.h"
#include "replicator/base/json.h"
#include "replicator/health/alarms/alarms.h"
#include "replicator/health/alarms/site_contacts.h"
#include "replicator/log/epoch_history.h"
#include "tools/common/status/verdict_facts.h"

namespace kembar::common {
namespace {

constexpr int64_t kSilenceMs = 5'000;  // after this time without contact, nodes count as not linked

using client::NodeView;

// The answer of one node about the log.
struct NodeReport {
  const NodeView* node = nullptr;
  const v1::LogStatus* log = nullptr;
};

bool IsPrimary(const NodeReport& report) { return report.log->role() == v1::ROLE_PRIMARY; }

// Describes the log as its primary does, or else the best informed mirror. `reports` is not empty.
void Describe(const std::vector<NodeReport>& reports, LogView* view) {
  const NodeReport best = std::ranges::max(reports, {}, [](const NodeReport& v) {
    return std::tuple(IsPrimary(v), v.log->epoch(), v.log->state() != v1::LOG_STATE_NO_PRIMARY,
                      v.log->commit_index());
  });
  view->primary_reachable = IsPrimary(best);
  view->primary = IsPrimary(best) ? best.node->name : best.log->primary();
  view->state = best.log->state();
  view->epoch = best.log->epoch();
  view->commit_index = best.log->commit_index();
  view->last_index = best.log->last_index();
  view->drills = DrillsOf(*best.log);
  view->office = {best.log->home_site(), best.log->application_site(),
                  best.log->takeover_after_incident()};
  const NodeReport latest = std::ranges::max(reports, {}, [](const NodeReport& v) {
    return std::tuple(v.log->control_index() != 0, v.log->epoch(), v.log->control_index());
  });
  view->config = latest.log->control().config();
  if (IsPrimary(best)) return;
  // A mirror that has restarted alone knows its primary only from the log. That name is outdated if
  // the mirror has promised a later epoch, or if that node answers and is not the primary.
  const std::string& logged = latest.log->control().primary();
  const auto is_logged = [&logged](const NodeReport& one) { return one.node->name == logged; };
  if (view->primary.empty() && latest.log->hard().promised_epoch() <= latest.log->epoch() &&
      std::ranges::none_of(reports, is_logged))
    view->primary = logged;
  for (const auto& [node, log] : reports) {
    view->last_index = std::max({view->last_index, log->last_index(), log->primary_last_index()});
  }
}

// Sets the latest contact between this node and any other node, as reported by either side.
void SetContact(const std::vector<NodeReport>& reports, NodeRow* row) {
  const auto note = [&](const NodeReport& report, int64_t ms_ago, bool connected) {
    if (ms_ago < 0) return;
    const int64_t time = report.node->status.wall_us() - ms_ago * 1000;
    row->last_contact_us = std::max(row->last_contact_us.value_or(time), time);
    row->contact_ms_ago = std::min(row->contact_ms_ago.value_or(ms_ago), ms_ago);
    if (connected && ms_ago <= kSilenceMs) row->linked = true;
  };
  for (const NodeReport& report : reports) {
    const bool own = report.node->name == row->name;
    for (const v1::PeerStatus& peer : report.log->peers()) {
      if (own || peer.name() == row->name) note(report, peer.contact_ms_ago(), peer.connected());
    }
    if (!IsPrimary(report) && (own || report.log->primary() == row->name)) {
      note(report, report.log->primary_contact_ms_ago(),
           report.log->state() != v1::LOG_STATE_NO_PRIMARY);
    }
  }
}

void AddTrouble(const std::string& text, NodeRow* row) {
  if (text.empty() || row->trouble.find(text) != std::string::npos) return;
  row->trouble += (row->trouble.empty() ? "" : "; ") + text;
}

// Takes what the node says about itself, and adds what the primary knows about it.
void SetReported(const NodeReport* own, const v1::PeerStatus* peer, NodeRow* row) {
  if (own != nullptr) {
    row->durable_index = own->log->durable_index();
    row->commit_index = own->log->commit_index();
    row->quarantines = own->log->quarantines();
    if (own->log->has_packages()) row->packages = own->log->packages();
    row->documents = own->log->documents();
    row->diverged = !own->log->hard().alarm().empty();
    AddTrouble(own->log->trouble(), row);
    AddTrouble(own->log->hard().alarm(), row);
  }
  if (peer == nullptr) return;
  AddTrouble(peer->trouble(), row);
  row->lag_bytes = peer->lag_bytes();
  // The primary's indexes serve only for a silent node, and only if it knows anything of that node.
  if (own != nullptr || (peer->contact_ms_ago() < 0 && peer->durable_index() == 0)) return;
  row->durable_index = peer->durable_index();
  row->commit_index = peer->commit_index();
}

void SetLag(const LogView& view, const NodeReport* own, const v1::PeerStatus* peer, NodeRow* row) {
  if (!row->durable_index) return;
  // Count only records that the primary has found equal to its own, so a diverged node is behind.
  uint64_t equal = *row->durable_index;
  if (peer != nullptr && row->name != view.primary) equal = std::min(equal, peer->durable_index());
  row->lag_records = view.last_index - std::min(view.last_index, equal);
  if (own != nullptr && IsPrimary(*own) && row->name == view.primary) {
    row->lag_seconds = 0;
    return;
  }
  int64_t in_sync_ms = own != nullptr ? own->log->in_sync_ms_ago() : -1;
  if (peer != nullptr && in_sync_ms < 0) {
    in_sync_ms = peer->in_sync_ms_ago();
  } else if (peer != nullptr && peer->in_sync_ms_ago() >= 0 && row->linked) {
    in_sync_ms = std::min(in_sync_ms, peer->in_sync_ms_ago());
  }
  if (in_sync_ms < 0) return;
  const bool in_sync = *row->lag_records == 0 && row->linked && in_sync_ms <= kSilenceMs;
  row->lag_seconds = in_sync ? 0.0 : static_cast<double>(in_sync_ms) / 1000;
}

bool Contains(const google::protobuf::RepeatedPtrField<v1::Member>& members,
              const std::string& name) {
  return std::ranges::count(members, name, &v1::Member::name) > 0;
}

// A node that calls itself primary is shown so. Otherwise the log's configuration decides.
NodeRole RoleOf(const NodeRow& row, const NodeReport* own, const LogView& view) {
  if (own != nullptr && IsPrimary(*own)) return NodeRole::kPrimary;
  if (Contains(view.config.left_out(), row.name)) return NodeRole::kLeftOut;
  const bool known = !view.config.members().empty();
  if (own != nullptr) return row.counts || !known ? NodeRole::kMirror : NodeRole::kRemoved;
  if (!row.counts) return NodeRole::kUnknown;
  return row.name == view.primary ? NodeRole::kPrimary : NodeRole::kMirror;
}

NodeRow MakeRow(const NodeView& node, const std::vector<NodeReport>& reports, const LogView& view) {
  NodeRow row{.name = node.label(), .address = node.address, .reachable = node.reachable};
  row.misfit = !node.reachable && node.error.cause() == Cause::kMisfit;
  // An error without a cause or a hint says only that the node is silent.
  if (node.error.cause() != Cause::kNone || !node.error.advice().empty())
    row.error = node.error.Prepend(Msg::Plain(node.address));
  row.hub = std::ranges::count(node.status.hub().logs(), view.log) > 0;
  row.trusted_only_at = node.trusted_only_at;
  row.version = node.status.version();
  if (node.error.cause() == Cause::kVersionsDiffer)
    row.versions_differ = VersionsNamedIn(node.error.message());
  row.counts = Contains(view.config.members(), row.name);
  const NodeReport* own = nullptr;
  const v1::PeerStatus* peer = nullptr;
  for (const NodeReport& report : reports) {
    if (report.node->name == row.name) own = &report;
    if (!IsPrimary(report) || report.node->name != view.primary) continue;
    const auto found = std::ranges::find(report.log->peers(), row.name, &v1::PeerStatus::name);
    if (found != report.log->peers().end()) peer = &*found;
  }
  if (peer != nullptr && peer->has_release()) row.release = FromProto(peer->release());
  if (node.reachable) row.release = ReleaseOf(node.status);
  row.role = RoleOf(row, own, view);
  SetReported(own, peer, &row);
  SetContact(reports, &row);
  if (!row.reachable && !row.IsVouchedFor())
    AddTrouble(row.versions_differ.value_or(Msg("is not responding").English()), &row);
  SetLag(view, own, peer, &row);
  return row;
}

// What several nodes say alike has one row, with the subjects of all.
void AddReported(const v1::Alarm& alarm, std::vector<AlarmRow>* list, LogView* view) {
  // A node that has lost the log does not know that its peer is a site of it.
  const auto is_site = [view](const std::string& peer) {
    return Contains(view->config.members(), peer) || Contains(view->config.left_out(), peer);
  };
  if (!CountsFor(alarm, view->log) && std::ranges::none_of(alarm.peers(), is_site)) {
    if (!alarm.log().empty() || !alarm.only_logs().empty()) return;
    // Its peer has no log. Programs find it among the alarms, and people among the notes.
    view->for_programs.push_back(
        {alarm.id(), FromProto(alarm.severity()), alarm.text(), {alarm.node()}, FromProto(alarm)});
    list = &view->notes;
  }
  const std::optional<Alarm> known = FromProto(alarm);
  std::vector<AlarmRow>& rows = *list;
  // Compare the values too: the texts differ if two nodes noticed the alarm at different times.
  auto row = std::ranges::find_if(rows, [&](const AlarmRow& r) {
    const bool same =
        known && r.alarm && r.alarm->values == known->values && r.alarm->source == known->source &&
        r.alarm->accepted_by == known->accepted_by && r.alarm->reason == known->reason;
    return r.id == alarm.id() && (same || r.text == alarm.text());
  });
  if (row == rows.end()) {
    row = rows.insert(row, {alarm.id(), FromProto(alarm.severity()), alarm.text(), {}, known});
  } else if (known && row->alarm) {
    std::vector<std::string>& subjects = row->alarm->subjects;
    std::set<std::string> have(subjects.begin(), subjects.end());
    for (const std::string& subject : known->subjects) {
      if (have.insert(subject).second) subjects.push_back(subject);
    }
  }
  if (std::ranges::count(row->nodes, alarm.node()) == 0) row->nodes.push_back(alarm.node());
}

uint64_t EpochNumberAtNode(const NodeView& node, const std::string& name) {
  const v1::LogStatus* const log = node.Log(name);
  return log == nullptr ? 0 : EpochNumber(log->epoch());
}

// Adds the alarms and the notes of the nodes. Ignores nodes that were removed from the log.
// A node reads the alarms of a source from its log. They are outdated if another node knows a
// later primary.
void AddNodeAlarms(const std::vector<NodeView>& nodes, LogView* view) {
  uint64_t newest = 0;
  for (const NodeView& node : nodes) newest = std::max(newest, EpochNumberAtNode(node, view->log));
  for (size_t i = 0; i < nodes.size(); ++i) {
    if (view->nodes[i].role == NodeRole::kRemoved) continue;
    const bool current = EpochNumberAtNode(nodes[i], view->log) == newest;
    const auto holds = [current](const v1::Alarm& one) { return current || one.source().empty(); };
    for (const v1::Alarm& alarm : nodes[i].status.alarms()) {
      // 0.9.0 repeats a full disk as log-stopped.
      const bool repeats = alarm.id() == InfoOf(Condition::kLogStopped).id &&
                           CauseNamed(alarm.cause()) == Cause::kNoSpace;
      if (holds(alarm) && !repeats) AddReported(alarm, &view->alarms, view);
    }
    for (const v1::Alarm& note : nodes[i].status.notes()) {
      if (holds(note)) AddReported(note, &view->notes, view);
    }
  }
}

void Raise(Condition condition, std::vector<std::string> values, LogView* view, Cause cause = {}) {
  const ConditionInfo& info = InfoOf(condition);
  const Alarm alarm{.condition = condition, .values = std::move(values), .cause = cause};
  view->alarms.push_back({std::string(info.id), info.severity, AlarmText(alarm), {}, alarm});
}

// Raises alarms about a second primary, and about a failover that has not ended.
void JudgeEpochs(const std::vector<NodeReport>& reports, LogView* view) {
  for (const NodeReport& report : reports) {
    const std::string& node = report.node->name;
    if (IsPrimary(report) && node != view->primary) {
      Raise(Condition::kSecondPrimary, {node, EpochText(report.log->epoch())}, view);
    }
    const v1::HardState& hard = report.log->hard();
    // A primary that restarts asks for promises, too. That is not a failover.
    if (hard.promised_epoch() > view->epoch && !SamePrimary(hard.promised_epoch(), view->epoch)) {
      Raise(Condition::kFailoverUnfinished,
            {node, EpochText(hard.promised_epoch()), hard.promised_to()}, view);
    }
  }
}

// A node that has lost its disk responds, and is no primary any more. A committed record was on the
// disk of the primary, so one that merely restarts has it.
bool HasPrimaryLostData(const LogView& view) {
  const auto primary = std::ranges::find(view.nodes, view.primary, &NodeRow::name);
  return !view.primary_reachable && primary != view.nodes.end() && primary->reachable &&
         primary->durable_index.value_or(0) < view.commit_index;
}

// The agent finds the primary site by the same name, and reports every 30 seconds.
bool IsCutOffFromAgent(const NodeRow& row, const LogView& view) {
  const auto is_late = [](const v1::SourceStatus& one) {
    return !one.retired() && AgeSeconds(one) > 60;
  };
  return row.name == view.primary && row.error.cause() == Cause::kNameUnresolved &&
         std::ranges::any_of(view.sources, is_late);
}

void JudgeReach(LogView* view) {
  size_t mirrors_in_contact = 0;
  for (const NodeRow& row : view->nodes) {
    if (row.counts && row.name != view->primary && row.answers()) ++mirrors_in_contact;
  }
  // In the strict modes an append waits for mirrors, so a silent node that it needs is critical.
  const bool strict = view->config.mode() != v1::MODE_MAX_PERFORMANCE;
  for (const NodeRow& row : view->nodes) {
    if (row.versions_differ) {
      const auto is_reported = [&row](const AlarmRow& alarm) {
        return alarm.alarm && alarm.alarm->condition == Condition::kVersionsDiffer &&
               std::ranges::count(alarm.alarm->peers, row.name) > 0;
      };
      if (std::ranges::none_of(view->alarms, is_reported)) {
        Raise(Condition::kVersionsDiffer, {*row.versions_differ}, view);
      }
      continue;
    }
    if (!row.counts || row.reachable || row.IsVouchedFor()) continue;
    // Open links survive an expired certificate, but clients cannot connect any more.
    if (row.misfit) {
      Raise(Condition::kCertificateRefused, {row.name}, view);
      continue;
    }
    // If another node is in contact with it, only we cannot reach it. Its alarms are then unknown.
    const bool needed = !row.linked && (row.name == view->primary ||
                                        mirrors_in_contact < view->config.sync_mirrors());
    const bool is_critical = (strict && needed) || IsCutOffFromAgent(row, *view);
    Raise(is_critical ? Condition::kNeededNodeSilent : Condition::kNodeSilent, {row.name}, view);
  }
}

// Sorts the alarms of several nodes, the worst first. Alarms of equal severity keep the order of
// the table of conditions, because `status` gives advice for the first one.
void SortAlarms(std::vector<AlarmRow>* alarms) {
  const auto place = [](const AlarmRow& row) {
    if (!row.alarm) return std::pair(true, Conditions().size());
    return std::pair(!StopsApplication(row.alarm->condition),
                     static_cast<size_t>(row.alarm->condition));
  };
  std::ranges::stable_sort(*alarms, [&](const AlarmRow& a, const AlarmRow& b) {
    return a.severity == b.severity ? place(a) < place(b) : IsWorse(a.severity, b.severity);
  });
}

void JudgeLag(const AlarmThresholds& limits, LogView* view) {
  for (const NodeRow& row : view->nodes) {
    if (!row.counts || row.name == view->primary) continue;
    if (!row.lag_seconds) {
      if (!row.IsVouchedFor()) Raise(Condition::kLagUnknown, {row.name}, view);
    } else if (*row.lag_seconds >= std::min(limits.warn_lag_s, limits.crit_lag_s)) {
      Raise(*row.lag_seconds >= limits.crit_lag_s ? Condition::kFarBehind : Condition::kBehind,
            {row.name, std::to_string(static_cast<int64_t>(*row.lag_seconds))}, view);
    }
  }
}

void JudgeSources(const AlarmThresholds& limits, LogView* view) {
  if (limits.warn_source_s == 0 && limits.crit_source_s == 0) return;
  std::erase_if(view->alarms, [](const AlarmRow& alarm) {
    return alarm.id == InfoOf(Condition::kSourceSilent).id ||
           alarm.id == InfoOf(Condition::kSourceLate).id ||
           alarm.id == InfoOf(Condition::kSourceStale).id;
  });
  const auto beyond = [](double age, double limit) { return limit > 0 && age >= limit; };
  for (const v1::SourceStatus& source : view->sources) {
    if (source.retired()) continue;
    const bool silent = beyond(AgeSeconds(source), limits.crit_source_s);
    if (!silent && !beyond(AgeSeconds(source), limits.warn_source_s)) continue;
    Raise(silent ? Condition::kSourceSilent : Condition::kSourceLate, {source.source()}, view);
  }
}

// Judges the log by what the nodes prove, and by the alarms that the view has by now.
void SetVerdict(const std::vector<NodeView>& nodes, const AlarmThresholds& limits, LogView* view) {
  std::vector<const NodeView*> members;
  for (size_t i = 0; i < nodes.size(); ++i) {
    if (view->nodes[i].role != NodeRole::kRemoved) members.push_back(&nodes[i]);
  }
  VerdictFacts facts = ProofOfNodes(members, view->log);
  if (limits.warn_source_s != 0 || limits.crit_source_s != 0) {
    // The caller's limits replace those of the nodes, and JudgeSources has applied them already.
    for (PartProof& capture : facts.proof.captures) capture.fresh = capture.time_us != 0;
  }
  for (const AlarmRow& row : view->alarms) {
    if (row.alarm) facts.alarms.push_back(*row.alarm);
    if (!row.alarm) facts.other_alarms = std::min(facts.other_alarms, row.severity, IsWorse);
  }
  view->verdict = JudgeSafety(facts);
  const bool had_alarms = !view->alarms.empty();
  for (const Alarm& reason : view->verdict.reasons) {
    // Beside alarms, only a gap is added: evidence that the verdict lacks.
    if (had_alarms && !IsGap(reason.condition)) continue;
    Raise(reason.condition, reason.values, view, reason.cause);
    view->alarms.back().gap = true;
  }
  for (NodeRow& row : view->nodes) {
    if (const int64_t until_us = view->verdict.UntilAt(row.name)) row.data_to_us = until_us;
  }
}

// Takes the newest report about each capture. Ignores a replaced primary.
void SetSources(const std::vector<NodeReport>& reports, LogView* view) {
  std::map<std::string, v1::SourceStatus> sources;
  uint64_t newest = 0;
  for (const NodeReport& report : reports) newest = std::max(newest, report.log->epoch());
  for (const NodeReport& report : reports) {
    if (report.log->epoch() != newest) continue;
    for (const v1::SourceStatus& source : report.log->sources()) {
      v1::SourceStatus& newest_report = sources[source.source()];
      if (newest_report.last_index() > source.last_index()) continue;
      const v1::SourceStatus before = std::exchange(newest_report, source);
      if (before.last_index() < source.last_index()) continue;
      newest_report.set_silent_ms(std::max(before.silent_ms(), source.silent_ms()));
      newest_report.set_retired(before.retired() || source.retired());
    }
  }
  for (auto& [name, source] : sources) view->sources.push_back(std::move(source));
}

// The site with the most records has the newest reports.
void SetCaptures(const std::vector<NodeReport>& reports, LogView* view) {
  const auto best = std::ranges::max_element(reports, {}, [](const NodeReport& one) {
    return std::pair(one.log->commit_index(), IsPrimary(one));
  });
  if (best == reports.end()) return;
  view->captures = FromProto(best->log->proof()).captures;
  for (const PartProof& capture : view->captures) {
    if (capture.time_us == 0 && capture.backlog.bytes != 0) view->initial_syncs.push_back(capture);
  }
}

}  // namespace

DrillsSeen DrillsOf(const v1::LogStatus& log) {
  DrillsSeen seen{.log_begun_us = log.begun_us()};
  if (!log.drill().empty()) seen.last = DecodeDrill(log.drill(), 0);
  return seen;
}

Json DrillJson(const Drill& drill) { return ParseJson<Json>(EncodeDrill(drill)); }

std::optional<int64_t> DaysUntilFull(const v1::StatusResponse& node, const v1::LogStatus& log) {
  constexpr double kDaysMax = 3'650;
  double days = kDaysMax;
  const auto until_now = static_cast<double>(node.wall_us() - log.begun_us()) / kDayUs;
  if (log.quota_bytes() > 0 && log.stored_bytes() > 0 && log.begun_us() > 0) {
    const auto quota = static_cast<double>(log.quota_bytes());
    const auto stored = static_cast<double>(log.stored_bytes());
    days = std::max(quota - stored, 0.0) / stored * until_now;
  }
  if (node.disk_full_us() > 0) {
    const auto disk = static_cast<double>(node.disk_full_us() - node.wall_us()) / kDayUs;
    days = std::min(days, std::max(disk, 0.0));
  }
  if (days >= kDaysMax) return std::nullopt;
  return static_cast<int64_t>(days);
}

LogView MakeLogView(const std::vector<NodeView>& asked, const std::string& log,
                    const AlarmThresholds& limits) {
  LogView view{.log = log};
  const std::vector<NodeView> nodes = client::OfLog(asked, log);
  std::vector<NodeReport> reports;
  for (const NodeView& node : nodes) {
    if (const v1::LogStatus* status = node.Log(log)) reports.push_back({&node, status});
  }
  // The order matters. The rows need the description. view.nodes[i] belongs to nodes[i]. The nodes'
  // alarms come before our own, which skip or replace them, and the verdict needs all alarms.
  if (!reports.empty()) Describe(reports, &view);
  SetSources(reports, &view);
  SetCaptures(reports, &view);
  for (const NodeView& node : nodes) view.nodes.push_back(MakeRow(node, reports, view));
  AddNodeAlarms(nodes, &view);
  JudgeEpochs(reports, &view);
  if (LogStateText(view.state) == "unknown") Raise(Condition::kStateUnknown, {}, &view);
  if (ModeText(view.config.mode()) == "unknown") Raise(Condition::kModeUnknown, {}, &view);
  for (const Alarm& own : CertificateAlarms(limits.certificate_s)) {
    Raise(Condition::kOwnCertificateExpires, own.values, &view);
  }
  for (const Alarm& own : limits.ca_alarms) {
    const auto is_reported = [&own](const AlarmRow& row) {
      return row.alarm && row.alarm->condition == own.condition && row.alarm->values == own.values;
    };
    if (std::ranges::none_of(view.alarms, is_reported)) Raise(own.condition, own.values, &view);
  }
  if (HasPrimaryLostData(view)) view.primary_lost_data = SituationFacts::Failover{};
  JudgeReach(&view);
  JudgeLag(limits, &view);
  JudgeSources(limits, &view);
  SetVerdict(nodes, limits, &view);
  SortAlarms(&view.alarms);
  return view;
}

const NodeRow* BestMirror(const LogView& view) {
  const auto rank = [](const NodeRow& row) { return std::pair(row.durable_index, !row.hub); };
  const NodeRow* best = nullptr;
  for (const NodeRow& row : view.nodes) {
    if (row.name == view.primary || !row.reachable || !row.durable_index) continue;
    if (best == nullptr || rank(row) > rank(*best)) best = &row;
  }
  return best;
}

const NodeRow* UnheardSite(const LogView& view) {
  const auto unheard = std::ranges::find_if(view.nodes, [](const NodeRow& row) {
    return row.counts && !row.answers() && !row.versions_differ && !row.contact_ms_ago &&
           !row.IsVouchedFor();
  });
  return unheard == view.nodes.end() ? nullptr : &*unheard;
}

std::string RecoveryPointSummary(const LogView& view, int64_t now_us, Language language) {
  const NodeRow* const unheard = UnheardSite(view);
  if (view.verdict.safe_until_us == 0 && unheard != nullptr && unheard->name != view.primary)
    return TextIn(language, UnknownRecoveryPointMsg(unheard->name));
  return SafeUntilSentence(view.verdict, now_us, language);
}

Severity WorstOf(const LogView& view) { return view.verdict.severity; }

}  // namespace kembar::common

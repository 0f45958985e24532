// SPDX-License-Identifier: Apache-2.0
// outlets_test.cc — every condition of replicator/health is brought about here, and each place that
// shows it gives it the same severity: the page in both languages, /healthz, /metrics, the answer
// to kembarctl, `status` and `check`; for an agent its /healthz and /metrics.
//
// A condition without a case fails the test.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <map>

#include "node/http/manual.h"
#include "node/http/pages.h"
#include "proto/wire/convert.h"
#include "proto/wire/proof.h"
#include "replicator/base/cause.h"
#include "replicator/health/alarms/incident_alarms.h"
#include "replicator/health/conditions/conditions.h"
#include "replicator/health/diagnosis/situation.h"
#include "replicator/schema/protocols.h"
#include "tests/unit/common/node_views.h"
#include "tests/unit/replicator/health/agent_causes.h"
#include "tests/unit/replicator/health/as_note.h"
#include "tests/unit/replicator/health/disk_causes.h"
#include "tests/unit/replicator/health/well_node.h"
#include "tools/agent/base/component.h"
#include "tools/common/status/log_view.h"
#include "tools/kembarctl/status/status_text.h"

namespace kembar {
namespace {

using agent_causes::AgentAlarms;
using common::Both;
using common::kNow;
using common::LogOf;
using ::testing::HasSubstr;
using ::testing::SizeIs;
using ::testing::StartsWith;

// ---- What a node sees --------------------------------------------------------------------------

void SetSilence(NodeFacts* node, int64_t seconds) {
  node->logs[kLogId].sources = {{.source = "postgres/epns", .silent_ms = seconds * 1'000},
                                {"documents/epns"}};
}

void SetDrill(NodeFacts* node, DrillResult result) {
  node->logs[kLogId].drills.last = {
      .time_us = kNow, .result = result, .troubles = {"table <paket> is not as in the log"}};
}

void MissDrill(NodeFacts* node) {
  node->logs[kLogId].packages = {.complete = 1};
  node->logs[kLogId].drills.log_begun_us = kNow - 41 * kDayUs;
}

ArchiveReport& OverdueArchive(NodeFacts* node) {
  node->logs[kLogId].archives = {{.name = "arsip", .written_us = kNow - kDayUs, .overdue_s = 60}};
  return node->logs[kLogId].archives.front();
}

void Count(NodeFacts* node, const PackageCounts& counts) { node->logs[kLogId].packages = counts; }

void LeaveOut(NodeFacts* /*node*/, ReplicaStatus* log) {
  log->control.config.left_out = {{"bungo", "bungo:1"}};
}

void RefuseVersion(NodeFacts* node, ReplicaStatus* /*log*/) {
  node->refused_links["jambi"] =
      CheckTogether(Msg("node jambi"), {"0.9.0", 8, 9}, Msg("node tebo"), ThisRelease()).message();
  node->versions_differ = {"jambi"};
}

void AcceptLoss(NodeFacts* /*node*/, ReplicaStatus* log) {
  log->history.Append({2 * kFirstEpoch, 1, true});
}

using NodeCause = std::function<void(NodeFacts* node, ReplicaStatus* log)>;

NodeCause RefuseWriter(Condition why) {
  return [why](NodeFacts* node, ReplicaStatus* /*log*/) {
    node->logs[kLogId].refused_writers = {{why, {"latihan", "/home/file/file_prod"}}};
  };
}

std::map<Condition, NodeCause> DamageCauses() {
  const DamageReport damage{.records = 3, .packages = {"paket/<1>"}};
  return {
      {Condition::kFilesDamaged, [](auto* node, auto*) { node->disk_health.files = "7.sst"; }},
      {Condition::kScrubOverdue,
       [](NodeFacts* node, ReplicaStatus*) {
         node->disk_health = {.scrubbed_us = kNow - 2 * kDayUs, .scrub_every_s = 86'400};
       }},
      {Condition::kDataDamaged,
       [damage](auto* node, auto*) { node->logs[kLogId].damage.here = damage; }},
      {Condition::kPeerDamaged,
       [damage](auto* node, auto*) { node->logs[kLogId].damage.peers["jambi"] = damage; }},
      {Condition::kDiskRepaired, [](auto* node, auto*) { node->disk_health.repairs = 1; }},
  };
}

NodeCause WhileSigning(Condition condition, const std::vector<std::string>& values) {
  return [condition, values](NodeFacts* node, ReplicaStatus* /*log*/) {
    node->logs[kLogId].signing.alarms = {{condition, values}};
  };
}

const std::map<Condition, NodeCause>& NodeCauses() {
  static const auto* const causes = new std::map<Condition, NodeCause>{
      {Condition::kStoreClosed, [](auto* node, auto*) { node->store_error = "fsync failed"; }},
      {Condition::kStatusUnreadable, [](auto* node, auto*) { node->unreadable = "bad block"; }},
      {Condition::kBucketAway, [](auto* node, auto*) { node->bucket = BucketFacts{"refused"}; }},
      {Condition::kDocumentsWait,
       [](auto* node, auto*) {
         node->bucket = BucketFacts{"no", true};
       }},
      {Condition::kNotErased,
       [](auto* node, auto*) { node->bucket.emplace().not_erased = "refused"; }},
      {Condition::kStopping, [](auto* node, auto*) { node->stopping = true; }},
      {Condition::kNoConnections, [](auto* node, auto*) { node->no_connections = true; }},
      {Condition::kNoThreads, [](auto* node, auto*) { node->no_threads = true; }},
      {Condition::kLinkRefused,
       [](auto* node, auto*) { node->refused_links["jambi"] = "an old directory came back"; }},
      {Condition::kBeganEmpty, [](auto* node, auto*) { node->logs[kLogId].began_empty = "/srv"; }},
      {Condition::kWriterRefused, RefuseWriter(Condition::kWriterRefused)},
      {Condition::kWriterReplaced, RefuseWriter(Condition::kWriterReplaced)},
      {Condition::kWriterStopped, RefuseWriter(Condition::kWriterStopped)},
      {Condition::kTwoHistories, WhileSigning(Condition::kTwoHistories, {"jambi", "7"})},
      {Condition::kPrimaryChanged, WhileSigning(Condition::kPrimaryChanged, {"jambi", "2"})},
      {Condition::kSigningFails, WhileSigning(Condition::kSigningFails, {"the disk is <full>"})},
      {Condition::kNotCosigned, WhileSigning(Condition::kNotCosigned, {"jambi"})},
      {Condition::kVersionsDiffer, RefuseVersion},
      {Condition::kClocksFarApart,
       [](auto* node, auto*) { node->clocks_apart_ms["jambi"] = 61'000; }},
      {Condition::kClocksApart, [](auto* node, auto*) { node->clocks_apart_ms["jambi"] = 2'001; }},
      {Condition::kCertificateExpires, [](auto* node, auto*) { node->certificate_s = 0; }},
      {Condition::kCertificateExpiresSoon,
       [](auto* node, auto*) { node->certificate_s = 29 * 86'400; }},
      {Condition::kRenewNow, [](auto* node, auto*) { node->ends.files["agent-drill.pem"] = kNow; }},
      {Condition::kRenewSoon,
       [](auto* node, auto*) { node->ends.files["page.pem"] = kNow + 29 * kDayUs; }},
      {Condition::kCaExpires,
       [](auto* node, auto*) { node->ends.ca_certificates["tebo.go.id"] = kNow; }},
      {Condition::kCaExpiresSoon,
       [](auto* node, auto*) { node->ends.ca_certificates["tebo.go.id"] = kNow + 29 * kDayUs; }},
      {Condition::kAccessUnreadable, [](auto* node, auto*) { node->access_unreadable = "no ]"; }},
      {Condition::kAccessMistaken, [](auto* node, auto*) { node->access_mistake = "persons"; }},
      {Condition::kRevocationUnreadable,
       [](auto* node, auto*) { node->revocation_mistake = "line 31"; }},
      {Condition::kConfigMistaken, [](auto* node, auto*) { node->config_mistake = "log.id"; }},
      {Condition::kPageFault, [](auto* node, auto*) { node->page_fault = "page.pem"; }},
      {Condition::kPageCertificateExpires,
       [](auto* node, auto*) {
         node->ends.of_page = PublicCertificate{"fullchain.pem", "CN=R11", kNow + 6 * kDayUs};
       }},
      {Condition::kHookFailed, [](auto* node, auto*) { node->failed_hooks["/move"] = "late"; }},
      {Condition::kNoNotifier, [](auto* node, auto*) { node->no_notifier = true; }},
      {Condition::kUndelivered, [](auto* node, auto*) { node->undelivered = "e-mail to lpse"; }},
  };
  return *causes;
}

const auto kOneSubject = std::make_shared<const std::vector<std::string>>(1, "paket/7\t1");
template <bool kSettled>
void LoseEnd(NodeFacts* node, ReplicaStatus* /*log*/) {
  node->logs[kLogId].lost_end = LostEnd{1, 7, kSettled};
}
const std::map<Condition, NodeCause>& LogCauses() {
  static const auto* const causes = new std::map<Condition, NodeCause>{
      {Condition::kLogStopped, [](auto*, auto* log) { log->hard.alarm = "record 7 differs"; }},
      {Condition::kNoPrimary, [](auto*, auto* log) { log->state = LogState::kNoPrimary; }},
      {Condition::kStalled, [](auto*, auto* log) { log->state = LogState::kStalled; }},
      {Condition::kSolo, [](auto*, auto* log) { log->state = LogState::kSolo; }},
      {Condition::kCatchingUp, [](auto*, auto* log) { log->state = LogState::kCatchingUp; }},
      {Condition::kOneCopy, [](auto*, auto* log) { log->control.config.members.resize(1); }},
      {Condition::kPeerTrouble,
       [](auto*, auto* log) { log->peers = {{.name = "jambi", .trouble = "it <diverged>"}}; }},
      {Condition::kSourceSilent, [](auto* node, auto*) { SetSilence(node, 1'800); }},
      {Condition::kSourceLate, [](auto* node, auto*) { SetSilence(node, 600); }},
      {Condition::kLeftOut, LeaveOut},
      {Condition::kPackagesIncomplete,
       [](auto* node, auto*) { node->logs[kLogId].packages = {.incomplete = 2}; }},
      {Condition::kFilesUnassigned,
       [](auto* node, auto*) { node->logs[kLogId].packages = {.unassigned = kOneSubject}; }},
      {Condition::kFilesMissing,
       [](auto* node, auto*) { node->logs[kLogId].packages = {.loose_lacks = kOneSubject}; }},
      {Condition::kQuotaNear,
       [](auto* node, auto*) {
         node->logs[kLogId].space = {.bytes = 81 << 20, .quota_bytes = 100 << 20};
       }},
      {Condition::kNoPackages,
       [](auto* node, auto*) { Count(node, {.rows = 7, .loose_rows = 7}); }},
      {Condition::kLooseRows,
       [](auto* node, auto*) { Count(node, {.complete = 1, .rows = 100, .loose_rows = 90}); }},
      {Condition::kLooseDocuments,
       [](auto* node, auto*) {
         Count(node, {.complete = 1, .documents = 100, .loose_documents = 10});
       }},
      {Condition::kNoDocuments,
       [](auto* node, auto*) { node->logs[kLogId].sources = {{"postgres/epns"}}; }},
      {Condition::kNoDatabase,
       [](auto* node, auto*) { node->logs[kLogId].sources = {{"documents/epns"}}; }},
      {Condition::kNothingCaptured,
       [](auto* node, auto*) {
         node->logs[kLogId].sources = {{.source = "postgres/epns", .retired = true}};
       }},
      {Condition::kQuarantine, [](auto* node, auto*) { node->logs[kLogId].quarantines = 1; }},
      {Condition::kEndLost, LoseEnd<false>},
      {Condition::kEndWasLost, LoseEnd<true>},
      {Condition::kLossAccepted, AcceptLoss},
      {Condition::kLossByOnePerson,
       [](auto* node, auto* log) {
         log->history.Append({2 * kFirstEpoch, 1, true});
         node->logs[kLogId].losses_by_one_person = {2 * kFirstEpoch};
       }},
      {Condition::kPaused, [](auto*, auto* log) { log->paused = true; }},
      {Condition::kDrillFailed, [](auto* node, auto*) { SetDrill(node, DrillResult::kFailed); }},
      {Condition::kDrillImpossible,
       [](auto* node, auto*) { SetDrill(node, DrillResult::kImpossible); }},
      {Condition::kDrillLate, [](auto* node, auto*) { MissDrill(node); }},
      {Condition::kNotReady,
       [](auto* node, auto*) { node->logs[kLogId].drills.unready["jambi"] = "no <agent>"; }},
      {Condition::kArchiveDamaged, [](auto* n, auto*) { OverdueArchive(n).damage = "step <7>"; }},
      {Condition::kArchiveLocksExpire,
       [](NodeFacts* node, ReplicaStatus*) { OverdueArchive(node).locked_until_us = kNow; }},
      {Condition::kArchiveFails,
       [](NodeFacts* node, ReplicaStatus*) { OverdueArchive(node).failure = "no <answer>"; }},
      {Condition::kArchiveLate, [](NodeFacts* node, ReplicaStatus*) { OverdueArchive(node); }},
      {Condition::kErasurePending,
       [](auto* node, auto*) {
         node->logs[kLogId].erasures = {{Condition::kErasurePending, {"00ff", "no <signature>"}}};
       }},
  };
  return *causes;
}

void ExpectOnPage(const ConditionInfo& info, Alarm alarm, const std::vector<NextStep>& steps,
                  const std::function<HttpAnswer(const HttpQuery&)>& page) {
  alarm.since_us = 0;  // the page has a text of its own for that
  const std::string colour = info.severity == Severity::kWarning ? "warn" : "bad";
  for (const Language language : {Language::kEnglish, Language::kIndonesian}) {
    const bool english = language == Language::kEnglish;
    const std::string body = page({{"lang", english ? "en" : "id"}}).body;
    EXPECT_THAT(body, HasSubstr("class=\"verdict " + colour + "\""));
    EXPECT_THAT(body, HasSubstr("</svg>" + SeverityWord(info.severity, language) + "<"));
    const std::string sentence = PageWording(language, kNow).AlarmSentence(alarm, /*see_all=*/true);
    EXPECT_THAT(body, HasSubstr("<h2>" + EscapeHtml(sentence.substr(0, sentence.size() - 1))));
    if (english) {
      EXPECT_THAT(body, HasSubstr(EscapeHtml(AlarmText(alarm, language))));
    }
    for (const NextStep& step : steps) {
      EXPECT_THAT(body, HasSubstr(EscapeHtml(TextIn(language, Capitalised(StepSentence(step))))));
      EXPECT_THAT(body, HasSubstr(WithWholeOptions(EscapeHtml(step.command))));
    }
  }
}

// `status` begins with the severity, in both languages.
void ExpectForPeople(const ConditionInfo& info, const common::LogView& view) {
  for (const Language language : {Language::kEnglish, Language::kIndonesian}) {
    setenv("KEMBAR_LANG", language == Language::kEnglish ? "en" : "id", 1);
    EXPECT_THAT(ctl::StatusText(view), StartsWith(SeverityWord(info.severity, language) + ": "));
  }
}

// kembarctl asks both nodes, and one of them has the alarm.
void ExpectAtKembarctl(const ConditionInfo& info, const Alarm& alarm) {
  std::vector<client::NodeView> nodes = Both();
  ToProto(alarm, "tebo", nodes[1].status.add_alarms());
  const common::LogView view = common::MakeLogView(nodes, kLogId);
  const common::Json alarms = common::StatusJson(view)["alarms"];
  ASSERT_THAT(alarms, SizeIs(1));
  EXPECT_EQ(alarms[0]["id"], info.id);
  EXPECT_EQ(alarms[0]["text"], AlarmMsg(alarm).English());
  EXPECT_EQ(alarms[0]["severity"], SeverityName(info.severity));
  EXPECT_EQ(common::WorstOf(view), info.severity);
  EXPECT_THAT(ctl::CheckLine(view, {}), HasSubstr("tebo: " + AlarmText(alarm)));
  ExpectForPeople(info, view);
}

void ExpectFromNode(const ConditionInfo& info, const NodeCause& cause) {
  NodeSnapshot node = WellNode();
  ASSERT_THAT(NodeAlarms(node), SizeIs(0));
  cause(&node, &node.logs[kLogId]);
  if (info.demand == Demand::kNothing) return ExpectAsNote(info, node);
  const std::vector<Alarm> alarms = NodeAlarms(node);
  ASSERT_THAT(alarms, SizeIs(1));
  ASSERT_EQ(alarms[0].condition, info.condition);
  const std::string severity(SeverityName(info.severity));

  const HttpPages pages = NodePages([&node] { return node; }, {});
  const Alarm in_public = WithoutFileNames(alarms[0]);
  const auto steps = NextSteps(SituationsOf(SituationAtNode(node, kLogId, {in_public})));
  ASSERT_FALSE(steps.empty());
  ExpectOnPage(info, in_public, steps, pages.at("/"));
  const HttpAnswer health = pages.at("/healthz")({});
  EXPECT_EQ(health.status, info.Has(trait::kUnhealthy) ? 503 : 200);
  EXPECT_THAT(health.body, HasSubstr(severity + ": " + AlarmText(in_public) + "\n"));
  EXPECT_THAT(pages.at("/metrics")({}).body,
              HasSubstr("kembar_alarm{log=\"" + alarms[0].log + "\",id=\"" + std::string(info.id) +
                        "\",severity=\"" + severity + "\"} 1\n"));
  ExpectAtKembarctl(info, alarms[0]);
}

// ---- Evidence that is missing or old ----------------------------------------------------------

NodeCause Doubting(SourceDoubt::Level level) {
  return [level](NodeFacts* node, ReplicaStatus* /*log*/) {
    node->logs[kLogId].proof.captures = {
        {.name = "documents/a", .time_us = kNow, .fresh = true, .doubt = {.level = level}},
        {.name = "postgres/epns", .time_us = kNow, .fresh = true}};
  };
}

const std::map<Condition, NodeCause>& SilenceCauses() {
  static const auto* const causes = new std::map<Condition, NodeCause>{
      {Condition::kNotifySilent, [](auto* node, auto*) { node->notify_silent_ms = 300'000; }},
      {Condition::kSourceStale,
       [](auto* node, auto*) {
         SetSilence(node, 100);
         node->logs[kLogId].proof.captures = {{.name = "postgres/epns", .time_us = kNow}};
       }},
      {Condition::kSourceInDoubt, Doubting(SourceDoubt::Level::kAlarm)},
      {Condition::kFilesWithoutRows, Doubting(SourceDoubt::Level::kNote)},
      {Condition::kSpseSilent,
       [](auto* node, auto*) {
         node->logs[kLogId].proof.captures = {{.name = "postgres/epns",
                                               .time_us = kNow,
                                               .fresh = true,
                                               .wrote = {kNow - 4 * kDayUs}}};
       }},
      {Condition::kRecoveryPointWaits,
       [](auto* node, auto*) {
         node->logs[kLogId].proof.captures = {{.time_us = kNow, .fresh = true, .waits_for = "a"}};
       }},
      {Condition::kStandbySilent,
       [](auto* node, auto*) { node->logs[kLogId].proof.standbys = {{.name = "standby/a/b"}}; }},
  };
  return *causes;
}

const std::map<Condition, IncidentKind> kIncidentCauses = {
    {Condition::kFilesLost, IncidentKind::kFilesLost},
    {Condition::kRowsLost, IncidentKind::kRowsLost},
    {Condition::kDirectoryHidden, IncidentKind::kHidden},
    {Condition::kRowsVanished, IncidentKind::kRowsVanished},
    {Condition::kRowsExpired, IncidentKind::kRowsLost},
    {Condition::kDatabaseSetBack, IncidentKind::kSetBack},
    {Condition::kDatabaseRecreated, IncidentKind::kRecreated}};
NodeCause IncidentCause(Condition condition) {
  return [condition](NodeFacts* node, ReplicaStatus*) {
    Incident one{.id = "7", .source = "postgres/epns", .value = "2500000", .tables = {"s.t"}};
    one.kind = kIncidentCauses.at(condition);
    one.expiry = condition == Condition::kRowsExpired;
    node->logs[kLogId].incidents = {IncidentAlarm(one)};
  };
}

// These are no alarms, but the log is not safe.
void ExpectGap(const ConditionInfo& info) {
  NodeSnapshot node = WellNode();
  ASSERT_TRUE(VerdictOf(node, kLogId, {}).safe);
  LogProof& proof = node.logs[kLogId].proof;
  const uint64_t to_copy = info.condition == Condition::kNotProtectedYet ? 9 : 0;
  if (info.condition == Condition::kNoSource) {
    proof.last_record_us = 0;
  } else if (info.condition == Condition::kNotCounted) {
    node.logs[kLogId].uncounted = true;
  } else if (info.condition == Condition::kNotHeld) {
    proof.sites[1].fresh = false;
  } else {
    proof.captures = {{.name = "postgres/epns", .to_copy = to_copy}};
  }
  const LogVerdict verdict = VerdictOf(node, kLogId, NodeAlarms(node));
  ASSERT_THAT(verdict.reasons, SizeIs(1));
  EXPECT_EQ(verdict.reasons[0].condition, info.condition);
  EXPECT_THAT(RenderMetrics(node), HasSubstr("kembar_log_safe{log=\"lpse\"} 0\n"));
  std::vector<client::NodeView> nodes = Both();
  for (client::NodeView& view : nodes) {
    LogOf(&view)->set_uncounted(node.logs[kLogId].uncounted);
    LogOf(&view)->clear_proof();
    ToProto(proof, LogOf(&view)->mutable_proof());
  }
  const common::LogView view = common::MakeLogView(nodes, kLogId);
  EXPECT_EQ(common::WorstOf(view), info.severity);
  EXPECT_THAT(ctl::CheckLine(view, {}), HasSubstr(AlarmText(verdict.reasons[0])));
  ExpectForPeople(info, view);
}

// ---- What only several nodes show --------------------------------------------------------------

using NodeViews = std::vector<client::NodeView>;

void SetLag(NodeViews* nodes, int64_t ms) {
  LogOf(&nodes->at(0))->set_durable_index(50);
  LogOf(&nodes->at(0))->set_in_sync_ms_ago(ms);
  LogOf(&nodes->at(1))->mutable_peers(0)->set_in_sync_ms_ago(ms);
}

void LoseMirror(NodeViews* nodes, v1::Mode mode) {
  nodes->at(0) = common::Silent("jambi");
  LogOf(&nodes->at(1))->mutable_peers(0)->set_connected(false);
  LogOf(&nodes->at(1))->mutable_control()->mutable_config()->set_mode(mode);
}

const std::map<Condition, std::function<void(NodeViews*)>>& CausesAmongNodes() {
  static const auto* const causes = new std::map<Condition, std::function<void(NodeViews*)>>{
      {Condition::kFailoverUnfinished,
       [](NodeViews* nodes) {
         LogOf(&nodes->at(0))->mutable_hard()->set_promised_epoch(4 * kFirstEpoch);
       }},
      {Condition::kSecondPrimary,
       [](NodeViews* nodes) {
         LogOf(&nodes->at(0))->set_role(v1::ROLE_PRIMARY);
         LogOf(&nodes->at(0))->set_epoch(2 * kFirstEpoch);
       }},
      {Condition::kCertificateRefused,
       [](NodeViews* nodes) {  // the primary's, while its link with the mirror lives on
         nodes->at(1) = common::Silent("tebo");
         nodes->at(1).error =
             Status(Code::kUnavailable, Msg("the certificates do not fit")).Because(Cause::kMisfit);
       }},
      {Condition::kNeededNodeSilent,
       [](NodeViews* nodes) { LoseMirror(nodes, v1::MODE_MAX_PROTECTION); }},
      {Condition::kNodeSilent,
       [](NodeViews* nodes) { LoseMirror(nodes, v1::MODE_MAX_PERFORMANCE); }},
      {Condition::kFarBehind, [](NodeViews* nodes) { SetLag(nodes, 601'000); }},
      {Condition::kBehind, [](NodeViews* nodes) { SetLag(nodes, 61'000); }},
      {Condition::kLagUnknown, [](NodeViews* nodes) { SetLag(nodes, -1); }},
      {Condition::kStateUnknown,
       [](NodeViews* nodes) { LogOf(&nodes->at(1))->set_state(v1::LOG_STATE_UNSPECIFIED); }},
      {Condition::kModeUnknown,
       [](NodeViews* nodes) {
         for (client::NodeView& node : *nodes) {
           LogOf(&node)->mutable_control()->mutable_config()->clear_mode();
         }
       }},
  };
  return *causes;
}

void ExpectAmongNodes(const ConditionInfo& info, const std::function<void(NodeViews*)>& cause,
                      const common::AlarmThresholds& limits = {}) {
  NodeViews nodes = Both();
  ASSERT_EQ(common::WorstOf(common::MakeLogView(nodes, kLogId)), Severity::kOk);
  cause(&nodes);
  const common::LogView view = common::MakeLogView(nodes, kLogId, limits);
  EXPECT_EQ(common::WorstOf(view), info.severity);
  ExpectForPeople(info, view);
  const std::string sentence(info.sentence.english);
  const std::string ending = sentence.substr(sentence.rfind('}') + 1);  // after the last value
  EXPECT_THAT(ctl::CheckLine(view, {}), HasSubstr(ending));
}

// ---- What an agent sees ------------------------------------------------------------------------

void ExpectFromAgent(const ConditionInfo& info, const std::vector<Alarm>& alarms) {
  ASSERT_THAT(alarms, SizeIs(1));
  ASSERT_EQ(alarms[0].condition, info.condition);
  const bool note = IsNote(alarms[0]);
  const std::string severity(note ? "note" : SeverityName(info.severity));
  const HttpAnswer health = agent::HealthOf({{"source x", "streaming", alarms}});
  EXPECT_EQ(health.status, info.severity == Severity::kCritical ? 503 : 200);
  EXPECT_THAT(health.body,
              HasSubstr(severity + ": " + AlarmText(WithoutFileNames(alarms[0])) + "\n"));
  MetricsPage metrics;
  agent::SourceMetrics{"", "x", kNow, &metrics}.Health({.alarms = alarms}, {});
  EXPECT_THAT(metrics.Text(),
              HasSubstr(note ? "severity=\"warning\"} 0\n" : "severity=\"" + severity + "\"} 1\n"));
}

// ------------------------------------------------------------------------------------------------

TEST(Outlets, ShowEachConditionWithTheSameSeverity) {
  const std::map<Condition, std::vector<Alarm>> agent_alarms = AgentAlarms();
  for (const ConditionInfo& info : Conditions()) {
    SCOPED_TRACE(info.id);
    if (const auto node = NodeCauses().find(info.condition); node != NodeCauses().end()) {
      ExpectFromNode(info, node->second);
    } else if (LogCauses().contains(info.condition)) {
      ExpectFromNode(info, LogCauses().at(info.condition));
    } else if (DamageCauses().contains(info.condition)) {
      ExpectFromNode(info, DamageCauses().at(info.condition));
    } else if (DiskCauses().contains(info.condition)) {
      ExpectFromNode(info, DiskCauses().at(info.condition));
    } else if (SilenceCauses().contains(info.condition)) {
      ExpectFromNode(info, SilenceCauses().at(info.condition));
    } else if (kIncidentCauses.contains(info.condition)) {
      ExpectFromNode(info, IncidentCause(info.condition));
    } else if (IsGap(info.condition)) {
      ExpectGap(info);
    } else if (const auto nodes = CausesAmongNodes().find(info.condition);
               nodes != CausesAmongNodes().end()) {
      ExpectAmongNodes(info, nodes->second);
    } else if (info.condition == Condition::kOwnCertificateExpires) {
      ExpectAmongNodes(info, [](NodeViews*) {}, {.certificate_s = 29 * 86'400});
    } else if (const auto agent = agent_alarms.find(info.condition); agent != agent_alarms.end()) {
      ExpectFromAgent(info, agent->second);
    } else {
      ADD_FAILURE() << "no case brings this condition about";
    }
  }
}

// The agent writes its alarms into the log, and the node raises them with the same text.
TEST(Outlets, ShowAtTheNodesWhatACaptureReports) {
  for (const auto& [condition, alarms] : AgentAlarms()) {
    const ConditionInfo& info = InfoOf(condition);
    SCOPED_TRACE(info.id);
    std::vector<Alarm> reported = alarms;
    const std::string expected = "postgres/epns: " + AlarmText(alarms[0]) + " (since 1";
    reported[0].since_us = kNow;
    ExpectFromNode(info, [&](NodeFacts* node, ReplicaStatus*) {
      const std::string payload = EncodeTrouble(reported);
      node->logs[kLogId].sources = {
          {.source = "postgres/epns", .alarms = DecodeTrouble(payload, "postgres/epns")},
          {"documents/epns"}};
      const std::string text = AlarmText(node->logs[kLogId].sources[0].alarms[0]);
      EXPECT_THAT(text, HasSubstr(expected));
    });
  }
}

}  // namespace
}  // namespace kembar

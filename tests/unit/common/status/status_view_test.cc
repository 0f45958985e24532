// SPDX-License-Identifier: Apache-2.0
// status_view_test.cc — status and check out of what nodes say: JSON shape, unknowns, severities.
#include "tools/common/status/log_view.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "proto/wire/convert.h"
#include "replicator/base/cause.h"
#include "tests/unit/common/node_views.h"
#include "tools/kembarctl/status/status_text.h"

namespace kembar::common {
namespace {

using ::testing::HasSubstr;

void RaiseAt(client::NodeView* view, const Alarm& alarm) {
  ToProto(alarm, view->name, view->status.add_alarms());
}

struct Verdict {
  Severity severity;
  std::string line;
};
Verdict Judge(const std::vector<client::NodeView>& nodes, const AlarmThresholds& limits = {}) {
  const LogView view = MakeLogView(nodes, "lpse", limits);
  return {WorstOf(view), ctl::CheckLine(view, limits)};
}

TEST(LogView, JsonHasWhatInterfacesPromise) {
  const Json json = StatusJson(MakeLogView(Both(), "lpse"));
  for (const char* key : {"log", "epoch", "primary", "mode", "state", "nodes"}) {
    EXPECT_TRUE(json.contains(key)) << key;
  }
  EXPECT_EQ(json["primary"], "tebo");
  EXPECT_EQ(json["epoch"], 3);
  EXPECT_EQ(json["restarts"], 1);
  EXPECT_EQ(json["mode"], "max-protection");
  EXPECT_EQ(json["state"], "protected");
  ASSERT_EQ(json["nodes"].size(), 2u);
  for (const char* key : {"name", "address", "role", "reachable", "durable_index", "commit_index",
                          "lag_records", "lag_seconds", "last_contact"}) {
    EXPECT_TRUE(json["nodes"][0].contains(key)) << key;
  }
  EXPECT_EQ(json["nodes"][0]["lag_records"], 0);
  EXPECT_EQ(json["nodes"][0]["lag_seconds"], 0.0);
}

TEST(LogView, IgnoresReportsInALogFromBeforeTheTakeover) {
  std::vector<client::NodeView> nodes = Both();
  LogOf(&nodes[0])->set_epoch(3 * kFirstEpoch);  // the primary has only restarted since
  RaiseAt(
      &nodes[0],
      {.condition = Condition::kStandbyFilling, .log = "lpse", .source = "standby/a/documents"});
  RaiseAt(&nodes[0], {.condition = Condition::kNotifySilent});
  const auto shows = [&nodes](const std::string& id) {
    const LogView view = MakeLogView(nodes, "lpse");
    return std::ranges::count(view.alarms, id, &AlarmRow::id) > 0;
  };
  EXPECT_TRUE(shows("standby-filling"));
  LogOf(&nodes[0])->set_epoch(2 * kFirstEpoch);
  EXPECT_FALSE(shows("standby-filling"));
  EXPECT_TRUE(shows("notify-silent"));
  nodes[1] = Silent("tebo");
  EXPECT_TRUE(shows("standby-filling"));
}

TEST(LogView, ASilentMirrorIsShownAsThePrimaryKnowsIt) {
  std::vector<client::NodeView> nodes{Silent("jambi"), View("tebo", v1::ROLE_PRIMARY)};
  auto* peer = LogOf(&nodes[1])->mutable_peers(0);
  peer->set_connected(false);
  peer->set_durable_index(90);
  peer->set_contact_ms_ago(120'000);
  peer->set_in_sync_ms_ago(125'000);
  const LogView view = MakeLogView(nodes, "lpse");
  EXPECT_EQ(view.nodes[0].durable_index, 90u);
  EXPECT_EQ(view.nodes[0].lag_records, 10u);
  EXPECT_EQ(view.nodes[0].lag_seconds, 125.0);
  EXPECT_EQ(view.nodes[0].last_contact_us, kNow - 120'000'000);
  EXPECT_EQ(view.nodes[0].role, NodeRole::kMirror);
  EXPECT_FALSE(view.nodes[0].linked);
}

TEST(LogView, APrimaryWithoutANameIsCriticalOnceItsAgentIsSilentToo) {
  const auto is_critical = [](Cause cause, int64_t silent_ms, bool retired = false) {
    std::vector<client::NodeView> nodes{View("jambi", v1::ROLE_MIRROR), Silent("tebo")};
    nodes[1].error = nodes[1].error.Because(cause);
    v1::LogStatus* const log = LogOf(&nodes[0]);
    log->mutable_control()->mutable_config()->set_mode(v1::MODE_MAX_PERFORMANCE);
    v1::SourceStatus* const source = log->add_sources();
    source->set_source("postgres/epns");
    source->set_silent_ms(silent_ms);
    source->set_retired(retired);
    return std::ranges::any_of(MakeLogView(nodes, "lpse").alarms, [](const AlarmRow& row) {
      return row.alarm && row.alarm->condition == Condition::kNeededNodeSilent;
    });
  };
  EXPECT_TRUE(is_critical(Cause::kNameUnresolved, 61'000));
  EXPECT_FALSE(is_critical(Cause::kNameUnresolved, 30'000)) << "only this tool lacks the name";
  EXPECT_FALSE(is_critical(Cause::kNameUnresolved, 61'000, /*retired=*/true));
  EXPECT_FALSE(is_critical(Cause::kNodeUnreachable, 61'000)) << "it may be only the link";
}

TEST(LogView, WhatIsNotKnownIsNull) {
  std::vector<client::NodeView> nodes{Silent("jambi"), View("tebo", v1::ROLE_PRIMARY)};
  auto* peer = LogOf(&nodes[1])->mutable_peers(0);
  peer->set_connected(false);
  peer->set_durable_index(0);
  peer->set_contact_ms_ago(-1);
  peer->set_in_sync_ms_ago(-1);
  const Json json = StatusJson(MakeLogView(nodes, "lpse"));
  EXPECT_TRUE(json["nodes"][0]["durable_index"].is_null());
  EXPECT_TRUE(json["nodes"][0]["lag_seconds"].is_null());
  EXPECT_TRUE(json["nodes"][0]["last_contact"].is_null());
}

TEST(LogView, WithoutThePrimaryTheMirrorSpeaks) {
  std::vector<client::NodeView> nodes{View("jambi", v1::ROLE_MIRROR), Silent("tebo")};
  LogOf(&nodes[0])->set_state(v1::LOG_STATE_NO_PRIMARY);
  LogOf(&nodes[0])->set_in_sync_ms_ago(30'000);
  LogOf(&nodes[0])->set_primary_contact_ms_ago(30'000);
  const LogView view = MakeLogView(nodes, "lpse");
  EXPECT_EQ(view.state, v1::LOG_STATE_NO_PRIMARY);
  EXPECT_FALSE(view.primary_reachable);
  EXPECT_EQ(view.nodes[0].lag_seconds, 30.0);
}

TEST(LogView, TheHighestEpochReigns) {
  std::vector<client::NodeView> nodes = Both();
  *LogOf(&nodes[0]) = *LogOf(&nodes[1]);
  LogOf(&nodes[0])->set_epoch(4 * kFirstEpoch);
  const LogView view = MakeLogView(nodes, "lpse");
  EXPECT_EQ(view.primary, "jambi");
  EXPECT_EQ(view.alarms.size(), 1u);
}

TEST(LogView, NodesOfOtherLogsAreNotShown) {
  client::NodeView bungo = View("bungo", v1::ROLE_PRIMARY);
  RaiseAt(&bungo, {Condition::kDiskFull, {"1", "2"}});
  LogOf(&bungo)->set_log("bungo");
  LogOf(&bungo)->set_primary("bungo");
  std::vector<client::NodeView> nodes = Both();
  nodes.push_back(bungo);
  EXPECT_EQ(MakeLogView(nodes, "lpse").nodes.size(), 2u);
  EXPECT_EQ(Judge(nodes).severity, Severity::kOk) << "a full disk elsewhere";
}

TEST(Check, ContentOnlyWhenEverythingIsKnown) {
  const Verdict verdict = Judge(Both());
  EXPECT_EQ(verdict.severity, Severity::kOk) << verdict.line;
  EXPECT_THAT(verdict.line, HasSubstr("KEMBAR OK - "));
  EXPECT_THAT(verdict.line, HasSubstr(" | 'commit_index'=100c"));
}

TEST(Check, AStateOfALaterVersionIsUnknown) {
  std::vector<client::NodeView> nodes = Both();
  LogOf(&nodes[1])->set_state(static_cast<v1::LogState>(77));
  EXPECT_EQ(Judge(nodes).severity, Severity::kUnknown);
}

TEST(Check, AnAlarmOfALaterVersionIsShown) {
  std::vector<client::NodeView> nodes = Both();
  v1::Alarm* alarm = nodes[0].status.add_alarms();
  alarm->set_id("meteor");
  alarm->set_text("a meteor has struck");
  EXPECT_EQ(Judge(nodes).severity, Severity::kUnknown);
  alarm->set_severity(v1::SEVERITY_CRITICAL);
  EXPECT_EQ(Judge(nodes).severity, Severity::kCritical);
  EXPECT_THAT(Judge(nodes).line, HasSubstr("a meteor has struck"));
}

TEST(Check, AnUnknownModeIsNotContent) {
  std::vector<client::NodeView> nodes = Both();
  for (client::NodeView& node : nodes) {
    LogOf(&node)->mutable_control()->mutable_config()->clear_mode();
  }
  EXPECT_EQ(Judge(nodes).severity, Severity::kUnknown);
}

TEST(Check, AnUnreachableMirrorIsCriticalInMaxProtection) {
  std::vector<client::NodeView> nodes{Silent("jambi"), View("tebo", v1::ROLE_PRIMARY)};
  LogOf(&nodes[1])->mutable_peers(0)->set_connected(false);
  const Verdict verdict = Judge(nodes);
  EXPECT_EQ(verdict.severity, Severity::kCritical);
  EXPECT_THAT(verdict.line, HasSubstr("jambi is not responding"));
}

TEST(Check, AMirrorThatOnlyThePrimaryHearsIsNotWell) {
  const Verdict verdict = Judge({Silent("jambi"), View("tebo", v1::ROLE_PRIMARY)});
  EXPECT_EQ(verdict.severity, Severity::kWarning) << verdict.line;
}

TEST(Check, InMaxPerformanceALostMirrorIsAWarning) {
  std::vector<client::NodeView> nodes{Silent("jambi"), View("tebo", v1::ROLE_PRIMARY)};
  LogOf(&nodes[1])->mutable_peers(0)->set_connected(false);
  LogOf(&nodes[1])->mutable_control()->mutable_config()->set_mode(v1::MODE_MAX_PERFORMANCE);
  EXPECT_EQ(Judge(nodes).severity, Severity::kWarning);
}

TEST(Check, LagHasThresholds) {
  for (const auto& [level_ms, severity] :
       {std::pair(59'000, Severity::kOk), std::pair(61'000, Severity::kWarning),
        std::pair(601'000, Severity::kCritical)}) {
    std::vector<client::NodeView> nodes = Both();
    LogOf(&nodes[0])->set_durable_index(50);
    LogOf(&nodes[0])->set_in_sync_ms_ago(level_ms);
    LogOf(&nodes[1])->mutable_peers(0)->set_in_sync_ms_ago(level_ms);
    EXPECT_EQ(Judge(nodes).severity, severity) << level_ms;
  }
}

TEST(Check, UnknownLagIsAWarning) {
  std::vector<client::NodeView> nodes = Both();
  LogOf(&nodes[0])->set_in_sync_ms_ago(-1);
  LogOf(&nodes[1])->mutable_peers(0)->set_in_sync_ms_ago(-1);
  const Verdict verdict = Judge(nodes);
  EXPECT_EQ(verdict.severity, Severity::kWarning);
  EXPECT_THAT(verdict.line, HasSubstr("'lag_seconds_jambi'=U"));
}

TEST(Check, NodesWithTheSameAlarmShareALine) {
  std::vector<client::NodeView> nodes = Both();
  RaiseAt(&nodes[0], {Condition::kLogStopped, {"differs | from\nrecord 7 on"}, "lpse"});
  RaiseAt(&nodes[0], {Condition::kQuarantine, {"9"}, "another log"});
  for (client::NodeView& node : nodes) RaiseAt(&node, {Condition::kCatchingUp, {}, "lpse"});
  const Verdict verdict = Judge(nodes);
  EXPECT_EQ(verdict.severity, Severity::kCritical);
  const std::string line = verdict.line;
  EXPECT_THAT(
      line, HasSubstr("; jambi and tebo: the mirror site is fetching what it missed; data up to "));
  EXPECT_EQ(line.find('\n'), std::string::npos);
  EXPECT_EQ(std::count(line.begin(), line.end(), '|'), 1);
}

TEST(Check, ARemovedNodeDoesNotCount) {
  std::vector<client::NodeView> nodes = Both();
  nodes.push_back(View("bungo", v1::ROLE_MIRROR));
  RaiseAt(&nodes[2], {Condition::kNoPrimary, {}, "lpse"});
  EXPECT_EQ(Judge(nodes).severity, Severity::kOk);
}

v1::SourceStatus* AddSource(client::NodeView* view, const std::string& name, uint64_t index,
                            int64_t age_s) {
  v1::SourceStatus* source = LogOf(view)->add_sources();
  source->set_source(name);
  source->set_last_index(index);
  source->set_silent_ms(age_s * 1'000);
  return source;
}

TEST(Check, LimitsOfSourcesReplaceThatOfTheNodes) {
  std::vector<client::NodeView> nodes = Both();
  AddSource(&nodes[1], "postgres/epns", 90, 700);
  EXPECT_EQ(Judge(nodes).severity, Severity::kOk) << "the nodes judge";
  RaiseAt(&nodes[0], {Condition::kSourceSilent, {"postgres/epns"}, "lpse"});
  EXPECT_EQ(Judge(nodes).severity, Severity::kCritical);
  const AlarmThresholds limits{.warn_source_s = 600, .crit_source_s = 1800};
  const Verdict verdict = Judge(nodes, limits);
  EXPECT_EQ(verdict.severity, Severity::kWarning);
  EXPECT_THAT(verdict.line, HasSubstr("postgres/epns has sent nothing for a while"));
  EXPECT_THAT(verdict.line, HasSubstr("'age_postgres/epns'=700.0s;600.0;1800.0;0"));
}

TEST(LogView, OfACaptureTheNewestSignCounts) {
  std::vector<client::NodeView> nodes = Both();
  AddSource(&nodes[0], "postgres/epns", 90, 5'000);
  AddSource(&nodes[1], "postgres/epns", 98, 700);
  AddSource(&nodes[0], "postgres/epns", 99, 20);
  const Json json = StatusJson(MakeLogView(nodes, "lpse"));
  ASSERT_EQ(json["sources"].size(), 1u);
  EXPECT_EQ(json["sources"][0]["source"], "postgres/epns");
  EXPECT_EQ(json["sources"][0]["age_seconds"], 20.0);
}

TEST(Check, ARetiredCaptureDoesNotCount) {
  std::vector<client::NodeView> nodes = Both();
  AddSource(&nodes[0], "postgres/lama", 9, 1'000'000)->set_retired(true);
  // A node that has not heard of it yet says the same of the same record.
  AddSource(&nodes[1], "postgres/lama", 9, 1'000'000);
  const AlarmThresholds limits{.warn_source_s = 600};
  EXPECT_EQ(Judge(nodes, limits).severity, Severity::kOk);
}

TEST(LogView, KnowsForHowLongThereIsRoom) {
  v1::StatusResponse node;
  v1::LogStatus log;
  node.set_wall_us(kNow);
  log.set_begun_us(kNow - 100 * kDayUs);
  log.set_stored_bytes(1'000);
  EXPECT_EQ(DaysUntilFull(node, log), std::nullopt);
  log.set_quota_bytes(1'500);  // half as much again
  EXPECT_EQ(DaysUntilFull(node, log), 50);
  node.set_disk_full_us(kNow + 7 * kDayUs);
  EXPECT_EQ(DaysUntilFull(node, log), 7);
  log.set_stored_bytes(1'501);
  EXPECT_EQ(DaysUntilFull(node, log), 0);
}

TEST(LogView, ShowsPackagesByState) {
  std::vector<client::NodeView> nodes = Both();
  LogOf(&nodes[0])->mutable_packages()->set_incomplete(2);
  const Json json = StatusJson(MakeLogView(nodes, "lpse"));
  EXPECT_EQ(json["nodes"][0]["packages"]["incomplete"], 2);
  EXPECT_TRUE(json["nodes"][1]["packages"].is_null());
}

}  // namespace
}  // namespace kembar::common

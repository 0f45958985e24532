// SPDX-License-Identifier: Apache-2.0
// sink_alarms_test.cc — what the standby says of itself: metrics and alarms.
#include <gtest/gtest.h>

#include "tools/agent/tasks.h"

namespace kembar::agent {
namespace {

using restore::DatabaseStandbyStatus;

constexpr int64_t kNow = 1'000'000'000;

DatabaseStandbyStatus Level() {
  DatabaseStandbyStatus status;
  status.state = "following";
  status.source = "postgres/x";
  status.applied_index = status.newest_index = 9;
  status.applied_time_us = status.newest_time_us = kNow - 2'000'000;
  status.in_sync_us = kNow - 500'000;
  return status;
}

std::vector<Alarm> SinkAlarms(const DatabaseStandbyStatus& status,
                              const common::DatabaseStandbyConfig& config, int64_t now_us) {
  MetricsPage page;
  return ReportOf(status, config, now_us, &page).alarms;
}

std::string Metrics(const DatabaseStandbyStatus& status) {
  MetricsPage page;
  ReportOf(status, {}, kNow, &page);
  return page.Text();
}

TEST(SinkAlarms, NoneWhenLevel) {
  EXPECT_TRUE(SinkAlarms(Level(), {}, kNow).empty());
  const std::string page = Metrics(Level());
  EXPECT_NE(page.find("kembar_agent_sink_lag_seconds{source=\"postgres/x\"} 0\n"),
            std::string::npos)
      << page;
  EXPECT_NE(page.find("state=\"following\"} 1\n"), std::string::npos);
}

TEST(SinkAlarms, NeverFilledIsInfinite) {
  DatabaseStandbyStatus status;
  EXPECT_NE(Metrics(status).find("lag_seconds{source=\"\"} +Inf\n"), std::string::npos);
  ASSERT_EQ(SinkAlarms(status, {}, kNow).size(), 1u);
  EXPECT_EQ(SeverityOf(SinkAlarms(status, {}, kNow)[0]), Severity::kWarning) << "it has just begun";
  status.state = "failing";
  status.found_empty = true;
  EXPECT_EQ(SinkAlarms(status, {}, kNow)[0].condition, Condition::kStandbyEmpty);
  EXPECT_EQ(SeverityOf(SinkAlarms(status, {}, kNow)[0]), Severity::kCritical);
}

TEST(SinkAlarms, ACopyThatWasNotSeenFallsBehindButIsNotCalledEmpty) {
  DatabaseStandbyStatus status;
  status.state = "failing";
  ASSERT_EQ(SinkAlarms(status, {}, kNow).size(), 1u);
  EXPECT_EQ(SinkAlarms(status, {}, kNow)[0].condition, Condition::kStandbyFails);
  status.tried_s = 400;
  EXPECT_EQ(SinkAlarms(status, {}, kNow)[0].condition, Condition::kStandbyFarBehind);
}

TEST(SinkAlarms, ACopyThatWaitsForAnotherRoleSaysJustThat) {
  DatabaseStandbyStatus status;
  status.state = "failing";
  status.role_refused = true;
  status.tried_s = 400;
  ASSERT_EQ(SinkAlarms(status, {}, kNow).size(), 1u);
  EXPECT_EQ(SinkAlarms(status, {}, kNow)[0].condition, Condition::kStandbyFails);
}

TEST(SinkAlarms, BehindAndFailing) {
  DatabaseStandbyStatus status = Level();
  EXPECT_EQ(SeverityOf(SinkAlarms(status, {.quiet_warn_s = 0}, kNow + 70'000'000).at(0)),
            Severity::kWarning);
  EXPECT_EQ(SeverityOf(SinkAlarms(status, {.quiet_warn_s = 0}, kNow + 400'000'000).at(0)),
            Severity::kCritical);
  status.state = "failing";
  status.error = "no node answers";
  EXPECT_EQ(SeverityOf(SinkAlarms(status, {}, kNow).at(0)), Severity::kWarning);
  EXPECT_EQ(SinkAlarms(status, {}, kNow).at(0).condition, Condition::kStandbyFails);
  status.state = "stopped";
  EXPECT_EQ(SeverityOf(SinkAlarms(status, {}, kNow).at(0)), Severity::kCritical);
}

TEST(SinkAlarms, ALevelLogThatStandsStillIsTold) {
  DatabaseStandbyStatus status = Level();
  status.in_sync_us = kNow + 400'000'000;
  const auto alarms = SinkAlarms(status, {}, kNow + 400'000'000);
  ASSERT_EQ(alarms.size(), 1u);
  EXPECT_EQ(SeverityOf(alarms[0]), Severity::kWarning);
  EXPECT_EQ(AlarmText(alarms[0]), "the log's newest transaction is 402 s old");
}

}  // namespace
}  // namespace kembar::agent

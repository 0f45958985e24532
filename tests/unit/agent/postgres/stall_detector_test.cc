// SPDX-License-Identifier: Apache-2.0
// stall_detector_test.cc — when SPSE counts as blocked, whose fault that is, and what ends the
// alarm.
#include "tools/agent/postgres/server/stall_detector.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace kembar::agent {
namespace {

class StandstillTest : public ::testing::Test {
 protected:
  std::string Alarms(int64_t second, int64_t moved = 0) {
    std::string ids;
    for (const Alarm& alarm : detector_.Alarms(second * 1'000, moved * 1'000))
      ids += InfoOf(alarm.condition).id;
    return ids;
  }
  std::string Probe(int64_t second) {
    detector_.NoteAsking(second * 1'000);
    detector_.Take(sample_, second * 1'000);
    return Alarms(second);
  }

  WaitSample sample_{.standby_names = "epns", .confirmed = 5, .written = 9};
  StallDetector detector_{"epns"};
};

TEST_F(StandstillTest, OneWaitMustLastTenSeconds) {
  for (int second = 0; second <= 20; second += 2) {
    sample_.waits = {{std::to_string(second)}};
    EXPECT_EQ(Probe(second), "");
  }
  EXPECT_EQ(Probe(29), "");
  sample_.lock = "jadwal_pkey, which session 7 holds";
  ASSERT_EQ(Probe(30), "commits-wait");
  EXPECT_THAT(AlarmText(detector_.Alarms(30'000, 0).front()), ::testing::HasSubstr("session 7"));
  sample_.waits = {{"another"}};
  EXPECT_EQ(Probe(32), "");
}

TEST_F(StandstillTest, AStalledStreamCountsOnlyWhereCommitsAreHidden) {
  Probe(0);
  EXPECT_EQ(Probe(20), "");
  sample_.sees_all = false;
  EXPECT_EQ(Probe(22), "");
  EXPECT_EQ(Probe(32), "commits-wait");
  ++sample_.confirmed;
  EXPECT_EQ(Probe(34), "");
  sample_.standby_names = "replika, epns";
  EXPECT_EQ(Probe(60), "");
}

TEST_F(StandstillTest, ACommitThatTheAgentHasConfirmedWaitsForAnother) {
  sample_.standby_names = "2 (replika, epns)";
  sample_.waits = {{"1"}};
  Probe(0);
  EXPECT_EQ(Probe(10), "commits-wait");
  sample_.confirmed = sample_.written++;
  EXPECT_EQ(Probe(12), "commits-wait-for-other");
}

TEST_F(StandstillTest, OnlyAReaderIsEndedAndKembarMayWaitForItself) {
  sample_.waits = {{.id = "1", .holder = "7", .holder_reads = true, .of_kembar = true},
                   {"2", "8", "kembar"}};
  Probe(0);
  EXPECT_THAT(detector_.ReadersInTheWay(1'000), ::testing::IsEmpty());
  EXPECT_EQ(Probe(10), "statements-wait");
  EXPECT_THAT(detector_.ReadersInTheWay(1'000), ::testing::ElementsAre("7"));
  sample_.waits.pop_back();
  EXPECT_EQ(Probe(12), "");
}

TEST_F(StandstillTest, WithoutALookTheLastKnownSettingAndTheStreamDecide) {
  detector_.NoteAsking(0);
  EXPECT_EQ(Alarms(20), "");
  detector_.Recall("epns");
  EXPECT_EQ(Alarms(20, /*moved=*/11), "");
  EXPECT_EQ(Alarms(21, /*moved=*/11), "commits-wait");
  EXPECT_EQ(Alarms(30, /*moved=*/30), "commits-wait");
  sample_.waits = {{"of unknown age"}};
  EXPECT_EQ(Probe(32), "commits-wait");
  EXPECT_EQ(detector_.sure_ms(), std::nullopt);
  sample_.waits = {{"new"}};
  EXPECT_EQ(Probe(34), "");
  EXPECT_EQ(detector_.sure_ms(), 34'000);
}

TEST_F(StandstillTest, NeitherAFrozenWatchNorAStoppedServerIsBlind) {
  Probe(0);
  EXPECT_EQ(Alarms(60), "");
  detector_.NoteAsking(60'000);
  detector_.NoteDown(60'000);
  EXPECT_EQ(Alarms(80), "");
  detector_.Recall("");  // the server's own word is newer
  detector_.NoteAsking(80'000);
  EXPECT_EQ(Alarms(90), "commits-wait");
}

}  // namespace
}  // namespace kembar::agent

// SPDX-License-Identifier: Apache-2.0
// standstill_test.cc — when SPSE counts as blocked, whose fault that is, and what ends the alarm.
#include "tools/agent/postgres/standstill.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace kembar::agent {
namespace {

class StandstillTest : public ::testing::Test {
 protected:
  std::string Alarms(int64_t second, int64_t moved = 0) {
    std::string ids;
    for (const Alarm& alarm : standstill_.Alarms(second * 1'000, moved * 1'000))
      ids += InfoOf(alarm.condition).id;
    return ids;
  }
  std::string Look(int64_t second) {
    standstill_.NoteAsking(second * 1'000);
    standstill_.Take(look_, second * 1'000);
    return Alarms(second);
  }

  WaitSample look_{.standby_names = "epns", .confirmed = 5, .written = 9};
  Standstill standstill_{"epns"};
};

TEST_F(StandstillTest, OneWaitMustLastTenSeconds) {
  for (int second = 0; second <= 20; second += 2) {
    look_.waits = {{std::to_string(second)}};
    EXPECT_EQ(Look(second), "");
  }
  EXPECT_EQ(Look(29), "");
  look_.lock = "jadwal_pkey, which session 7 holds";
  ASSERT_EQ(Look(30), "commits-wait");
  EXPECT_THAT(AlarmText(standstill_.Alarms(30'000, 0).front()), ::testing::HasSubstr("session 7"));
  look_.waits = {{"another"}};
  EXPECT_EQ(Look(32), "");
}

TEST_F(StandstillTest, AStalledStreamCountsOnlyWhereCommitsAreHidden) {
  Look(0);
  EXPECT_EQ(Look(20), "");
  look_.sees_all = false;
  EXPECT_EQ(Look(22), "");
  EXPECT_EQ(Look(32), "commits-wait");
  ++look_.confirmed;
  EXPECT_EQ(Look(34), "");
  look_.standby_names = "replika, epns";
  EXPECT_EQ(Look(60), "");
}

TEST_F(StandstillTest, ACommitThatTheAgentHasConfirmedWaitsForAnother) {
  look_.standby_names = "2 (replika, epns)";
  look_.waits = {{"1"}};
  Look(0);
  EXPECT_EQ(Look(10), "commits-wait");
  look_.confirmed = look_.written++;
  EXPECT_EQ(Look(12), "commits-wait-for-other");
}

TEST_F(StandstillTest, OnlyAReaderIsEndedAndKembarMayWaitForItself) {
  look_.waits = {{.id = "1", .holder = "7", .holder_reads = true, .of_kembar = true},
                 {"2", "8", "kembar"}};
  Look(0);
  EXPECT_THAT(standstill_.ReadersInTheWay(1'000), ::testing::IsEmpty());
  EXPECT_EQ(Look(10), "statements-wait");
  EXPECT_THAT(standstill_.ReadersInTheWay(1'000), ::testing::ElementsAre("7"));
  look_.waits.pop_back();
  EXPECT_EQ(Look(12), "");
}

TEST_F(StandstillTest, WithoutALookTheLastKnownSettingAndTheStreamDecide) {
  standstill_.NoteAsking(0);
  EXPECT_EQ(Alarms(20), "");
  standstill_.Recall("epns");
  EXPECT_EQ(Alarms(20, /*moved=*/11), "");
  EXPECT_EQ(Alarms(21, /*moved=*/11), "commits-wait");
  EXPECT_EQ(Alarms(30, /*moved=*/30), "commits-wait");
  look_.waits = {{"of unknown age"}};
  EXPECT_EQ(Look(32), "commits-wait");
  EXPECT_EQ(standstill_.sure_ms(), std::nullopt);
  look_.waits = {{"new"}};
  EXPECT_EQ(Look(34), "");
  EXPECT_EQ(standstill_.sure_ms(), 34'000);
}

TEST_F(StandstillTest, NeitherAFrozenWatchNorAStoppedServerIsBlind) {
  Look(0);
  EXPECT_EQ(Alarms(60), "");
  standstill_.NoteAsking(60'000);
  standstill_.NoteDown(60'000);
  EXPECT_EQ(Alarms(80), "");
  standstill_.Recall("");  // the server's own word is newer
  standstill_.NoteAsking(80'000);
  EXPECT_EQ(Alarms(90), "commits-wait");
}

}  // namespace
}  // namespace kembar::agent

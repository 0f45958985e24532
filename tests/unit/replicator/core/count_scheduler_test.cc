// SPDX-License-Identifier: Apache-2.0
// count_scheduler_test.cc — the order and the times at which logs are counted.
#include "replicator/core/count_scheduler.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace kembar {
namespace {

class CountSchedulerTest : public ::testing::Test {
 protected:
  static constexpr int64_t kMs = 1'000, kS = 1'000'000;
  static constexpr uint64_t kLarge = 1'000'000;

  // The log whose job begins now; empty: there is none.
  std::string Begin() { return scheduler_.Next(now_us_).value_or(CountScheduler::Job()).log; }
  void End(const std::string& log, int64_t cpu_us) {
    now_us_ += cpu_us;
    scheduler_.Finish(log, now_us_, cpu_us);
  }
  // Adds a log and makes its first count.
  void Add(const std::string& log, int64_t cpu_us = 0) {
    scheduler_.SetBacklog(log, 0);
    ASSERT_EQ(Begin(), log);
    End(log, cpu_us);
  }
  std::string WaitAndBegin() {
    now_us_ = std::max(now_us_, scheduler_.NextUs());
    return Begin();
  }

  int64_t now_us_ = 0;
  CountScheduler scheduler_{{}, now_us_};
};

TEST_F(CountSchedulerTest, FirstCountsNeedNoPauseAndTheSmallestComesFirst) {
  EXPECT_EQ(scheduler_.NextUs(), INT64_MAX);
  scheduler_.SetBacklog("a", 30);
  scheduler_.SetBacklog("b", 10);
  scheduler_.SetBacklog("c", 20);
  EXPECT_EQ(Begin(), "b");
  EXPECT_EQ(Begin(), "c");
  EXPECT_EQ(Begin(), "");  // both threads are busy
  End("b", kS);
  EXPECT_EQ(Begin(), "a");
}

TEST_F(CountSchedulerTest, IdleLogsAreCheckedTogetherOnceInEachInterval) {
  Add("a");
  now_us_ = 300 * kMs;
  Add("b");
  for (int64_t second = 1; second <= 3; ++second) {
    for (const char* log : {"a", "b"}) {
      EXPECT_EQ(WaitAndBegin(), log);
      EXPECT_EQ(scheduler_.IntervalStartUs(now_us_), second * kS);
      now_us_ += kMs;
      scheduler_.Finish(log, now_us_, std::nullopt);
    }
  }
}

TEST_F(CountSchedulerTest, ThePauseGrowsWithTheCountButSlowlyAfterHalfAMinute) {
  Add("a", 100 * kMs);
  EXPECT_EQ(scheduler_.NextUs(), 6 * kS);
  EXPECT_EQ(scheduler_.Pausing(now_us_), std::vector<std::string>{"a"});
  EXPECT_TRUE(scheduler_.Pausing(5 * kS).empty());
  EXPECT_EQ(WaitAndBegin(), "a");
  End("a", 10 * kS);
  EXPECT_EQ(scheduler_.NextUs() - now_us_, 71 * kS);
}

TEST_F(CountSchedulerTest, RoutineCountsRunOneAfterTheOtherWithAPause) {
  Add("a");
  Add("b");
  EXPECT_EQ(WaitAndBegin(), "a");
  EXPECT_EQ(Begin(), "");
  End("a", 10 * kMs);
  EXPECT_EQ(scheduler_.NextUs() - now_us_, 500 * kMs);
}

TEST_F(CountSchedulerTest, ManyLogsTogetherCauseTheLoadOfOne) {
  constexpr int64_t kCountUs = 20 * kMs, kHourUs = 3'600 * kS;
  for (int log = 0; log < 20; ++log) Add(std::to_string(log), kCountUs);
  std::map<std::string, int64_t> used_us;
  while (now_us_ < kHourUs) {
    const std::string log = WaitAndBegin();
    End(log, kCountUs);
    used_us[log] += kCountUs;
  }
  EXPECT_EQ(used_us.size(), 20U);
  for (const auto& [log, cpu_us] : used_us) {
    EXPECT_LE(cpu_us, kHourUs / 50 / 20) << log;
    EXPECT_GE(cpu_us, kHourUs / 60 / 20) << log;
  }
}

TEST_F(CountSchedulerTest, NeitherTheCountNorThePauseOfALargeLogBlocksASmallOne) {
  Add("large");
  Add("small");
  EXPECT_EQ(WaitAndBegin(), "large");
  const int64_t due_us = now_us_;
  EXPECT_EQ(WaitAndBegin(), "small");
  EXPECT_EQ(now_us_, due_us + CountScheduler::kDelayMaxUs);
  End("small", kMs);
  End("large", 20 * kS);
  const int64_t ended_us = now_us_;
  EXPECT_EQ(WaitAndBegin(), "small");
  EXPECT_EQ(now_us_, ended_us);
}

TEST_F(CountSchedulerTest, TheLastThreadIsReservedForMuchSmallerCounts) {
  scheduler_.SetBacklog("large", kLarge);
  scheduler_.SetBacklog("larger", 2 * kLarge);
  EXPECT_EQ(Begin(), "large");
  EXPECT_EQ(scheduler_.NextUs(), INT64_MAX);
  scheduler_.SetBacklog("medium", kLarge / 10);
  EXPECT_EQ(Begin(), "medium");
  End("medium", kS);
  EXPECT_EQ(Begin(), "");
  End("large", kS);
  EXPECT_EQ(Begin(), "larger");
}

TEST_F(CountSchedulerTest, RequestsEndWithTheirBudgetButUrgentCountsDoNot) {
  Add("a");
  int granted = 0;
  for (; granted < 100 && scheduler_.Request("a", now_us_); ++granted) {
    EXPECT_EQ(Begin(), "a");
    End("a", 120 * kMs);
  }
  EXPECT_EQ(granted, 6);
  EXPECT_EQ(Begin(), "");
  scheduler_.Expedite("a");
  EXPECT_EQ(Begin(), "a");
  End("a", kS);
  now_us_ += 5 * kS;
  EXPECT_TRUE(scheduler_.Request("a", now_us_));
}

TEST_F(CountSchedulerTest, ACheapRequestIsFreeAndALongOneIsRefused) {
  Add("a");
  for (int request = 0; request < 1'000; ++request) {
    ASSERT_TRUE(scheduler_.Request("a", now_us_));
    ASSERT_EQ(Begin(), "a");
    End("a", 10 * kMs);
  }
  scheduler_.SetBacklog("a", kLarge);
  EXPECT_FALSE(scheduler_.Request("a", now_us_));
}

TEST_F(CountSchedulerTest, ARequestedCountIsNotRepeatedByARoutineOne) {
  Add("a");
  ASSERT_TRUE(scheduler_.Request("a", now_us_));
  EXPECT_EQ(Begin(), "a");
  End("a", 400 * kMs);
  EXPECT_GE(scheduler_.NextUs() - now_us_, 20 * kS);
}

TEST_F(CountSchedulerTest, ALogThatIsExpeditedDuringItsJobGetsAnotherOne) {
  scheduler_.SetBacklog("a", 0);
  EXPECT_EQ(Begin(), "a");
  EXPECT_FALSE(scheduler_.IsExpedited("a"));
  scheduler_.Expedite("a");
  EXPECT_EQ(Begin(), "");
  End("a", kS);
  EXPECT_TRUE(scheduler_.IsExpedited("a"));
  EXPECT_EQ(Begin(), "a");
}

TEST_F(CountSchedulerTest, ASyncOfFilesPostponesALongCountUntilItStallsOrForAMinute) {
  Add("a");
  scheduler_.Postpone("a", now_us_, CountScheduler::Sync::kOfFiles);
  EXPECT_EQ(scheduler_.NextUs(), kS);  // a short one is not postponed
  scheduler_.SetBacklog("a", kLarge);
  scheduler_.Postpone("a", now_us_, CountScheduler::Sync::kOfFiles);
  EXPECT_EQ(scheduler_.NextUs(), 10 * kS);
  for (; now_us_ < 100 * kS && Begin().empty(); now_us_ += kS)
    scheduler_.Postpone("a", now_us_, CountScheduler::Sync::kOfFiles);
  EXPECT_EQ(now_us_, 60 * kS);
  End("a", kMs);
  scheduler_.Postpone("a", now_us_, CountScheduler::Sync::kOfFiles);
  scheduler_.Expedite("a");
  EXPECT_EQ(Begin(), "a");
}

TEST_F(CountSchedulerTest, ASyncOfRowsPostponesALongCountUntilItStalls) {
  Add("a");
  scheduler_.SetBacklog("a", kLarge);
  for (; now_us_ < 3'600 * kS; now_us_ += kS) {
    scheduler_.Postpone("a", now_us_, CountScheduler::Sync::kOfRows);
    ASSERT_EQ(Begin(), "");
  }
  EXPECT_EQ(scheduler_.NextUs(), now_us_ + 9 * kS);
}

TEST_F(CountSchedulerTest, ARemovedLogFreesItsThread) {
  scheduler_.SetBacklog("a", kLarge);
  scheduler_.SetBacklog("b", kLarge);
  scheduler_.SetBacklog("c", 2 * kLarge);
  EXPECT_EQ(Begin(), "a");
  scheduler_.Remove("a");
  scheduler_.Remove("b");
  scheduler_.Remove("unknown");
  EXPECT_EQ(Begin(), "c");
  EXPECT_EQ(scheduler_.NextUs(), INT64_MAX);
}

}  // namespace
}  // namespace kembar

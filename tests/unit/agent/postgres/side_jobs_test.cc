// SPDX-License-Identifier: Apache-2.0
// side_jobs_test.cc — the order of a session's side jobs, and what follows from a failure.
#include "tools/agent/postgres/jobs/side_jobs.h"

#include <gtest/gtest.h>

#include <vector>

#include "tests/unit/assert_ok.h"

namespace kembar::agent {
namespace {

class SideJobsTest : public ::testing::Test {
 protected:
  using enum SideJob;
  using Jobs = std::vector<SideJob>;

  // Runs those that are due, with success.
  Jobs Round(const SessionState& situation) {
    Jobs ran;
    for (size_t place = 0; place < kSideJobCount; ++place) {
      const auto job = static_cast<SideJob>(place);
      if (!jobs_.IsDue(job, situation)) continue;
      jobs_.NoteEnded(job, {}, situation.now_ms, situation.now_ms);
      ran.push_back(job);
    }
    return ran;
  }
  void Fail(SideJob job, int64_t began_ms, int64_t ended_ms) {
    jobs_.NoteEnded(job, {Code::kUnavailable, Msg::Plain("locked")}, began_ms, ended_ms);
  }

  SideJobs jobs_{common::PostgresConfig(), 0};
};

TEST_F(SideJobsTest, TheyRunInTheirOrderAndAWishKeepsThePeriod) {
  EXPECT_EQ(Round({0}), (Jobs{kPoll, kCanary, kIncidents, kSequences, kPublish, kLargeObjects}));
  jobs_.Want(kSchema);
  jobs_.Want(kSnapshot);
  EXPECT_EQ(Round({1'000}), (Jobs{kSnapshot, kSchema}));
  EXPECT_EQ(Round({1'999}), Jobs());
  EXPECT_EQ(Round({60'000}), (Jobs{kPoll, kCanary, kIncidents, kSequences, kPublish, kOffice,
                                   kSchema, kLargeObjects}));
  EXPECT_FALSE(jobs_.IsDue(kDump, {3'599'999}));
  EXPECT_TRUE(jobs_.IsDue(kDump, {3'600'000}));
}

TEST_F(SideJobsTest, ThePeriodOfLargeObjectsBeginsShort) {
  int64_t now_ms = 0;
  for (const int64_t period_s : {5, 10, 20, 40, 80, 160, 320, 640, 1'280, 2'560, 3'600, 3'600}) {
    Round({now_ms});
    now_ms += period_s * 1'000;
    EXPECT_FALSE(jobs_.IsDue(kLargeObjects, {now_ms - 1}));
    EXPECT_TRUE(jobs_.IsDue(kLargeObjects, {now_ms}));
  }
}

TEST_F(SideJobsTest, ASlowReadingIsNotRepeatedSoon) {
  jobs_.NoteEnded(kLargeObjects, {}, 0, 10'000);
  EXPECT_FALSE(jobs_.IsDue(kLargeObjects, {209'999}));
  EXPECT_TRUE(jobs_.IsDue(kLargeObjects, {210'000}));
}

TEST_F(SideJobsTest, TheSituationHoldsSomeBack) {
  EXPECT_EQ(Round({.stream_held = true, .snapshot_runs = true, .watch_is_blind = true}),
            Jobs{kSnapshot});
  EXPECT_EQ(Round({.may_be_old_copy = true}), (Jobs{kPoll, kCanary}));
  EXPECT_EQ(Round({.log_has_capacity = false}), Jobs());
  Round({0});
  jobs_.Want(kDump);
  EXPECT_EQ(Round({.dump_runs = true}), Jobs());
  jobs_.Want(kSnapshot);
  EXPECT_EQ(Round({.watch_is_blind = true}), Jobs());
  jobs_.Postpone(kSnapshot, 500);
  EXPECT_EQ(Round({499}), Jobs{kDump});
  EXPECT_EQ(Round({500}), Jobs{kSnapshot});
}

TEST_F(SideJobsTest, AFailedJobIsRepeatedAfterGrowingPauses) {
  int64_t now_ms = 0;
  for (const int64_t pause_s : {1, 2, 4, 8, 16, 30, 30}) {
    Fail(kSnapshot, now_ms, now_ms);
    EXPECT_EQ(jobs_.Trouble(now_ms).ok(), now_ms < 5'000);
    now_ms += pause_s * 1'000;
    EXPECT_FALSE(jobs_.IsDue(kSnapshot, {now_ms - 1}));
    EXPECT_TRUE(jobs_.IsDue(kSnapshot, {now_ms}));
  }
  Round({now_ms});
  EXPECT_OK(jobs_.Trouble(now_ms));
}

TEST_F(SideJobsTest, AfterASlowFailureTheStreamAndThenTheOthersHaveTheirTurn) {
  Fail(kPoll, 0, 1'500);
  EXPECT_EQ(Round({2'999}), Jobs());
  EXPECT_EQ(Round({3'000}).front(), kCanary);
  EXPECT_EQ(Round({4'000}), Jobs{kPoll});
}

TEST_F(SideJobsTest, OnlyTheSchemaHoldsTheMoment) {
  for (const SideJob job : {kSnapshot, kSequences, kOffice, kIncidents}) Fail(job, 0, 0);
  EXPECT_FALSE(jobs_.HoldsRecoveryPoint());
  Fail(kSchema, 0, 0);
  EXPECT_TRUE(jobs_.HoldsRecoveryPoint());
  Round({1'000});
  EXPECT_FALSE(jobs_.HoldsRecoveryPoint());
}

TEST_F(SideJobsTest, ATakeoverWaitsForEachReadingThatIsOn) {
  jobs_ = SideJobs({.large_objects_every_s = 0}, 0);
  Round({0});
  jobs_.WantAllReadings();
  Fail(kSequences, 0, 0);
  EXPECT_EQ(Round({0}), (Jobs{kOffice, kSchema, kDump}));
  EXPECT_TRUE(jobs_.OwesReading());
  Round({1'000});
  EXPECT_FALSE(jobs_.OwesReading());
}

TEST_F(SideJobsTest, TheStreamEndsOnlyIfTheLogIsLeftUnfinished) {
  EXPECT_TRUE(SparesStream({.log_has_capacity = false, .watch_is_blind = true}));
  EXPECT_FALSE(SparesStream({.stream_failed = true}));
  EXPECT_FALSE(SparesStream({.in_transaction = true}));
  EXPECT_FALSE(SparesStream({.complete = false}));
}

}  // namespace
}  // namespace kembar::agent

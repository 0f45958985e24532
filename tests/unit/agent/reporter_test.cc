// SPDX-License-Identifier: Apache-2.0
// reporter_test.cc — which records say how a capture is: progress now and then, and what lasts of
// its alarms.
#include "tools/agent/base/reporter.h"

#include <gtest/gtest.h>

#include "replicator/base/cause.h"
#include "replicator/health/conditions/conditions.h"

namespace kembar::agent {
namespace {

constexpr int64_t kSecond = 1'000'000;
constexpr int64_t kBegin = 1'700'000'000 * kSecond;

class ReportDiaryTest : public ::testing::Test {
 protected:
  // The items that are written at this second; "-" before one that is deleted.
  std::string Poll(int64_t second, int64_t progressed, std::vector<Alarm> alarms = {}) {
    const ComponentReport report{.alarms = std::move(alarms),
                                 .source = "postgres/epns",
                                 .progress_us = kBegin + progressed * kSecond,
                                 .every_s = 10};
    return Written(scheduler_.Poll(report, At(second)));
  }
  // The same for a capture whose recovery point is at this second, and whose progress is stalled.
  std::string PollAtRecoveryPoint(PollTime now, int64_t captured, uint64_t work = 0) {
    const ComponentReport report{.state = "streaming",
                                 .source = "postgres/epns",
                                 .captured_us = kBegin + captured * kSecond,
                                 .work = work};
    return Written(scheduler_.Poll(report, now));
  }
  static PollTime At(int64_t second) { return {kBegin + second * kSecond, second * 1'000}; }
  std::string Written(const std::vector<v1::Draft>& drafts) {
    std::string text;
    for (const v1::Draft& draft : drafts) {
      text += draft.kind() == v1::RECORD_KIND_DELETE ? "-" : "+";
      text += draft.item().substr(0, draft.item().find('/'));
      payload_ = draft.payload();
    }
    return text;
  }

  ReportScheduler scheduler_;
  std::string payload_;
};

TEST_F(ReportDiaryTest, WritesProgressNowAndThen) {
  EXPECT_EQ(Poll(0, 0), "+progress");
  EXPECT_EQ(Poll(1, 1), "");
  EXPECT_EQ(Poll(10, 10), "+progress");
  EXPECT_EQ(Poll(60, 10), "") << "it is stuck";
  EXPECT_EQ(Poll(61, -3'600), "+progress") << "the clock was set back";
}

TEST_F(ReportDiaryTest, ABacklogIsReportedWhileItMovesAndOnceWhenItStalls) {
  const auto poll = [this](int64_t second, UploadBacklog backlog) {
    const ComponentReport report{
        .state = "watching", .source = "documents/f", .captured_us = kBegin, .backlog = backlog};
    return Written(scheduler_.Poll(report, At(second)));
  };
  const UploadBacklog moving{900, 60, true, Cause::kLinkLimit}, stalled{.bytes = 800};
  EXPECT_EQ(poll(0, {}), "+progress");
  EXPECT_EQ(poll(10, moving), "+progress");
  EXPECT_EQ(DecodeCaptureReport(payload_)->backlog, moving);
  EXPECT_EQ(poll(29, moving), "");
  EXPECT_EQ(poll(40, moving), "+progress");
  scheduler_ = {};
  scheduler_.Load("", payload_, At(41));
  const ComponentReport restarted{
      .state = "starting", .source = "documents/f", .backlog_unknown = true};
  EXPECT_EQ(Written(scheduler_.Poll(restarted, At(42))), "");
  EXPECT_EQ(poll(50, stalled), "+progress");
  EXPECT_EQ(DecodeCaptureReport(payload_)->backlog, stalled);
  EXPECT_EQ(poll(900, {.bytes = 5'000}), "") << "more files that wait are no progress";
  const ComponentReport again{.state = "watching", .source = "documents/f", .backlog = moving};
  EXPECT_EQ(Written(scheduler_.Poll(again, At(901))), "+progress");
  EXPECT_EQ(Written(scheduler_.Poll(again, At(906))), "+trouble");
  EXPECT_EQ(DecodeTrouble(payload_, "").at(0).values.at(0), "906") << "also for a new process";
}

TEST_F(ReportDiaryTest, AStandstillIsToldAtOnceAndOnlyALookEndsIt) {
  EXPECT_EQ(Poll(0, 0, {{Condition::kCommitsWait, {"why"}}}), "+progress+trouble");
  scheduler_ = {};
  scheduler_.Load(payload_, "", At(1));
  EXPECT_EQ(Poll(1, 0), "+progress");
  EXPECT_EQ(Written(scheduler_.Poll(
                {.source = "postgres/epns", .progress_us = kBegin, .sure_ms = 2'000}, At(2))),
            "-trouble");
}

TEST_F(ReportDiaryTest, WritesAMomentSoonerIfItCoversNewData) {
  EXPECT_EQ(PollAtRecoveryPoint(At(2), 0), "+progress");
  EXPECT_EQ(DecodeCaptureReport(payload_)->until_us, kBegin);
  EXPECT_EQ(DecodeCaptureReport(payload_)->behind_ms, 2'000);
  EXPECT_EQ(PollAtRecoveryPoint(At(20), 18), "");
  EXPECT_EQ(PollAtRecoveryPoint(At(32), 30), "+progress");
  EXPECT_EQ(PollAtRecoveryPoint(At(34), 32, 1), "");
  EXPECT_EQ(PollAtRecoveryPoint(At(37), 35, 1), "+progress");
  EXPECT_EQ(PollAtRecoveryPoint(At(300), 35, 1), "") << "it is stuck";
}

TEST_F(ReportDiaryTest, MeasuresTheAgeOfAMomentWithoutTheWallClock) {
  PollAtRecoveryPoint(At(0), 0);
  EXPECT_EQ(PollAtRecoveryPoint(At(10), 9), "");
  EXPECT_EQ(PollAtRecoveryPoint({kBegin - 3'600 * kSecond, 100'000}, 9), "+progress");
  EXPECT_EQ(DecodeCaptureReport(payload_)->behind_ms, 91'000);
}

TEST_F(ReportDiaryTest, KeepsTheMomentOfAnEarlierProcess) {
  scheduler_.Load("", EncodeCaptureReport({.until_us = kBegin}), At(500));
  EXPECT_EQ(Poll(501, 501), "+progress");
  EXPECT_EQ(DecodeCaptureReport(payload_)->until_us, kBegin);
  EXPECT_EQ(DecodeCaptureReport(payload_)->behind_ms, 501'000);
}

TEST_F(ReportDiaryTest, WritesAStandbyRegularlyAndWhenItsAlarmsChange) {
  ComponentReport report{
      .state = "filling", .alarms = {{Condition::kStandbyFilling}}, .every_s = 30};
  const auto poll = [&](int64_t second) {
    return Written(scheduler_.PollStandby("standby/a/database", report, At(second)));
  };
  EXPECT_EQ(poll(0), "+standby");
  EXPECT_EQ(DecodeStandbyHeartbeat(payload_, "a").alarms.size(), 1U);
  EXPECT_EQ(poll(9), "");
  report = {.state = "following", .every_s = 30};
  EXPECT_EQ(poll(10), "+standby");
  EXPECT_TRUE(DecodeStandbyHeartbeat(payload_, "a").alarms.empty());
  EXPECT_EQ(poll(39), "");
  EXPECT_EQ(poll(40), "+standby");
}

TEST_F(ReportDiaryTest, ATroubleThatGetsWorseLeavesNoHole) {
  Poll(0, 0, {{Condition::kCaptureFails, {"it is stopped"}}});
  EXPECT_EQ(Poll(6, 0, {{Condition::kCaptureFails, {"it is stopped"}}}), "+trouble");
  EXPECT_EQ(Poll(7, 0, {{Condition::kCaptureBlocked, {"it is empty"}}}), "+trouble");
  EXPECT_EQ(DecodeTrouble(payload_, "").at(0).condition, Condition::kCaptureBlocked);
}

TEST_F(ReportDiaryTest, WritesAnAlarmThatLasts) {
  Poll(0, 0);
  const auto fails = [](const char* why) { return Alarm{Condition::kCaptureFails, {why}}; };
  EXPECT_EQ(Poll(1, 0, {fails("timeout")}), "");
  EXPECT_EQ(Poll(2, 0), "") << "it passed";
  EXPECT_EQ(Poll(3, 0, {fails("timeout")}), "");
  EXPECT_EQ(Poll(8, 0, {fails("timeout")}), "+trouble");
  EXPECT_EQ(Poll(9, 0, {fails("no route")}), "") << "another text can wait";
  EXPECT_EQ(Poll(38, 0, {fails("no route")}), "+trouble");
  const std::vector<Alarm> written = DecodeTrouble(payload_, "postgres/epns");
  ASSERT_EQ(written.size(), 1U);
  EXPECT_EQ(written[0].values, std::vector<std::string>{"no route"});
  EXPECT_EQ(written[0].since_us, kBegin + 3 * kSecond);
  EXPECT_EQ(Poll(39, 0), "-trouble");
}

TEST_F(ReportDiaryTest, AnAlarmDoesNotWaitBehindAnother) {
  const Alarm gap{Condition::kHistoryGap}, fails{Condition::kCaptureFails, {"timeout"}};
  Poll(0, 0, {gap});
  EXPECT_EQ(Poll(5, 0, {gap, fails}), "+trouble");
  EXPECT_EQ(Poll(10, 0, {gap, fails}), "+trouble");
  EXPECT_EQ(Poll(11, 0, {gap}), "+trouble");
}

TEST_F(ReportDiaryTest, GoesOnWithWhatTheLogHolds) {
  const Alarm old{Condition::kCaptureFails, {"timeout"}, {}, {}, kBegin - 500 * kSecond};
  scheduler_.Load(EncodeTrouble({old}), "", At(0));
  EXPECT_EQ(Poll(0, 0, {{Condition::kCaptureFails, {"timeout"}}}), "+progress")
      << "it stands there";
  EXPECT_EQ(Poll(1, 0), "-trouble");
}

// An agent with both captures and the default periods. It looks once a second.
class BothDiariesTest : public ::testing::Test {
 protected:
  // Returns how many records it has written.
  size_t Run(int64_t seconds) {
    size_t records = 0;
    for (const int64_t end = second_ + seconds; second_ < end; ++second_) {
      const int64_t now_us = kBegin + second_ * kSecond;
      if (!files_stuck_) files_.captured_us = now_us - kSecond;
      if (!rows_stuck_) rows_.captured_us = rows_.progress_us = now_us - 3 * kSecond;
      for (const v1::Draft& draft : ReportScheduler::PollBoth(
               {&of_files_, &files_}, {&of_rows_, &rows_}, {now_us, second_ * 1'000})) {
        ++records;
        CarriedReports all = DecodeCarriedReports(draft.item(), draft.payload());
        if (draft.item().ends_with(rows_.source)) own_rows_s_ = second_;
        all[draft.item().substr(sizeof "progress")] = *DecodeCaptureReport(draft.payload());
        for (const auto& [source, report] : all) reported_[source] = {second_, report.until_us};
      }
      oldest_s_ = std::max(oldest_s_, second_ - SafeUntilS());
    }
    return records;
  }
  int64_t SafeUntilS() {
    return (std::min(reported_[files_.source].second, reported_[rows_.source].second) - kBegin) /
           kSecond;
  }

  ComponentReport files_{.state = "watching", .source = "documents/f", .every_s = 300};
  ComponentReport rows_{.state = "streaming", .source = "postgres/epns", .every_s = 30};
  ReportScheduler of_files_, of_rows_;
  bool files_stuck_ = false, rows_stuck_ = false;
  int64_t second_ = 0, oldest_s_ = 0, own_rows_s_ = 0;
  std::map<std::string, std::pair<int64_t, int64_t>>
      reported_;  // the second, and the recovery point
};

TEST_F(BothDiariesTest, AnIdleDayHasOneRecordEveryHalfMinute) {
  EXPECT_EQ(Run(86'400), 2'880U + 144U);
  EXPECT_LE(oldest_s_, 33);
}

TEST_F(BothDiariesTest, TheEndOfAFirstCopyIsARecordOfItsOwn) {
  rows_stuck_ = true;
  Run(10);
  rows_stuck_ = false;
  Run(1);
  EXPECT_EQ(own_rows_s_, 10);
}

TEST_F(BothDiariesTest, NewDataOfEitherCaptureIsSafeWithinSeconds) {
  for (ComponentReport* const report : {&files_, &rows_}) {
    for (int64_t phase = 0; phase < 31; ++phase) {
      Run(60 + phase);
      const int64_t bid_s = second_;
      ++report->work;
      Run(9);
      EXPECT_GE(SafeUntilS(), bid_s) << report->source << " " << phase;
    }
  }
}

TEST_F(BothDiariesTest, NeitherCaptureKeepsTheOtherAlive) {
  for (auto [stuck, report] :
       {std::pair(&rows_stuck_, &rows_), std::pair(&files_stuck_, &files_)}) {
    Run(100);
    *stuck = true;
    EXPECT_LE(Run(300), 12U);
    EXPECT_LE(reported_[report->source].first, second_ - 270) << report->source;
    *stuck = false;
    Run(1);
    EXPECT_EQ(reported_[report->source].first, second_ - 1) << report->source;
    EXPECT_EQ(own_rows_s_ == second_ - 1, report == &rows_) << "an own record ends a gap";
  }
}

TEST(StandbyHeartbeat, KeepsTheCauseOfAnAlarm) {
  const Alarm alarm{
      .condition = Condition::kStandbyFails, .values = {"no inode"}, .cause = Cause::kNoInodes};
  const StandbyHeartbeat read = DecodeStandbyHeartbeat(EncodeStandbyHeartbeat({30, {alarm}}), "a");
  ASSERT_EQ(read.alarms.size(), 1U);
  EXPECT_EQ(read.alarms[0].cause, Cause::kNoInodes);
}

}  // namespace
}  // namespace kembar::agent

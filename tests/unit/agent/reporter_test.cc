// SPDX-License-Identifier: Apache-2.0
// reporter_test.cc — which records say how a capture is: progress now and then, and what lasts of
// its alarms.
#include "tools/agent/reporter.h"

#include <gtest/gtest.h>

#include "replicator/health/conditions.h"

namespace kembar::agent {
namespace {

constexpr int64_t kSecond = 1'000'000;
constexpr int64_t kBegin = 1'700'000'000 * kSecond;

class ReportDiaryTest : public ::testing::Test {
 protected:
  // The items that are written at this second; "-" before one that is deleted.
  std::string Look(int64_t second, int64_t progressed, std::vector<Alarm> alarms = {}) {
    const Report report{.alarms = std::move(alarms),
                        .source = "postgres/epns",
                        .progress_us = kBegin + progressed * kSecond,
                        .every_s = 10};
    return Written(diary_.Look(report, At(second)));
  }
  // The same for a capture whose moment is at this second, and whose progress stands still.
  std::string LookAtMoment(LookTime now, int64_t captured, uint64_t work = 0) {
    const Report report{.state = "streaming",
                        .source = "postgres/epns",
                        .captured_us = kBegin + captured * kSecond,
                        .work = work};
    return Written(diary_.Look(report, now));
  }
  static LookTime At(int64_t second) { return {kBegin + second * kSecond, second * 1'000}; }
  std::string Written(const std::vector<v1::Draft>& drafts) {
    std::string text;
    for (const v1::Draft& draft : drafts) {
      text += draft.kind() == v1::RECORD_KIND_DELETE ? "-" : "+";
      text += draft.item().substr(0, draft.item().find('/'));
      payload_ = draft.payload();
    }
    return text;
  }

  ReportDiary diary_;
  std::string payload_;
};

TEST_F(ReportDiaryTest, WritesProgressNowAndThen) {
  EXPECT_EQ(Look(0, 0), "+progress");
  EXPECT_EQ(Look(1, 1), "");
  EXPECT_EQ(Look(10, 10), "+progress");
  EXPECT_EQ(Look(60, 10), "") << "it is stuck";
  EXPECT_EQ(Look(61, -3'600), "+progress") << "the clock was set back";
}

TEST_F(ReportDiaryTest, WritesAMomentSoonerIfItCoversNewData) {
  EXPECT_EQ(LookAtMoment(At(2), 0), "+progress");
  EXPECT_EQ(DecodeCaptureReport(payload_)->until_us, kBegin);
  EXPECT_EQ(DecodeCaptureReport(payload_)->behind_ms, 2'000);
  EXPECT_EQ(LookAtMoment(At(20), 18), "");
  EXPECT_EQ(LookAtMoment(At(32), 30), "+progress");
  EXPECT_EQ(LookAtMoment(At(34), 32, 1), "");
  EXPECT_EQ(LookAtMoment(At(37), 35, 1), "+progress");
  EXPECT_EQ(LookAtMoment(At(300), 35, 1), "") << "it is stuck";
}

TEST_F(ReportDiaryTest, MeasuresTheAgeOfAMomentWithoutTheWallClock) {
  LookAtMoment(At(0), 0);
  EXPECT_EQ(LookAtMoment(At(10), 9), "");
  EXPECT_EQ(LookAtMoment({kBegin - 3'600 * kSecond, 100'000}, 9), "+progress");
  EXPECT_EQ(DecodeCaptureReport(payload_)->behind_ms, 91'000);
}

TEST_F(ReportDiaryTest, KeepsTheMomentOfAnEarlierProcess) {
  diary_.Load("", EncodeCaptureReport({.until_us = kBegin}), At(500));
  EXPECT_EQ(Look(501, 501), "+progress");
  EXPECT_EQ(DecodeCaptureReport(payload_)->until_us, kBegin);
  EXPECT_EQ(DecodeCaptureReport(payload_)->behind_ms, 501'000);
}

TEST_F(ReportDiaryTest, WritesAStandbyRegularlyAndWhenItsAlarmsChange) {
  Report report{.state = "filling", .alarms = {{Condition::kStandbyFilling}}, .every_s = 30};
  const auto look = [&](int64_t second) {
    return Written(diary_.LookAtStandby("standby/a/database", report, At(second)));
  };
  EXPECT_EQ(look(0), "+standby");
  EXPECT_EQ(DecodeStandbyHeartbeat(payload_, "a").alarms.size(), 1U);
  EXPECT_EQ(look(9), "");
  report = {.state = "following", .every_s = 30};
  EXPECT_EQ(look(10), "+standby");
  EXPECT_TRUE(DecodeStandbyHeartbeat(payload_, "a").alarms.empty());
  EXPECT_EQ(look(39), "");
  EXPECT_EQ(look(40), "+standby");
}

TEST_F(ReportDiaryTest, WritesAnAlarmThatLasts) {
  Look(0, 0);
  const auto fails = [](const char* why) { return Alarm{Condition::kCaptureFails, {why}}; };
  EXPECT_EQ(Look(1, 0, {fails("timeout")}), "");
  EXPECT_EQ(Look(2, 0), "") << "it passed";
  EXPECT_EQ(Look(3, 0, {fails("timeout")}), "");
  EXPECT_EQ(Look(8, 0, {fails("timeout")}), "+trouble");
  EXPECT_EQ(Look(9, 0, {fails("no route")}), "") << "another text can wait";
  EXPECT_EQ(Look(38, 0, {fails("no route")}), "+trouble");
  const std::vector<Alarm> written = DecodeTrouble(payload_, "postgres/epns");
  ASSERT_EQ(written.size(), 1U);
  EXPECT_EQ(written[0].values, std::vector<std::string>{"no route"});
  EXPECT_EQ(written[0].since_us, kBegin + 3 * kSecond);
  EXPECT_EQ(Look(39, 0), "-trouble");
}

TEST_F(ReportDiaryTest, GoesOnWithWhatTheLogHolds) {
  const Alarm old{Condition::kCaptureFails, {"timeout"}, {}, {}, kBegin - 500 * kSecond};
  diary_.Load(EncodeTrouble({old}), "", At(0));
  EXPECT_EQ(Look(0, 0, {{Condition::kCaptureFails, {"timeout"}}}), "+progress")
      << "it stands there";
  EXPECT_EQ(Look(1, 0), "-trouble");
}

}  // namespace
}  // namespace kembar::agent

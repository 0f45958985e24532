// SPDX-License-Identifier: Apache-2.0
// drill_test.cc — when a restore drill is due, when it raises an alarm, and how the log keeps it.
#include "replicator/health/evidence/drill.h"

#include <gtest/gtest.h>

#include "replicator/base/time.h"

namespace kembar {
namespace {

constexpr int64_t kToday = 1'700'000'000'000'000;
constexpr int64_t DaysAgo(int64_t days) { return kToday - days * kDayUs; }

DrillsSeen Last(int64_t days_ago, DrillResult result) {
  return {.log_begun_us = DaysAgo(365), .last = {.time_us = DaysAgo(days_ago), .result = result}};
}

// The id of the alarm; empty: there is none.
std::string AlarmOf(const DrillsSeen& seen, bool holds_packages = true) {
  const std::vector<Alarm> alarms = DrillAlarms(seen, holds_packages, kToday);
  return alarms.empty() ? "" : std::string(InfoOf(alarms[0].condition).id);
}

TEST(Drill, IsMissedAfterFortyDaysButNotInAFreshLog) {
  EXPECT_EQ(AlarmOf({}), "");
  EXPECT_EQ(AlarmOf({.log_begun_us = DaysAgo(39)}), "");
  EXPECT_EQ(AlarmOf({.log_begun_us = DaysAgo(40)}), "drill-late");
  EXPECT_EQ(AlarmOf({.log_begun_us = DaysAgo(40)}, /*holds_packages=*/false), "");
  EXPECT_EQ(AlarmOf(Last(39, DrillResult::kPassed)), "");
  EXPECT_EQ(AlarmOf(Last(40, DrillResult::kPassed)), "drill-late");
}

TEST(Drill, ThatDidNotPassIsAnAlarmUntilTheNext) {
  EXPECT_EQ(AlarmOf(Last(0, DrillResult::kFailed)), "drill-failed");
  EXPECT_EQ(AlarmOf(Last(99, DrillResult::kFailed)), "drill-failed");
  EXPECT_EQ(AlarmOf(Last(0, DrillResult::kImpossible), false), "drill-impossible");
}

TEST(Drill, IsDueEachMonthAndOnTheDayAfterOneThatDidNotPass) {
  const auto due = [](const DrillsSeen& seen) { return IsDrillDue(seen, 30, kToday); };
  EXPECT_FALSE(due({.log_begun_us = DaysAgo(29)}));
  EXPECT_TRUE(due({.log_begun_us = DaysAgo(30)}));
  EXPECT_FALSE(due(Last(29, DrillResult::kPassed)));
  EXPECT_TRUE(due(Last(30, DrillResult::kPassed)));
  EXPECT_FALSE(due(Last(0, DrillResult::kFailed)));
  EXPECT_TRUE(due(Last(1, DrillResult::kImpossible)));
}

TEST(Drill, EndsOnlyAFailureThatItCouldHaveFound) {
  using enum DrillKind;
  using enum DrillResult;
  const auto after = [](const std::vector<std::pair<DrillKind, DrillResult>>& drills) {
    DrillSelector selector;
    for (const auto& [kind, result] : drills)
      selector.Take({.time_us = kToday, .result = result, .kind = kind});
    return AlarmOf({.last = selector.counting()});
  };
  EXPECT_EQ(after({{kWhole, kFailed}, {kSample, kPassed}}), "drill-failed");
  EXPECT_EQ(after({{kWhole, kFailed}, {kWhole, kImpossible}, {kSample, kPassed}}), "drill-failed");
  EXPECT_EQ(after({{kSample, kFailed}, {kSample, kPassed}}), "drill-failed");
  EXPECT_EQ(after({{kWhole, kFailed}, {kRehearsal, kFailed}, {kRehearsal, kPassed}}),
            "drill-failed");
  EXPECT_EQ(after({{kWhole, kFailed}, {kWhole, kPassed}, {kSample, kPassed}}), "");
  EXPECT_EQ(after({{kWhole, kImpossible}, {kSample, kPassed}}), "");
  EXPECT_EQ(after({{kRehearsal, kFailed}, {kRehearsal, kPassed}}), "");
}

TEST(Drill, WithoutAKindIsAWholeOne) {
  const std::string start = R"({"site":"jambi","time":"","result":"passed","seconds":1,)"
                            R"("age_seconds":1,"as_of":9,"rows":7,"files":3,"troubles":[])";
  EXPECT_EQ(DrillResultMsg(DecodeDrill(start + "}", 1)).English(), "passed");
  EXPECT_EQ(DecodeDrill(start + R"(,"kind":"rehearsal"})", 1).kind, DrillKind::kRehearsal);
  EXPECT_EQ(DecodeDrill(start + R"(,"kind":"newer"})", 1).kind, DrillKind::kSample);
}

TEST(Drill, StandsInTheLogAsJson) {
  const Drill drill{.site = "jambi",
                    .time_us = kToday,
                    .result = DrillResult::kImpossible,
                    .seconds = 1.5,
                    .age_seconds = 2.25,
                    .as_of = 9,
                    .rows = 7,
                    .files = 3,
                    .troubles = {"no \"server\""}};
  EXPECT_EQ(EncodeDrill(DecodeDrill(EncodeDrill(drill), 1)), EncodeDrill(drill));
  for (const char* odd : {"", "{}", "[7]", "\xff", "null", R"({"site":7})"}) {
    const Drill read = DecodeDrill(odd, kToday);
    EXPECT_EQ(read.time_us, kToday) << odd;
    EXPECT_EQ(read.result, DrillResult::kFailed) << odd;
  }
}

}  // namespace
}  // namespace kembar

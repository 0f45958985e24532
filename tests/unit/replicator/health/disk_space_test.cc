// SPDX-License-Identifier: Apache-2.0
// disk_space_test.cc — who is refused when the disk fills, and when that will be.
#include "replicator/health/space/disk_space.h"

#include <gtest/gtest.h>

#include "replicator/base/cause.h"
#include "replicator/base/time.h"
#include "replicator/health/alarms/disk_alarms.h"

namespace kembar {
namespace {

constexpr uint64_t kGiB = uint64_t{1} << 30;

DiskUse With(uint64_t free_bytes, const std::map<std::string, uint64_t>& logs) {
  DiskUse use{.free_bytes = free_bytes};
  for (const auto& [log, bytes] : logs) use.logs[log].bytes = bytes;
  return use;
}

TEST(DiskSpace, AGreedyLogIsRefusedAlone) {
  const DiskLimits limits{kGiB, {{"*", 10 * kGiB}, {"tebo", 50 * kGiB}}};
  DiskUse now =
      With(20 * kGiB, {{"alor", 10 * kGiB}, {"bima", 10 * kGiB + 1}, {"tebo", 49 * kGiB}});
  JudgeDisk(limits, {}, &now);
  EXPECT_FALSE(now.full);
  EXPECT_EQ(now.logs["alor"].refused, "");
  EXPECT_EQ(now.logs["bima"].contents_refused, "over its quota of 10GiB");
  EXPECT_EQ(now.logs["bima"].refused, "");
  EXPECT_EQ(now.logs["tebo"].refused, "");
  EXPECT_EQ(now.logs["tebo"].quota_bytes, 50 * kGiB);
}

TEST(DiskSpace, RecordsStopAfterTheAllowanceAndWhatFreesRoomAtTheLastFreeBytes) {
  const DiskLimits limits{2 * kGiB, {{"*", 10 * kGiB}}};
  DiskUse now = With(20 * kGiB, {{"alor", 11 * kGiB}, {"bima", 11 * kGiB + 1}});
  JudgeDisk(limits, {}, &now);
  EXPECT_EQ(now.logs["alor"].refused, "");
  EXPECT_NE(now.logs["bima"].refused, "");
  EXPECT_EQ(now.logs["bima"].spare_bytes, kGiB);
  for (const uint64_t free : {kGiB / 4, kGiB / 4 - 1}) {
    DiskUse full = With(free, {{"alor", kGiB}});
    JudgeDisk(limits, {}, &full);
    EXPECT_NE(full.logs["alor"].refused, "");
    EXPECT_EQ(full.logs["alor"].spare_bytes, free == kGiB / 4 ? kGiB / 2 : 0);
  }
}

TEST(DiskSpace, AReserveIsLeftToItsLogEvenBeforeItComes) {
  const DiskLimits limits{kGiB, {{"tebo", 0, 5 * kGiB}, {"natuna", 0, 3 * kGiB}}};
  DiskUse now = With(7 * kGiB, {{"alor", 90 * kGiB}, {"tebo", 2 * kGiB}});
  JudgeDisk(limits, {}, &now);
  EXPECT_EQ(now.logs["alor"].refused, "");  // 1 GiB for the node, 3 for tebo, 3 for natuna
  DiskUse later = With(7 * kGiB - 1, {{"alor", 90 * kGiB}, {"tebo", 2 * kGiB}});
  JudgeDisk(limits, now, &later);
  EXPECT_NE(later.logs["alor"].refused, "");
  EXPECT_EQ(later.logs["tebo"].refused, "");
  DiskUse again = With(7 * kGiB, {{"alor", 90 * kGiB}, {"tebo", 2 * kGiB}});
  JudgeDisk(limits, later, &again);
  EXPECT_NE(again.logs["alor"].refused, "");  // it needs some more space
}

TEST(DiskSpace, WhoeverIsWithinHisReserveIsNeverRefusedForOthers) {
  const DiskLimits limits{kGiB, {{"*", 0, 5 * kGiB}}};
  DiskUse now =
      With(4 * kGiB, {{"alor", 90 * kGiB}, {"bima", kGiB}, {"natuna", kGiB}, {"tebo", kGiB}});
  JudgeDisk(limits, {}, &now);
  EXPECT_NE(now.logs["alor"].refused, "");
  for (const char* log : {"bima", "natuna", "tebo"}) EXPECT_EQ(now.logs[log].refused, "") << log;
}

TEST(DiskSpace, AFullDiskRefusesAllUntilThereIsSomeMoreRoom) {
  const DiskLimits limits{8 * kGiB, {}};
  DiskUse now = With(8 * kGiB - 1, {{"tebo", kGiB}});
  JudgeDisk(limits, {}, &now);
  EXPECT_TRUE(now.full);
  EXPECT_EQ(now.logs["tebo"].refused, "disk nearly full");
  DiskUse more = With(8 * kGiB, {{"tebo", kGiB}});
  JudgeDisk(limits, now, &more);
  EXPECT_TRUE(more.full);
  DiskUse enough = With(9 * kGiB, {{"tebo", kGiB}});
  JudgeDisk(limits, more, &enough);
  EXPECT_FALSE(enough.full);
}

TEST(DiskSpace, TheFirstCopyDoesNotBringTheDayNearer) {
  // 500 GiB on the first day, then 1 GiB a day.
  const std::map<int64_t, uint64_t> free = {
      {100, 900 * kGiB}, {101, 400 * kGiB}, {102, 399 * kGiB}, {104, 397 * kGiB}};
  const int64_t now_us = 104 * kDayUs;
  EXPECT_NEAR(static_cast<double>(DiskFullUs(free, 397 * kGiB, 97 * kGiB, now_us) - now_us) /
                  static_cast<double>(kDayUs),
              300, 0.1);
  EXPECT_EQ(DiskFullUs({{100, kGiB}, {101, kGiB / 2}}, kGiB / 2, 0, now_us), 0);  // too early
  EXPECT_EQ(DiskFullUs({{1, kGiB}, {2, kGiB}, {3, kGiB}}, kGiB, 0, now_us), 0);  // it does not fill
}

// The days that are left of 100 GiB, after days with so many GiB each.
double DaysLeftAfter(const std::vector<uint64_t>& a_day) {
  std::map<int64_t, uint64_t> free = {{0, 10'000 * kGiB}};
  for (const uint64_t taken : a_day) {
    const auto [day, bytes] = *free.rbegin();
    free[day + 1] = bytes - taken * kGiB;
  }
  const int64_t now_us = free.rbegin()->first * kDayUs;
  return static_cast<double>(DiskFullUs(free, 101 * kGiB, kGiB, now_us) - now_us) / kDayUs;
}

TEST(DiskSpace, ThePaceOfTheLastDaysCountsButOneLargeCopyDoesNot) {
  const auto month_ending = [](const std::vector<uint64_t>& last) {
    std::vector<uint64_t> days(30 - last.size(), 1);
    days.insert(days.end(), last.begin(), last.end());
    return DaysLeftAfter(days);
  };
  EXPECT_NEAR(month_ending({25, 25, 25}), 4, 0.01);
  EXPECT_NEAR(month_ending({25, 25}), 4, 0.01);
  EXPECT_NEAR(month_ending({500}), 100, 0.01);
  EXPECT_NEAR(month_ending({25, 25, 25, 1, 1}), 100, 0.01);  // it has ended
}

TEST(DiskSpace, AWeekendDoesNotChangeTheForecast) {
  std::vector<uint64_t> friday, monday;
  for (int day = 0; day < 28; ++day) {
    friday.push_back(day % 7 < 2 ? 0 : 2);
    monday.push_back(day % 7 < 5 ? 2 : 0);
  }
  EXPECT_NEAR(DaysLeftAfter(friday), DaysLeftAfter(monday), 0.01);
}

TEST(DiskSpace, WithoutInodesAllLogsAreRefused) {
  DiskUse now = With(90 * kGiB, {{"tebo", kGiB}});
  now.fill.free_inodes = kInodesReserve - 1;
  JudgeDisk({kGiB, {}}, {}, &now);
  EXPECT_EQ(now.logs["tebo"].refused, "disk nearly full: it has no free inodes");
}

std::string DiskAlarmsText(uint64_t free_gib, const DiskFill& fill) {
  NodeFacts facts;
  facts.wall_us = 1'000 * kDayUs;
  facts.space_needed_bytes = kGiB;
  facts.disk_free_bytes = free_gib * kGiB;
  facts.disk_fill = fill;
  std::string text;
  for (const Alarm& alarm : DiskSpaceAlarms(facts)) text += AlarmText(alarm);
  for (const Alarm& note : DiskSpaceNotes(facts)) text += "note: " + AlarmText(note);
  return text;
}

TEST(DiskSpace, FromNinetyPercentOnItIsAnAlarmUnlessMuchRoomIsLeft) {
  EXPECT_EQ(DiskAlarmsText(3, {.used_bytes = 26 * kGiB}), "");
  EXPECT_EQ(DiskAlarmsText(3, {.used_bytes = 27 * kGiB}),
            "90 % of the disk are used, and 3072 MiB are free");
  EXPECT_EQ(DiskAlarmsText(50, {.used_bytes = 950 * kGiB, .own_bytes = 40 * kGiB}),
            "note: 95 % of the disk are used, mostly by other programs");
  EXPECT_EQ(DiskAlarmsText(50, {.used_bytes = 950 * kGiB, .own_bytes = 60 * kGiB}),
            "95 % of the disk are used, and 51200 MiB are free");
}

TEST(DiskSpace, InodesAreWatchedByShareAndByPace) {
  const std::string few = "the disk runs out of inodes: only 1000 more files can be made on it";
  EXPECT_EQ(DiskAlarmsText(9, {.used_inodes = 8'000, .free_inodes = 1'000}), "");
  EXPECT_EQ(DiskAlarmsText(9, {.used_inodes = 9'000, .free_inodes = 1'000}), few);
  EXPECT_EQ(DiskAlarmsText(9, {.free_inodes = 1'000, .inodes_full_us = 1'009 * kDayUs}), few);
  EXPECT_EQ(DiskAlarmsText(9, {.used_inodes = 90'000'000, .free_inodes = 1'000'000}), "");
}

}  // namespace
}  // namespace kembar

// SPDX-License-Identifier: Apache-2.0
// drill_limits_test.cc — the room and the time of a drill.
#include "tools/takeover/drill_limits.h"

#include <gtest/gtest.h>

#include <future>

namespace kembar::admin {
namespace {

constexpr uint64_t kDrillMiB = uint64_t{1} << 20;

OfficeCopy CopyWithEqualFiles(int count, uint64_t size) {
  OfficeCopy copy;
  for (int i = 0; i < count; ++i) {
    Document& document = copy.files.found.documents.emplace_back().document;
    document.path = "paket/" + std::to_string(i) + "/profil.pdf";
    document.size = size;
  }
  return copy;
}

TEST(DrillLimits, EachOfEqualFilesNeedsItsRoom) {
  OfficeCopy copy = CopyWithEqualFiles(60, 10 * kDrillMiB);
  EXPECT_EQ(RoomOfRestored(copy).files, 60U + 60 + 2);
  EXPECT_EQ(RoomOfRestored(copy).bytes / kDrillMiB, 600U);
  copy.database.emplace(DatabaseCopy{.captured = {}}).office.bytes = 1'000 * kDrillMiB;
  EXPECT_EQ(RoomOfRestored(copy).bytes / kDrillMiB, 600U + 1'000 + 256);
  EXPECT_EQ(RoomOfRestored(CopyWithEqualFiles(2, uint64_t{1} << 63)).bytes, UINT64_MAX);
}

TEST(DrillLimits, TheNodeKeepsItsRoom) {
  const DrillRoom reserve = DrillReserve(0, 1'024 * kDrillMiB), needed{600 * kDrillMiB, 100};
  const auto fits = [&](uint64_t mib, uint64_t files) {
    return CheckDrillRoom("d", {mib * kDrillMiB, files}, needed, reserve).ok();
  };
  EXPECT_TRUE(fits(2'000, 5'000));
  EXPECT_FALSE(fits(1'024 + 600, 5'000));
  EXPECT_FALSE(fits(2'000, 100));
  EXPECT_EQ(DrillReserve(5, 1'024 * kDrillMiB).bytes, 5U);
}

TEST(DrillLimits, ThereIsADeadlineByDefault) {
  EXPECT_EQ(DrillSeconds(5, {UINT64_MAX, 1}), 5);
  EXPECT_EQ(DrillSeconds(0, {}), 2 * 3'600);
  EXPECT_EQ(DrillSeconds(0, {3'000 * kDrillMiB, 2'000}), 2 * 3'600 + 1'000 + 100);
  EXPECT_EQ(DrillSeconds(0, {UINT64_MAX, UINT64_MAX}), 20 * 3'600);
}

LogVerdict VerdictWithJambiAt(int64_t until_us) {
  LogVerdict verdict;
  verdict.sites = {{.name = "tebo", .until_us = 900}, {.name = "jambi", .until_us = until_us}};
  return verdict;
}

TEST(DrillLimits, AnIdleOfficeIsRestoredUpToTheMomentOfTheSite) {
  const LogVerdict verdict = VerdictWithJambiAt(800);
  EXPECT_EQ(DrilledMoment(verdict, "jambi", DrilledRows{500}), 800);
  EXPECT_EQ(DrilledMoment(verdict, "jambi", DrilledRows{850}), 800);
  EXPECT_EQ(DrilledMoment(verdict, "jambi", std::nullopt), 800);
}

TEST(DrillLimits, RowsThatTheVerdictDoesNotCoverAreAsOldAsTheirLastTransaction) {
  const LogVerdict verdict = VerdictWithJambiAt(800), unproven = VerdictWithJambiAt(0);
  const DrilledRows before_migration{500, /*stepped_back=*/true};
  EXPECT_EQ(DrilledMoment(verdict, "jambi", before_migration), 500);
  EXPECT_EQ(DrilledMoment(unproven, "jambi", DrilledRows{500}), 500);
  EXPECT_EQ(DrilledMoment(unproven, "jambi", std::nullopt), std::nullopt);
}

TEST(DrillLimits, TheWatchStopsAtTheDeadlineAndAtTheReserve) {
  const auto reason_of = [](const DrillRoom& reserve, const client::Deadline& deadline) {
    std::promise<void> stopped;
    const std::future<void> has_stopped = stopped.get_future();
    const DrillWatch watch({::testing::TempDir(), reserve, 1, deadline},
                           [&stopped] { stopped.set_value(); });
    has_stopped.wait();
    EXPECT_TRUE(watch.token().stop_requested());
    return watch.reason().code();
  };
  EXPECT_EQ(reason_of({}, client::Deadline::After(client::Millis(50))), Code::kTimeout);
  EXPECT_EQ(reason_of({UINT64_MAX, 0}, client::Deadline::Never()), Code::kFull);
  const DrillWatch calm({::testing::TempDir(), {}}, [] { ADD_FAILURE(); });
  EXPECT_TRUE(calm.reason().ok());
}

}  // namespace
}  // namespace kembar::admin

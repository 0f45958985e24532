// SPDX-License-Identifier: Apache-2.0
// drill_limits_test.cc — the disk space and the time of a drill.
#include "tools/office/drills/drill_limits.h"

#include <gtest/gtest.h>

#include <future>

#include "tests/unit/assert_ok.h"

namespace kembar::office {
namespace {

constexpr uint64_t kDrillMiB = uint64_t{1} << 20;

restore::RestorePlan CopyWithEqualFiles(int count, uint64_t size) {
  restore::RestorePlan copy;
  for (int i = 0; i < count; ++i) {
    Document& document = copy.files.found.documents.emplace_back().document;
    document.path = "paket/" + std::to_string(i) + "/profil.pdf";
    document.size = size;
  }
  return copy;
}

TEST(DrillLimits, EachOfEqualFilesNeedsItsRoom) {
  restore::RestorePlan copy = CopyWithEqualFiles(60, 10 * kDrillMiB);
  EXPECT_EQ(SpaceOfRestored(copy).files, 60U + 60 + 2);
  EXPECT_EQ(SpaceOfRestored(copy).bytes / kDrillMiB, 600U);
  copy.database.emplace(restore::DatabaseCopy{.captured = {}}).office.bytes = 1'000 * kDrillMiB;
  EXPECT_EQ(SpaceOfRestored(copy).bytes / kDrillMiB, 600U + 1'000 + 256);
  EXPECT_EQ(SpaceOfRestored(CopyWithEqualFiles(2, uint64_t{1} << 63)).bytes, UINT64_MAX);
}

TEST(DrillLimits, TheNodeKeepsItsRoom) {
  const DrillSpace reserve = DrillReserve(0, 1'024 * kDrillMiB), needed{600 * kDrillMiB, 100};
  const auto fits = [&](uint64_t mib, uint64_t files) {
    return CheckDrillSpace("d", {mib * kDrillMiB, files}, needed, reserve).ok();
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

TEST(DrillLimits, OnlyAProvenMomentMakesTheResultYoung) {
  EXPECT_EQ(AgeOfPlan({.safe_until_us = 8'000'000}, 1'000'000, 9'500'000), 1.5);
  EXPECT_EQ(AgeOfPlan({}, 1'000'000, 9'500'000), 8.5);
}

TEST(DrillLimits, TheWatchStopsAtTheDeadlineAndAtTheReserve) {
  const auto reason_of = [](const DrillSpace& reserve, const client::Deadline& deadline) {
    std::promise<void> stopped;
    const std::future<void> has_stopped = stopped.get_future();
    const DrillWatchdog watch({::testing::TempDir(), reserve, 1, deadline},
                              [&stopped] { stopped.set_value(); });
    has_stopped.wait();
    EXPECT_TRUE(watch.token().stop_requested());
    return watch.reason().code();
  };
  EXPECT_EQ(reason_of({}, client::Deadline::After(client::Millis(50))), Code::kTimeout);
  EXPECT_EQ(reason_of({UINT64_MAX, 0}, client::Deadline::Never()), Code::kFull);
  const DrillWatchdog calm({::testing::TempDir(), {}}, [] { ADD_FAILURE(); });
  EXPECT_OK(calm.reason());
}

}  // namespace
}  // namespace kembar::office

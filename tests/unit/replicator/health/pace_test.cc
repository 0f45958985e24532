// SPDX-License-Identifier: Apache-2.0
// pace_test.cc — the time that a copy has left.
#include "replicator/health/evidence/pace.h"

#include <gtest/gtest.h>

namespace kembar {
namespace {

TEST(CopyPace, FollowsTheLastMinutesAndPromisesNothingWithoutProgress) {
  constexpr int64_t kS = 1'000'000;
  CopyPace pace;
  pace.Add(1'000'000, 0);
  EXPECT_EQ(pace.SecondsFor(500, 0), 0);
  for (int64_t s = 1; s <= 100; ++s) pace.Add(100, s * kS);
  EXPECT_EQ(pace.SecondsFor(30'000, 100 * kS), 300);
  for (int64_t s = 101; s <= 500; ++s) pace.Add(10, s * kS);
  EXPECT_EQ(pace.SecondsFor(30'000, 500 * kS), 3'000);
  EXPECT_EQ(pace.SecondsFor(30'000, 500 * kS + CopyPace::kWindowUs), 0);
}

TEST(CopyPace, ASmallFileBeforeTheFirstLargeChunkGivesNoEstimate) {
  constexpr int64_t kS = 1'000'000;
  CopyPace pace;
  pace.Add(5, 0);
  pace.Add(12, kS);
  EXPECT_EQ(pace.SecondsFor(50'000'000, 5 * kS), 0);
  pace.Add(499'988, 12 * kS);
  EXPECT_EQ(pace.SecondsFor(50'000'000, 12 * kS), 1'200);
}

}  // namespace
}  // namespace kembar

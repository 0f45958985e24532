// SPDX-License-Identifier: Apache-2.0
// lateness_test.cc — which links may be silent for longer.
#include "replicator/link/lateness.h"

#include <gtest/gtest.h>

#include <initializer_list>

namespace kembar::link {
namespace {

int64_t LateMsAfter(std::initializer_list<int64_t> round_trips_ms) {
  Lateness lateness;
  for (const int64_t ms : round_trips_ms) lateness.NoteRoundTrip(ms * 1'000);
  return lateness.ms();
}

TEST(Lateness, AGoodLineGetsNothingEvenWithAFullQueue) {
  EXPECT_EQ(LateMsAfter({}), 0);
  EXPECT_EQ(LateMsAfter({100}), 0);
  EXPECT_EQ(LateMsAfter({900, 30, 900}), 0);
}

TEST(Lateness, ALongLineGetsMoreUpToALimit) {
  EXPECT_EQ(LateMsAfter({0, 600, 0, 700}), 6'000);
  EXPECT_EQ(LateMsAfter({60'000}), 10'000);
}

}  // namespace
}  // namespace kembar::link

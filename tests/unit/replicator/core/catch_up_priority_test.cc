// SPDX-License-Identifier: Apache-2.0
// CatchUpPriority: when the views of a mirror wait for its catch-up.
#include "replicator/core/catch_up_priority.h"

#include <gtest/gtest.h>

namespace kembar {
namespace {

class CatchUpPriorityTest : public ::testing::Test {
 protected:
  // Returns for how many of these seconds the views have waited.
  int64_t WaitedOf(int64_t seconds, uint64_t records_per_s, uint64_t behind) {
    int64_t waited_ms = 0;
    for (const int64_t until_ms = now_ms_ + 1'000 * seconds; now_ms_ < until_ms; now_ms_ += 50) {
      commit_ += records_per_s / 20;
      if (priority_.IsOn(commit_, now_ms_, [behind] { return behind; })) waited_ms += 50;
    }
    return (waited_ms + 500) / 1'000;
  }

 private:
  CatchUpPriority priority_;
  int64_t now_ms_ = 1;
  uint64_t commit_ = 0;
};

TEST_F(CatchUpPriorityTest, ViewsWaitOnlyWhileAMirrorIsFarBehindAndFast) {
  EXPECT_EQ(WaitedOf(10, 5'000, 1'000'000), 0);  // a slow link
  EXPECT_EQ(WaitedOf(10, 100'000, 500), 0);      // a busy log
  EXPECT_EQ(WaitedOf(10, 100'000, 1'000'000), 10);
  EXPECT_EQ(WaitedOf(10, 0, 1'000'000), 0);  // the link is cut
}

TEST_F(CatchUpPriorityTest, ViewsWaitAMinuteAtMostForEachCatchUp) {
  EXPECT_EQ(WaitedOf(200, 100'000, 1'000'000), 60);
  EXPECT_EQ(WaitedOf(1, 0, 1'000'000), 0);
  EXPECT_EQ(WaitedOf(10, 100'000, 1'000'000), 0);
  EXPECT_EQ(WaitedOf(1, 0, 0), 0);
  EXPECT_EQ(WaitedOf(10, 100'000, 1'000'000), 10);
}

}  // namespace
}  // namespace kembar

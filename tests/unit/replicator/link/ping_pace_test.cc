// SPDX-License-Identifier: Apache-2.0
// ping_pace_test.cc — when a link sends pings.
#include "replicator/link/ping_pace.h"

#include <gtest/gtest.h>

namespace kembar::link {
namespace {

class PingPaceTest : public ::testing::Test {
 protected:
  // Runs the link's timer for a while. Other messages leave every `others_ms`; 0: there are none.
  int PingsIn(int64_t ms, int64_t others_ms, bool has_body = true) {
    int pings = 0;
    for (const int64_t end_ms = now_ms_ + ms; now_ms_ < end_ms; ++now_ms_) {
      if (others_ms != 0 && now_ms_ % others_ms == 0) pace_.NoteWrite(now_ms_, has_body);
      if (now_ms_ < timer_ms_) continue;
      if (pace_.TakeTurn(now_ms_, {wall_us_ + now_ms_ * 1'000, peer_ahead_us_})) ++pings;
      timer_ms_ = now_ms_ + pace_.PauseMs(now_ms_);
    }
    return pings;
  }

  PingPace pace_{1'000};
  int64_t now_ms_ = 90'000, timer_ms_ = 0;
  int64_t wall_us_ = 1'700'000'000'000'000, peer_ahead_us_ = 0;
};

TEST_F(PingPaceTest, ASilentLinkPingsEverySecond) { EXPECT_EQ(PingsIn(60'000, 0), 60); }

TEST_F(PingPaceTest, HeartbeatsSpareMostPings) {
  EXPECT_EQ(PingsIn(60'000, 900), 2);
  EXPECT_GE(PingsIn(10'000, 0), 9) << "the heartbeats have ended";
}

TEST_F(PingPaceTest, AcknowledgementsSpareNoPing) { EXPECT_EQ(PingsIn(10'000, 100, false), 10); }

TEST_F(PingPaceTest, AClockThatWasSetIsToldWithinASecond) {
  EXPECT_EQ(PingsIn(5'000, 900), 1);
  wall_us_ -= 3'000'000;
  EXPECT_EQ(PingsIn(1'001, 900), 1);
  peer_ahead_us_ += 3'000'000;
  EXPECT_EQ(PingsIn(1'001, 900), 1);
  peer_ahead_us_ += 20'000;
  EXPECT_EQ(PingsIn(5'000, 900), 0) << "that is the jitter of the line";
}

}  // namespace
}  // namespace kembar::link

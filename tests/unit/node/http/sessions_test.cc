// SPDX-License-Identifier: Apache-2.0
// sessions_test.cc — when sessions end, and how many passwords may be tried.
#include "node/http/sessions.h"

#include <gtest/gtest.h>

namespace kembar {
namespace {

constexpr int64_t kSessionMinuteMs = 60'000;

TEST(Sessions, EndWhenIdleOrOld) {
  Sessions sessions;
  const std::string idle = sessions.Open({"tebo", "siti"}, 0);
  const std::string busy = sessions.Open({"tebo", "budi"}, 0);
  EXPECT_FALSE(sessions.Find("", 0));
  EXPECT_FALSE(sessions.Find(idle, 60 * kSessionMinuteMs));
  for (int64_t minute = 59; minute < 720; minute += 59) {
    ASSERT_EQ(sessions.Find(busy, minute * kSessionMinuteMs).value_or(Login()).name, "budi");
  }
  EXPECT_FALSE(sessions.Find(busy, 720 * kSessionMinuteMs));
}

TEST(Sessions, OfOneAccountDoNotEndThoseOfAnother) {
  Sessions sessions;
  const std::string other = sessions.Open({"kerinci", "siti"}, 0);
  const std::string first = sessions.Open({"tebo", "siti"}, 1);
  for (int64_t i = 2; i < 22; ++i) sessions.Open({"tebo", "siti"}, i);
  EXPECT_FALSE(sessions.Find(first, 30));
  EXPECT_TRUE(sessions.Find(other, 30));
}

TEST(LoginAttempts, AreLimitedByNameAndByAddress) {
  LoginAttempts attempts;
  for (int i = 0; i < 30; ++i) ASSERT_EQ(attempts.Begin(std::to_string(i), "a", 0), 0);
  EXPECT_EQ(attempts.Begin("siti", "a", kSessionMinuteMs), 14 * kSessionMinuteMs);
  for (int i = 0; i < 50; ++i) ASSERT_EQ(attempts.Begin("siti", std::to_string(i), 0), 0);
  EXPECT_GT(attempts.Begin("siti", "b", 0), 0);
  EXPECT_EQ(attempts.Begin("budi", "b", 0), 0);
  EXPECT_EQ(attempts.Begin("siti", "a", 15 * kSessionMinuteMs), 0);
}

TEST(LoginAttempts, ThatSucceedDoNotCountAndForgiveNoOthers) {
  LoginAttempts attempts;
  for (int i = 0; i < 5; ++i) ASSERT_EQ(attempts.Begin("siti", "a", 0), 0);
  for (int i = 0; i < 100; ++i) {
    ASSERT_EQ(attempts.Begin("budi", "a", 0), 0);
    attempts.Succeed("budi", "a");
  }
  EXPECT_GT(attempts.Begin("siti", "a", 0), 0);
}

}  // namespace
}  // namespace kembar

// SPDX-License-Identifier: Apache-2.0
// canary_pace_test.cc — which canaries reach the log.
#include "tools/agent/postgres/jobs/canary_pace.h"

#include <gtest/gtest.h>

#include <vector>

namespace kembar::agent {
namespace {

// The seconds of ten idle minutes at which a canary gets a new time.
std::vector<int64_t> IdleRenewals(int64_t every_s) {
  CanaryPace pace(every_s);
  std::vector<int64_t> seconds;
  for (int64_t second = 0; second < 600; second += every_s) {
    if (pace.EchoIsEnough(second * 1'000, seconds.size())) continue;
    pace.NoteRenewed(second * 1'000, seconds.size());
    seconds.push_back(second);
  }
  return seconds;
}

TEST(CanaryPace, AnIdleDatabaseLogsACanaryBeforeAWarmCopyMissesIt) {
  EXPECT_EQ(IdleRenewals(30), (std::vector<int64_t>{0, 240, 480}));
  EXPECT_EQ(IdleRenewals(200), (std::vector<int64_t>{0, 200, 400}));
  EXPECT_EQ(IdleRenewals(10).size(), 60U) << "a short period was chosen";
}

TEST(CanaryPace, AnyOtherRecordIsFollowedByANewCanary) {
  CanaryPace pace(30);
  pace.NoteRenewed(0, 7);
  EXPECT_TRUE(pace.EchoIsEnough(30'000, 8));
  EXPECT_FALSE(pace.EchoIsEnough(30'000, 9));
  EXPECT_FALSE(pace.EchoIsEnough(30'000, 7)) << "the last one has not come through the stream";
}

}  // namespace
}  // namespace kembar::agent

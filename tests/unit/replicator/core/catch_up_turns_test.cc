// SPDX-License-Identifier: Apache-2.0
// catch_up_turns_test.cc — which logs of a hub catch up at a time.
#include "replicator/core/catch_up_turns.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>

namespace kembar {
namespace {

// The logs "a" to "d" have the turns. Of those that wait, "f" lacks less than "e".
class Turns : public ::testing::Test {
 protected:
  Turns() {
    for (const char* log : {"a", "b", "c", "d"}) EXPECT_TRUE(Gets(log, 9'000));
    EXPECT_FALSE(Gets("e", 8'000));
    EXPECT_FALSE(Gets("f", 7'000));
  }
  // An empty log gets one record of a kilobyte.
  bool Gets(const std::string& log, uint64_t commit_index, uint64_t index = 1) {
    FrameBatch batch{.first_index = index};
    batch.bytes = batch.frames.emplace_back(1'000, 'x').size();
    const Entries entries{.batch = std::make_shared<const FrameBatch>(batch),
                          .commit_index = commit_index};
    return turns_.Admits(log, entries, 0, 0);
  }
  Position Answer(const std::string& log, uint64_t seq = 7) {
    Position position{.seq = seq};
    turns_.Amend(log, &position);
    return position;
  }
  CatchUpTurns turns_;
};

TEST_F(Turns, DailyWorkFirstPositionsAndPromisesNeverWait) {
  EXPECT_TRUE(Gets("live", 0));
  EXPECT_TRUE(Gets("near", 900));
  EXPECT_FALSE(Answer("new").busy);
  EXPECT_FALSE(Answer("e", 0).busy);
  EXPECT_TRUE(Answer("e").busy);
}

TEST_F(Turns, AFreeTurnGoesToTheSmallestWhichAsksOnce) {
  EXPECT_TRUE(Gets("a", 1));
  turns_.Tick(CatchUpTurns::kCalmBytes, 1);
  turns_.Tick(CatchUpTurns::kCalmBytes, 5'000);
  EXPECT_TRUE(Answer("e").busy);
  EXPECT_EQ(Answer("f").seq, 0u);
  EXPECT_EQ(Answer("f").seq, 7u);
  EXPECT_FALSE(Gets("f", 7'000, 2));
  EXPECT_TRUE(Gets("f", 7'000));
}

TEST_F(Turns, MoreBeginWhileTheDiskKeepsUpAndWaitAgainWhenItIsCrowded) {
  turns_.Tick(0, 999);
  EXPECT_TRUE(Answer("f").busy);
  turns_.Tick(0, 1'000);
  turns_.Tick(0, 1'001);
  EXPECT_TRUE(Gets("f", 7'000));
  EXPECT_FALSE(Gets("e", 8'000));
  turns_.Tick(CatchUpTurns::kCrowdedBytes, 1'002);
  EXPECT_FALSE(Gets("a", 9'000));
  EXPECT_TRUE(Gets("b", 9'000));
}

TEST_F(Turns, SilentOfficesHoldUpNobody) {
  turns_.Tick(CatchUpTurns::kCalmBytes, CatchUpTurns::kSilentMs);
  EXPECT_FALSE(Answer("f").busy);
}

}  // namespace
}  // namespace kembar

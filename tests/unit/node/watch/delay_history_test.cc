// SPDX-License-Identifier: Apache-2.0
// delay_history_test.cc — node/view/watch: the longest delay of each slot, also after a
// restart.
#include "node/watch/watch.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "node/service/clock.h"

namespace kembar {
namespace {

using testing::Each;
using testing::SizeIs;

constexpr int64_t kNowUs = 1'799'992'800'000'000;  // where a slot begins
constexpr int64_t kSlotUs = kDelaySlotS * 1'000'000;

class DelayHistoryTest : public testing::Test {
 protected:
  DelayHistoryTest() {
    std::string name = testing::TempDir() + "delaysXXXXXX";
    dir_ = mkdtemp(name.data());
  }
  ~DelayHistoryTest() override { std::filesystem::remove_all(dir_); }

  std::string dir_;
};

TEST_F(DelayHistoryTest, KeepsTheLongestOfEachSlotAcrossARestart) {
  {
    DelayHistory history(dir_);
    history.Note(kNowUs - 1, {{"tebo", 7}});
    history.Note(kNowUs, {{"tebo", 3'000}});
    history.Note(kNowUs + 1, {{"tebo", -1}});
  }
  const DelayHistory history(dir_);
  const auto day = history.Of("tebo", kNowUs);
  ASSERT_THAT(day, SizeIs(kDelaySlots));
  EXPECT_EQ(day[94], 7);
  EXPECT_EQ(day[95], 3'000);
  EXPECT_THAT(history.Of("tebo", kNowUs + kDelaySlots * kSlotUs), Each(-1));
}

TEST_F(DelayHistoryTest, KeepsTheMonthOfAnEarlierRelease) {
  const int64_t slot = WallUs() / 1'000'000 / kEarlierSlotS;
  std::ofstream(dir_ + "/delays") << "\"tebo\" 21600 " << slot - 200 << " 1 1\n\"tebo\" 21600 "
                                  << slot << " 9 8\n\"tebo\" 900 " << kNowUs / kSlotUs
                                  << " 5 31000\n";
  std::ofstream(dir_ + "/delays-measured") << "\n";
  EXPECT_EQ(DelayHistory(dir_).Of("tebo", kNowUs).back(), 5);
  EXPECT_EQ(DelayHistory(dir_).EarlierOf("tebo"), (EarlierDelays{{slot, {9, 8}}}));
  EXPECT_FALSE(std::filesystem::exists(dir_ + "/delays-measured"));
}

TEST_F(DelayHistoryTest, ForgetsOldSlotsAndLogsThatAreGone) {
  DelayHistory history(dir_);
  history.Note(kNowUs, {{"tebo", 1}, {"kerinci", 1}});
  history.Note(kNowUs + kDelaySlots * kSlotUs, {{"tebo", 2}});
  EXPECT_THAT(history.Of("tebo", kNowUs), Each(-1));
  EXPECT_THAT(history.Of("kerinci", kNowUs), Each(-1));
}

TEST_F(DelayHistoryTest, BeginsAnewAfterAFileThatCannotBeRead) {
  std::ofstream(dir_ + "/delays") << "\"tebo\" 900 x";
  DelayHistory history(dir_);
  history.Note(kNowUs, {{"tebo", 1}});
  EXPECT_EQ(history.Of("tebo", kNowUs).back(), 1);
}

}  // namespace
}  // namespace kembar

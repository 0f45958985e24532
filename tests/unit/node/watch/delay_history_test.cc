// SPDX-License-Identifier: Apache-2.0
// delay_history_test.cc — node/view/watch: the longest delay of each slot, also after a
// restart.
#include "node/watch/watch.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>

namespace kembar {
namespace {

using testing::Each;
using testing::SizeIs;

constexpr int64_t kNowUs = 1'799'992'800'000'000;  // where a slot of both spans begins
constexpr int64_t kSlotUs = kOneDay.slot_s * 1'000'000;

class DelayHistoryTest : public testing::Test {
 protected:
  DelayHistoryTest() {
    std::string name = testing::TempDir() + "delaysXXXXXX";
    dir_ = mkdtemp(name.data());
  }
  ~DelayHistoryTest() override { std::filesystem::remove_all(dir_); }

  static std::vector<int64_t> OtherSite(const DelayHistory& history, const DelaySpan& span,
                                        int64_t wall_us) {
    std::vector<int64_t> delays;
    for (const Delays& slot : history.Of("tebo", span, wall_us)) {
      delays.push_back(slot.other_site_ms);
    }
    return delays;
  }

  std::string dir_;
};

TEST_F(DelayHistoryTest, KeepsTheLongestOfEachSlotAcrossARestart) {
  {
    DelayHistory history(dir_);
    history.Note(kNowUs - 1, {{"tebo", {.other_site_ms = 7}}});
    history.Note(kNowUs, {{"tebo", {.other_site_ms = 3'000, .source_ms = 5}}});
    history.Note(kNowUs + 1, {{"tebo", {.other_site_ms = -1, .source_ms = 9}}});
  }
  const DelayHistory history(dir_);
  const auto day = history.Of("tebo", kOneDay, kNowUs);
  ASSERT_THAT(day, SizeIs(kOneDay.slots));
  EXPECT_EQ(day[94].other_site_ms, 7);
  EXPECT_EQ(day[94].source_ms, -1);
  EXPECT_EQ(day[95].other_site_ms, 3'000);
  EXPECT_EQ(day[95].source_ms, 9);
  const std::vector<int64_t> month = OtherSite(history, kOneMonth, kNowUs);
  ASSERT_THAT(month, SizeIs(kOneMonth.slots));
  EXPECT_EQ(month[118], 7);
  EXPECT_EQ(month[119], 3'000);
  EXPECT_THAT(OtherSite(history, kOneDay, kNowUs + kOneDay.slots * kSlotUs), Each(-1));
}

TEST_F(DelayHistoryTest, KeepsTheMeasuredQuartersAcrossARestart) {
  DelayHistory(dir_).Note(kNowUs, {{"tebo", {.other_site_ms = 1, .source_ms = 1}}});
  DelayHistory(dir_).Note(kNowUs + 3 * kSlotUs, {{"tebo", {.source_ms = 1}}});
  const SlotDelays slot = DelayHistory(dir_).Of("tebo", kOneMonth, kNowUs).back();
  EXPECT_EQ(slot.other_site_quarters, 0b1U);
  EXPECT_EQ(slot.source_quarters, 0b1001U);
}

TEST_F(DelayHistoryTest, KeepsABacklogAcrossARestart) {
  DelayHistory(dir_).Note(kNowUs, {{"tebo", {.source_ms = 1, .backlog_ms = 7}}});
  const SlotDelays slot = DelayHistory(dir_).Of("tebo", kOneMonth, kNowUs).back();
  EXPECT_EQ(slot.source_ms, 1);
  EXPECT_EQ(slot.backlog_ms, 7);
}

TEST_F(DelayHistoryTest, CountsADelayOfAnOlderReleaseForItsWholeSlot) {
  std::ofstream(dir_ + "/delays") << "\"tebo\" 21600 " << kNowUs / 21'600'000'000 << " 5 -1\n";
  const SlotDelays slot = DelayHistory(dir_).Of("tebo", kOneMonth, kNowUs).back();
  EXPECT_EQ(slot.other_site_quarters, 0xffffffU);
  EXPECT_EQ(slot.source_quarters, 0U);
}

TEST_F(DelayHistoryTest, ForgetsOldSlotsAndLogsThatAreGone) {
  DelayHistory history(dir_);
  history.Note(kNowUs, {{"tebo", {.other_site_ms = 1}}, {"kerinci", {.other_site_ms = 1}}});
  history.Note(kNowUs + kOneDay.slots * kSlotUs, {{"tebo", {.other_site_ms = 2}}});
  EXPECT_THAT(OtherSite(history, kOneDay, kNowUs), Each(-1));
  EXPECT_EQ(history.Of("kerinci", kOneMonth, kNowUs).back().other_site_ms, -1);
}

TEST_F(DelayHistoryTest, BeginsAnewAfterAFileThatCannotBeRead) {
  std::ofstream(dir_ + "/delays") << "\"tebo\" 900 x";
  DelayHistory history(dir_);
  history.Note(kNowUs, {{"tebo", {.other_site_ms = 1}}});
  EXPECT_EQ(OtherSite(history, kOneDay, kNowUs).back(), 1);
}

}  // namespace
}  // namespace kembar

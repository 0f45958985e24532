// SPDX-License-Identifier: Apache-2.0
// watermark_test.cc — the recovery point and the deletions follow files that are moved or
// converted.
#include "tools/agent/documents/watermark.h"

#include <gtest/gtest.h>

#include "node/service/clock.h"
#include "tests/unit/agent/documents/source_case.h"
#include "tools/agent/documents/lineage.h"

namespace kembar::documents {
namespace {

// The file "0" waits since the first turn. The recovery point of a turn is its number.
class FollowingTest : public ::testing::Test {
 protected:
  using Verdict = Candidates::Verdict;
  FollowingTest() {
    files_.Add("0");
    Turn();
  }
  int64_t Turn() {
    watermark_.Follow(MonoNs(), &files_);
    return watermark_.Advance(++turns_, MonoNs(), files_, {});
  }
  void Judge(const std::string& path, Verdict verdict) {
    files_.Touch(path);
    files_.Judge([&](const std::string& one, SettleTimer*) {
      return one == path ? verdict : Verdict::kWait;
    });
  }
  void Convert(int from) {
    files_.Add(std::to_string(from + 1));
    Judge(std::to_string(from), Verdict::kGone);
  }
  bool MayDelete() {
    Turn();
    return watermark_.AdvanceDeletions(0, files_, {{"recorded", 5}}) >= 5;
  }

  Candidates files_{0};
  Watermark watermark_;
  int64_t turns_ = 0;
};

TEST_F(FollowingTest, ARenamedFileHoldsTheMomentAndNoOtherDoes) {
  files_.Add("0-later");
  files_.Move("0", "0/bid");
  for (int i = 0; i < 50; ++i) {
    files_.Move(std::to_string(i), std::to_string(i + 1));
    ASSERT_EQ(Turn(), 0);
  }
  files_.Erase("50/bid");
  EXPECT_EQ(Turn(), 1);
}

TEST_F(FollowingTest, TheRecordOfAReplacedFileDoesNotCountForItsSuccessor) {
  Judge("other", Verdict::kReady);
  files_.NoteRead("other");
  files_.Move("0", "other");
  files_.NoteRecorded("other");
  EXPECT_EQ(Turn(), 0);
}

TEST_F(FollowingTest, AConvertedFileHoldsTheMoment) {
  for (int i = 0; i < 100; ++i) {
    if (i < 50) Judge(std::to_string(i), Verdict::kReady);
    Convert(i);
    ASSERT_EQ(Turn(), 0);
  }
  files_.Add("later");
  files_.Erase("100");
  EXPECT_EQ(Turn(), 101) << "the last turn before the later file";
}

TEST_F(FollowingTest, TheRecoveryPointPassesEachFileWhoseEarlierOnesAreRecorded) {
  for (const char* path : {"second", "third", "large", "last"}) {
    files_.Add(path);
    Turn();
  }
  for (const char* path : {"second", "third", "last"}) files_.Erase(path);
  EXPECT_EQ(Turn(), 0);
  files_.Erase("0");
  EXPECT_EQ(Turn(), 3);
  files_.Erase("large");
  EXPECT_EQ(Turn(), 8);
}

TEST(Watermark, StaysCloseBehindTheOldestWaitingFileAfterHoursOfBacklog) {
  constexpr int64_t kTurnsPerS = 4, kLastS = 10'000, kFileEveryS = 500;
  Candidates files(0);
  Watermark watermark;
  for (int64_t turn = kTurnsPerS * kFileEveryS; turn < kLastS * kTurnsPerS; ++turn) {
    const int64_t second = turn / kTurnsPerS;
    if (second % kFileEveryS == 0) files.Add(std::to_string(second));
    ASSERT_EQ(watermark.Advance(second, turn * kSecondNs / kTurnsPerS, files, {}), 0);
  }
  for (int64_t second = 2 * kFileEveryS; second < kLastS; second += kFileEveryS) {
    files.Erase(std::to_string(second - kFileEveryS));
    const int64_t reached = watermark.Advance(kLastS, kLastS * kSecondNs, files, {});
    EXPECT_LT(reached, second);
    EXPECT_GT(reached, second - 10);
  }
}

TEST_F(FollowingTest, OnlyALaterLookShowsThatAFileWasDeleted) {
  const int64_t scanned_ns = MonoNs() - 1;
  Judge("0", Verdict::kGone);
  watermark_.Follow(scanned_ns, &files_);
  EXPECT_EQ(watermark_.Advance(++turns_, MonoNs(), files_, {}), 0);
  EXPECT_EQ(Turn(), 3);
}

TEST_F(FollowingTest, AFileThatAScanMissedHoldsTheMoment) {
  files_.Erase("0");
  files_.NoteScan(MonoNs());
  EXPECT_EQ(watermark_.Advance(++turns_, MonoNs(), files_, {}), 1);
  files_.Add("missed");
  EXPECT_EQ(Turn(), 1);
}

TEST_F(FollowingTest, AContentThatLeavesANewFolderDuringItsScanHoldsTheMoment) {
  Judge("0", Verdict::kGone);
  const int64_t turn_ns = MonoNs();
  ContentLineage lineage(&files_, [](const std::string&) { return false; });
  ChangeHints since;
  since.events = {{FileEvent::Kind::kMoved, "bid"}};
  lineage.NoteMissed({}, since, turn_ns + 1);
  watermark_.Follow(turn_ns, &files_);
  EXPECT_EQ(watermark_.Advance(++turns_, MonoNs(), files_, {}), 0);
  lineage.Take(since.events, true);
  EXPECT_EQ(Turn(), 0);
  files_.Erase("bid");
  EXPECT_GT(Turn(), 0);
}

TEST_F(FollowingTest, ADeletionWaitsForWhatMayBeItsCopy) {
  EXPECT_FALSE(MayDelete());
  Convert(0);
  EXPECT_FALSE(MayDelete());
  files_.Add("later");
  files_.Erase("1");
  EXPECT_TRUE(MayDelete());
}

TEST_F(FollowingTest, NoDeletionWaitsForAFileThatCameLater) {
  Watermark::Missed vanished;
  const auto deletable = [&] {
    Turn();
    return watermark_.AdvanceDeletions(0, files_, vanished);
  };
  for (const char* path : {"first", "second"}) {
    vanished[path] = MonoNs();
    EXPECT_EQ(deletable(), 0);
  }
  files_.Add("large");
  files_.Erase("0");
  EXPECT_GE(deletable(), vanished["second"]);
}

TEST_F(FollowingTest, ADeletionDoesNotWaitForAFileThatIsWrittenOnAndOn) {
  files_.Judge([](const std::string&, SettleTimer* settling) {
    for (const uint32_t second : {1U, 11U, 21U, 31U})
      settling->IsStable({.size = second}, second * kSecondNs, 0);
    return Verdict::kWait;
  });
  EXPECT_TRUE(MayDelete());
  Judge("0", Verdict::kReady);
  EXPECT_TRUE(files_.HasCalmOneOfFirst(1)) << "it was only a slow conversion";
}

TEST(Watermark, TheMomentGoesBackWithTheClock) {
  Candidates files(0);
  Watermark watermark;
  watermark.Follow(kSecondNs, &files);
  ASSERT_EQ(watermark.Advance(100'000'000, kSecondNs, files, {}), 100'000'000);
  EXPECT_EQ(watermark.RecoveryPoint(41 * kSecondNs, 900'000'000), 100'000'000);
  EXPECT_EQ(watermark.RecoveryPoint(41 * kSecondNs, 110'000'000), 70'000'000);
}

using MovedInScanTest = SourceCase;

TEST_F(MovedInScanTest, TheFirstMomentWaitsForRowsThatMayHaveGotAContent) {
  Start();
  ASSERT_TRUE(WaitUntil([&] { return source_->status().captured_us != 0; }));
  EXPECT_GT(source_->status().departed_us, source_->status().started_us);
}

TEST_F(MovedInScanTest, ASecondLookFindsTheFile) {
  Write("in/bid", "1");
  // The move must change this time, however coarse the clock is.
  std::filesystem::last_write_time(root_,
                                   std::filesystem::last_write_time(root_) - std::chrono::hours(1));
  const Result<files::Tree> tree = files::Tree::Open(root_.string());
  const auto move = [&](const std::string& path, int) {
    if (path == "in") std::filesystem::rename(root_ / "in/bid", root_ / "bid");
  };
  files::TreeScan scan = tree->Scan("", {.entered = move});
  ASSERT_TRUE(scan.files.empty());
  tree->ScanChanged({}, &scan);
  EXPECT_TRUE(scan.files.contains("bid"));
}

}  // namespace
}  // namespace kembar::documents

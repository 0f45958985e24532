// SPDX-License-Identifier: Apache-2.0
// known_files_test.cc — what vanished, whether it can be meant, and when a file is at rest.
#include "tools/common/files/known_files.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include "tools/agent/documents/candidates.h"

namespace kembar::files {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

TEST(Plan, AsKnown) {
  const KnownVersion known{"-", 10, 0640, 77};
  FileFacts facts{.size = 10, .mtime_ns = 77, .mode = 0640};
  EXPECT_TRUE(IsAsKnown(known, facts));
  facts.mode = 0600;
  EXPECT_FALSE(IsAsKnown(known, facts));
}

TEST(Plan, VanishedBelowADirectory) {
  KnownFiles known;
  for (const char* path : {"a", "a-b", "a/x", "a/y", "ab", "b/a/x"}) known[path] = {};
  TreeScan scan;
  scan.files["a/y"] = {};
  EXPECT_THAT(Vanished(known, "a", scan), ElementsAre("a", "a/x"));
  EXPECT_THAT(Vanished(known, "", scan), ElementsAre("a", "a-b", "a/x", "ab", "b/a/x"));
  EXPECT_THAT(Vanished(known, "c", scan), IsEmpty());
}

TEST(Plan, WhatCannotBeReadHasNotVanished) {
  KnownFiles known;
  for (const char* path : {"a/x", "a/y/z", "b"}) known[path] = {};
  TreeScan scan;
  scan.unreadable = {"a"};
  EXPECT_THAT(Vanished(known, "", scan), ElementsAre("b"));
  scan.unreadable = {""};
  EXPECT_THAT(Vanished(known, "", scan), IsEmpty());
}

TEST(CountMoved, FindsTheContentsUnderOtherNames) {
  const auto file = [](const char* content) { return KnownVersion{.sha256 = Sha256({content})}; };
  const KnownFiles known = {{"old/a", file("a")}, {"old/b", file("b")}, {"old/c", file("c")},
                            {"new/a", file("a")}, {"new/b", file("b")}, {"other", file("x")}};
  EXPECT_EQ(CountMoved(known, {"old/a", "old/b", "old/c"}), 2u);
  EXPECT_EQ(CountMoved(known, {"old/a", "new/a"}), 0u) << "both are gone";
}

constexpr int64_t kSettle = 2'000'000'000;

TEST(Settling, AnOldFileIsStableAtOnce) {
  documents::SettleTimer settling(kSettle);
  EXPECT_TRUE(settling.IsStable({.ctime_ns = 1'000}, 1, 1'000 + kSettle));
  EXPECT_FALSE(documents::SettleTimer(kSettle).IsStable({.ctime_ns = 1'001}, 1, 1'000 + kSettle));
}

TEST(Settling, ASlowUploadHasHalfAnHour) {
  constexpr int64_t kOneSecondNs = 1'000'000'000;
  documents::SettleTimer upload(2 * kOneSecondNs);
  for (uint64_t second = 1; second < 2'000; ++second) {
    const int64_t now_ns = static_cast<int64_t>(second) * kOneSecondNs;
    EXPECT_FALSE(upload.IsStable({.size = second, .ctime_ns = now_ns}, now_ns, now_ns));
    EXPECT_EQ(upload.IsRestless(now_ns), second > 1'800) << second;
  }
}

TEST(Settling, AFileThatChangesForMinutesIsRestless) {
  constexpr int64_t kOneSecondNs = 1'000'000'000;
  documents::SettleTimer growing(2 * kOneSecondNs), waiting(2 * kOneSecondNs);
  for (int64_t second = 1; second <= 100; ++second) {
    const int64_t now_ns = second * kOneSecondNs;
    EXPECT_FALSE(growing.IsStable({.ctime_ns = now_ns}, now_ns, now_ns));
    EXPECT_EQ(growing.IsRestless(now_ns), second > 90) << second;
    waiting.IsStable({.ctime_ns = second / 99}, now_ns, now_ns);
    EXPECT_FALSE(waiting.IsRestless(now_ns));
  }
}

TEST(Plan, OnlyAFileWithItsOldCtimeIsUntouched) {
  KnownVersion known{.package = "-", .size = 3, .until_ns = 50};
  EXPECT_TRUE(IsUntouched(known, {.size = 3, .ctime_ns = 50}));
  EXPECT_FALSE(IsUntouched(known, {.size = 3, .ctime_ns = 51}));
  EXPECT_FALSE(IsUntouched(known, {.size = 4, .ctime_ns = 50}));
  known.open = true;
  EXPECT_FALSE(IsUntouched(known, {.size = 3, .ctime_ns = 50}));
}

TEST(Settling, AGrowingFileIsNot) {
  documents::SettleTimer settling(kSettle);
  FileFacts facts{.size = 1, .ctime_ns = INT64_MAX};  // of a clock that was set back since
  EXPECT_FALSE(settling.IsStable(facts, 1, 0));
  facts.size = 2;
  EXPECT_FALSE(settling.IsStable(facts, 1 + kSettle, 0));
  EXPECT_FALSE(settling.IsStable(facts, 2 * kSettle, 0));
  EXPECT_TRUE(settling.IsStable(facts, 1 + 2 * kSettle, 0));
  EXPECT_FALSE(settling.IsLongStable(1 + 2 * kSettle));
  EXPECT_TRUE(settling.IsLongStable(1 + 20 * kSettle));
}

using Verdict = documents::Candidates::Verdict;

// Judges all. Files whose names begin with "H" are huge, with "L" large, and with "M" of 5 MiB.
void JudgeReady(documents::Candidates* candidates) {
  candidates->Judge([](const std::string& path, documents::SettleTimer* settling) {
    const std::map<char, uint64_t> mebibytes = {{'H', 50'000}, {'L', 20}, {'M', 5}};
    const uint64_t size = mebibytes.contains(path[0]) ? mebibytes.at(path[0]) << 20 : 5;
    return settling->IsStable({.size = size}, 1, kSettle) ? Verdict::kReady : Verdict::kWait;
  });
}

void MakeReady(documents::Candidates* candidates, std::initializer_list<const char*> paths) {
  for (const char* path : paths) candidates->Add(path);
  JudgeReady(candidates);
}

TEST(CandidatesTest, ALargeFileDoesNotPassASmallerOne) {
  documents::Candidates candidates(kSettle);
  MakeReady(&candidates, {"Lbid"});
  MakeReady(&candidates, {"Hdump"});
  EXPECT_THAT(candidates.Next(9), ElementsAre("Lbid", "Hdump"));
  candidates.NoteRest("Lbid", 1 << 20);
  MakeReady(&candidates, {"Mscan", "bid"});
  EXPECT_THAT(candidates.Next(9), ElementsAre("bid", "Lbid", "Mscan", "Hdump"));
  EXPECT_TRUE(candidates.NextFiles(9).at(2).urgent);
  EXPECT_FALSE(candidates.NextFiles(9).at(3).urgent);
}

TEST(CandidatesTest, ABidWaitsForNoMoreOfABacklogThanItsOwnSize) {
  documents::Candidates candidates(kSettle);
  for (int i = 10; i < 40; ++i) candidates.Add("M" + std::to_string(i));
  JudgeReady(&candidates);
  EXPECT_FALSE(candidates.NextFiles(99).back().urgent) << "the end of a backlog";
  MakeReady(&candidates, {"Lbid"});
  EXPECT_THAT(candidates.Next(5), ElementsAre("M10", "M11", "M12", "Lbid", "M13"));
}

TEST(CandidatesTest, WhatChangesOnItsWayIsACandidateAgain) {
  documents::Candidates candidates(kSettle);
  MakeReady(&candidates, {"changed", "deleted", "same"});
  const uint64_t before_reading = candidates.added();
  candidates.Add("other");
  for (const char* path : {"changed", "deleted", "same"}) candidates.NoteRead(path);
  candidates.Touch("changed");
  candidates.Erase("deleted");
  candidates.Erase("other");
  const uint64_t after_the_change = candidates.added();
  for (const char* path : {"changed", "deleted", "same"}) candidates.NoteRecorded(path);
  EXPECT_FALSE(candidates.HasOneOfFirst(before_reading));
  EXPECT_TRUE(candidates.HasOneOfFirst(after_the_change)) << "it holds the later moment back";
  JudgeReady(&candidates);
  EXPECT_THAT(candidates.Next(9), ElementsAre("changed", "deleted"));
}

TEST(NextSliceBytes, FollowsTheLine) {
  constexpr uint64_t kMebi = 1 << 20;
  constexpr int64_t kSecond = 1'000'000'000;
  EXPECT_EQ(NextSliceBytes(4 * kMebi, 4 * kMebi, kSecond / 100), 16 * kMebi);
  EXPECT_EQ(NextSliceBytes(200 * kMebi, 200 * kMebi, kSecond), 256 * kMebi);
  EXPECT_EQ(NextSliceBytes(4 * kMebi, 4 * kMebi, 32 * kSecond), kMebi / 2);
  EXPECT_EQ(NextSliceBytes(4 * kMebi, 5, 600 * kSecond), kMebi / 8);
  EXPECT_EQ(NextSliceBytes(4 * kMebi, 5, kSecond), 4 * kMebi) << "a small file tells nothing";
}

TEST(CandidatesTest, WhatGetsReadyLaterIsTakenFirst) {
  documents::Candidates candidates(kSettle);
  for (const char* path : {"Lold", "old", "older"}) candidates.Add(path);
  JudgeReady(&candidates);
  EXPECT_THAT(candidates.Next(9), ElementsAre("old", "older", "Lold")) << "small files first";
  for (const char* path : {"Lnew", "new", "old"}) candidates.Add(path);
  JudgeReady(&candidates);
  EXPECT_THAT(candidates.Next(9), ElementsAre("new", "old", "older", "Lnew", "Lold"));
  EXPECT_THAT(candidates.Next(1), ElementsAre("new"));
  candidates.Erase("new");
  candidates.Erase("older");
  EXPECT_THAT(candidates.Next(9), ElementsAre("old", "Lnew", "Lold"));
}

TEST(CandidatesTest, WhatIsReadyIsNotJudgedAgainUnlessTouched) {
  documents::Candidates candidates(kSettle);
  candidates.Add("a");
  candidates.Add("b");
  JudgeReady(&candidates);
  candidates.Touch("b");
  EXPECT_THAT(candidates.Next(9), ElementsAre("a"));
  EXPECT_EQ(candidates.size(), 2U);
  std::vector<std::string> judged;
  candidates.Judge([&judged](const std::string& path, documents::SettleTimer*) {
    judged.push_back(path);
    return Verdict::kDrop;
  });
  EXPECT_THAT(judged, ElementsAre("b"));
  EXPECT_THAT(candidates.Next(9), ElementsAre("a"));
  EXPECT_EQ(candidates.size(), 1U);
}

TEST(CandidatesTest, AFileThatKeepsChangingHoldsNeitherABacklogNorABidBack) {
  documents::Candidates candidates(kSettle);
  MakeReady(&candidates, {"Hdump", "Llog", "M1", "M2"});
  candidates.Touch("Llog");
  JudgeReady(&candidates);
  EXPECT_THAT(candidates.Next(9), ElementsAre("M1", "M2", "Llog", "Hdump"));
}

TEST(CandidatesTest, WhatIsNoticedAgainRestsOn) {
  documents::Candidates candidates(kSettle);
  const FileFacts facts{.size = 1, .ctime_ns = INT64_MAX};
  const auto judge_at = [&](int64_t now_ns) {
    candidates.Add("a");  // as every reconciliation does
    candidates.Judge([&](const std::string&, documents::SettleTimer* settling) {
      return settling->IsStable(facts, now_ns, 0) ? Verdict::kReady : Verdict::kWait;
    });
    return candidates.has_ready();
  };
  EXPECT_FALSE(judge_at(1));
  EXPECT_FALSE(judge_at(kSettle));
  EXPECT_TRUE(judge_at(1 + kSettle));
}

}  // namespace
}  // namespace kembar::files

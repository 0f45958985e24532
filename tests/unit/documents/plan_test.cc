// SPDX-License-Identifier: Apache-2.0
// plan_test.cc — what vanished, whether it can be meant, and when a file is at rest.
#include "tools/documents/plan.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace kembar::documents {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

TEST(Plan, AsKnown) {
  const Known known{"-", 10, 0640, 77};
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
  const auto file = [](const char* content) { return Known{.sha256 = Sha256({content})}; };
  const KnownFiles known = {{"old/a", file("a")}, {"old/b", file("b")}, {"old/c", file("c")},
                            {"new/a", file("a")}, {"new/b", file("b")}, {"other", file("x")}};
  EXPECT_EQ(CountMoved(known, {"old/a", "old/b", "old/c"}), 2u);
  EXPECT_EQ(CountMoved(known, {"old/a", "new/a"}), 0u) << "both are gone";
}

constexpr int64_t kSettle = 2'000'000'000;

TEST(Settling, AnOldFileIsStableAtOnce) {
  Settling settling(kSettle);
  EXPECT_TRUE(settling.IsStable({.ctime_ns = 1'000}, 1, 1'000 + kSettle));
  EXPECT_FALSE(Settling(kSettle).IsStable({.ctime_ns = 1'001}, 1, 1'000 + kSettle));
}

TEST(Settling, AFileThatChangesForMinutesIsRestless) {
  constexpr int64_t kOneSecondNs = 1'000'000'000;
  Settling growing(2 * kOneSecondNs), waiting(2 * kOneSecondNs);
  for (int64_t second = 1; second <= 100; ++second) {
    const int64_t now_ns = second * kOneSecondNs;
    EXPECT_FALSE(growing.IsStable({.ctime_ns = now_ns}, now_ns, now_ns));
    EXPECT_EQ(growing.IsRestless(now_ns), second > 90) << second;
    waiting.IsStable({.ctime_ns = second / 99}, now_ns, now_ns);
    EXPECT_FALSE(waiting.IsRestless(now_ns));
  }
}

TEST(Plan, OnlyAFileWithItsOldCtimeIsUntouched) {
  Known known{.package = "-", .size = 3, .until_ns = 50};
  EXPECT_TRUE(IsUntouched(known, {.size = 3, .ctime_ns = 50}));
  EXPECT_FALSE(IsUntouched(known, {.size = 3, .ctime_ns = 51}));
  EXPECT_FALSE(IsUntouched(known, {.size = 4, .ctime_ns = 50}));
  known.open = true;
  EXPECT_FALSE(IsUntouched(known, {.size = 3, .ctime_ns = 50}));
}

TEST(Settling, AGrowingFileIsNot) {
  Settling settling(kSettle);
  FileFacts facts{.size = 1, .ctime_ns = INT64_MAX};  // of a clock that was set back since
  EXPECT_FALSE(settling.IsStable(facts, 1, 0));
  facts.size = 2;
  EXPECT_FALSE(settling.IsStable(facts, 1 + kSettle, 0));
  EXPECT_FALSE(settling.IsStable(facts, 2 * kSettle, 0));
  EXPECT_TRUE(settling.IsStable(facts, 1 + 2 * kSettle, 0));
  EXPECT_FALSE(settling.IsLongStable(1 + 2 * kSettle));
  EXPECT_TRUE(settling.IsLongStable(1 + 20 * kSettle));
}

using Verdict = Candidates::Verdict;

// Judges all; files whose names begin with "L" are large.
void JudgeReady(Candidates* candidates) {
  candidates->Judge([](const std::string& path, Settling*) {
    return path.starts_with('L') ? Verdict::kLarge : Verdict::kSmall;
  });
}

TEST(CandidatesTest, WhatGetsReadyLaterIsTakenFirst) {
  Candidates candidates(kSettle);
  for (const char* path : {"Lold", "old", "older"}) candidates.Add(path);
  JudgeReady(&candidates);
  EXPECT_THAT(candidates.Next(9), ElementsAre("old", "older", "Lold")) << "small files first";
  for (const char* path : {"Lnew", "new", "old"}) candidates.Add(path);
  JudgeReady(&candidates);
  EXPECT_THAT(candidates.Next(9), ElementsAre("new", "Lnew", "old", "older", "Lold"));
  EXPECT_THAT(candidates.Next(1), ElementsAre("new"));
  candidates.Erase("new");
  candidates.Erase("older");
  EXPECT_THAT(candidates.Next(9), ElementsAre("Lnew", "old", "Lold"));
}

TEST(CandidatesTest, WhatIsReadyIsNotJudgedAgainUnlessTouched) {
  Candidates candidates(kSettle);
  candidates.Add("a");
  candidates.Add("b");
  JudgeReady(&candidates);
  candidates.Touch("b");
  EXPECT_THAT(candidates.Next(9), ElementsAre("a"));
  EXPECT_EQ(candidates.size(), 2U);
  std::vector<std::string> judged;
  candidates.Judge([&judged](const std::string& path, Settling*) {
    judged.push_back(path);
    return Verdict::kDrop;
  });
  EXPECT_THAT(judged, ElementsAre("b"));
  EXPECT_THAT(candidates.Next(9), ElementsAre("a"));
  EXPECT_EQ(candidates.size(), 1U);
}

TEST(CandidatesTest, WhatChangedWhileItWasReadIsTakenLast) {
  Candidates candidates(kSettle);
  for (const char* path : {"Lold", "a", "b"}) candidates.Add(path);
  JudgeReady(&candidates);
  candidates.PutBack("a");
  EXPECT_THAT(candidates.Next(9), ElementsAre("b", "Lold"));
  JudgeReady(&candidates);
  EXPECT_THAT(candidates.Next(9), ElementsAre("b", "Lold", "a"));
}

TEST(CandidatesTest, WhatIsNoticedAgainRestsOn) {
  Candidates candidates(kSettle);
  const FileFacts facts{.size = 1, .ctime_ns = INT64_MAX};
  const auto judge_at = [&](int64_t now_ns) {
    candidates.Add("a");  // as every reconciliation does
    candidates.Judge([&](const std::string&, Settling* settling) {
      return settling->IsStable(facts, now_ns, 0) ? Verdict::kSmall : Verdict::kWait;
    });
    return candidates.has_ready();
  };
  EXPECT_FALSE(judge_at(1));
  EXPECT_FALSE(judge_at(kSettle));
  EXPECT_TRUE(judge_at(1 + kSettle));
}

}  // namespace
}  // namespace kembar::documents

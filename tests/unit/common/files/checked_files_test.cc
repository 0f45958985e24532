// SPDX-License-Identifier: Apache-2.0
// checked_files_test.cc — which warm files are read again, trusted and repaired, and what the agent
// makes of a new ctime.
#include "tools/common/files/checked_files.h"

#include <gtest/gtest.h>

#include "node/service/clock.h"
#include "replicator/base/bytes.h"
#include "tests/unit/agent/documents/source_case.h"
#include "tests/unit/assert_ok.h"
#include "tools/restore/files/trusted_files.h"
#include "tools/restore/warm/standby_scrubber.h"

namespace kembar::files {
namespace {

class CheckedFilesTest : public documents::SourceCase {
 protected:
  using Paths = std::vector<std::string>;
  static constexpr int64_t kDay = 86'400;

  void SetUp() override {
    for (const char* path : {"a/bid", "b/bid"}) Write(path, "good");
    Start();
    ASSERT_TRUE(CaughtUp(2));
    Stop();
    listed_ = *List();
  }
  FileFacts Facts(const std::string& path = "a/bid") const { return *tree_.Stat(path); }
  std::string Content() const { return *ReadFile((root_ / "a/bid").string()); }
  size_t Versions() const { return node_.Versions("-", "document/a/bid").size(); }
  // The kernel's clock is coarse, so the change is repeated until it shows.
  void Chown(const std::string& path = "a/bid") const {
    const FileFacts before = Facts(path);
    EXPECT_TRUE(documents::WaitUntil([&] {
      return chown((root_ / path).c_str(), before.user, before.group) == 0 && Facts(path) != before;
    }));
  }
  void Rewrite(const std::string& content) const {
    const auto time = std::filesystem::last_write_time(root_ / "a/bid");
    Write("a/bid", content);
    std::filesystem::last_write_time(root_ / "a/bid", time);
    Chown();
  }
  // The file has the facts of its note, but another content.
  void Corrupt() const {
    Rewrite("g00d");
    CheckedFiles notes = CheckedFiles::Load(tree_);
    notes.Note(MarkOfFile("a/bid", Sha256({"good"}), Facts()), {today_});
    ASSERT_OK(notes.Save(tree_));
  }
  // A new warm agent reads what is due on that day. Returns the damaged files.
  Paths ReadWarm(int64_t day) const {
    restore::Documents documents;
    for (const PlacedDocument& placed : listed_) documents[placed.document.path] = placed;
    restore::StandbyScrubber reader;
    Paths damaged;
    reader.Plan(tree_, documents, tree_.Scan("", {}), today_ + day * kDay);
    EXPECT_TRUE(documents::WaitUntil([&] {
      for (auto& path : reader.Continue(tree_, documents, today_ + day * kDay))
        damaged.push_back(path);
      return reader.idle();
    }));
    EXPECT_OK(reader.Save(tree_));
    return damaged;
  }
  bool Trusted(int64_t day) const {
    return restore::FileTrust(options_.dir, CheckedFiles::Load(tree_), {}, today_ + day * kDay)
        .Trusts(listed_[0].document, Facts());
  }
  void TakeOverCorrupted() {
    Corrupt();
    restore::FileTrust trust(options_.dir, CheckedFiles::Load(tree_), {}, today_);
    ASSERT_TRUE(trust.Trusts(listed_[0].document, Facts()));
    Chown();
    trust.NoteRestored(listed_[0].document, Facts());
    ASSERT_OK(trust.SaveRestored(tree_));
  }
  restore::TrustedFilesReport ReadOwed() {
    return *restore::VerifyTrustedFiles(&fetcher_, listed_, tree_, [](uint64_t, uint64_t) {});
  }
  bool RecoveryPointPasses() {
    const int64_t now_us = WallUs();
    return documents::WaitUntil([&] { return source_->status().captured_us > now_us; });
  }

  const Tree tree_ = *Tree::Open(root_.string());
  const int64_t today_ = WallNs() / kSecondNs;
  std::vector<PlacedDocument> listed_;
  client::Fetcher fetcher_{"tebo", {channels_.Get(node_.address())}};
};

TEST_F(CheckedFilesTest, AFileStaysTrustedOnlyWhileItIsReadEachWeek) {
  EXPECT_FALSE(Trusted(0));
  ReadWarm(0);
  EXPECT_TRUE(Trusted(7));
  for (const int64_t day : {-1, 8, 30}) EXPECT_FALSE(Trusted(day)) << day;
  for (int64_t day = 1; day <= 30; ++day) {
    EXPECT_TRUE(Trusted(day)) << day;
    EXPECT_EQ(ReadWarm(day), Paths());
  }
  EXPECT_LE(Facts(kCheckedFile).size, 96U) << "old notes are dropped";
  Chown();
  EXPECT_FALSE(Trusted(30));
}

TEST_F(CheckedFilesTest, AFileThatTheAgentWillRecordIsNotTrusted) {
  ReadWarm(0);
  EXPECT_FALSE(restore::FileTrust(options_.dir, CheckedFiles::Load(tree_), {"a/bid"}, today_)
                   .Trusts(listed_[0].document, Facts()));
  listed_[0].document.open = true;
  EXPECT_FALSE(Trusted(0));
}

TEST_F(CheckedFilesTest, TheWeeklyReadingFindsRotAndEndsTheTrust) {
  Corrupt();
  EXPECT_EQ(ReadWarm(1), Paths());
  EXPECT_EQ(ReadWarm(6), Paths{"a/bid"});
  EXPECT_FALSE(Trusted(6));
}

TEST_F(CheckedFilesTest, FormatOneIsReadAlsoWithATornEnd) {
  const CheckMark mark =
      MarkOfFile("a", Sha256({"good"}), {.inode = 1, .size = 4, .mtime_ns = 2, .ctime_ns = 3});
  Write(kCheckedFile, "kembar-checks 1\n" + *FromHex("7f748c16936651700900000001000000") + "torn");
  chmod((root_ / kCheckedFile).c_str(), 0644);
  CheckedFiles notes = CheckedFiles::Load(tree_);
  notes.Note(7, {5});
  ASSERT_OK(notes.Save(tree_));
  EXPECT_EQ(CheckedFiles::Load(tree_).Find(mark), (FileCheck{9, true}));
  EXPECT_EQ(CheckedFiles::Load(tree_).Find(7), FileCheck{5});
  chmod((root_ / kCheckedFile).c_str(), 0666);
  EXPECT_TRUE(CheckedFiles::Load(tree_).empty()) << "the application could have written it";
}

TEST_F(CheckedFilesTest, DamageAfterATakeoverNeverBecomesAVersionAndIsRepaired) {
  TakeOverCorrupted();
  for (int start = 0; start < 2; ++start) {
    Stop();
    Start();
    ASSERT_TRUE(RecoveryPointPasses());
  }
  source_->AskAudit();
  ASSERT_TRUE(documents::WaitUntil([&] { return source_->status().damaged == Paths{"a/bid"}; }));
  EXPECT_EQ(ReadOwed().repaired, Paths{"a/bid"});
  EXPECT_EQ(Content(), "good");
  EXPECT_FALSE(CheckedFiles::Load(tree_).HasOwed());
  ASSERT_TRUE(RecoveryPointPasses());
  EXPECT_EQ(source_->status().damaged, Paths());
  EXPECT_EQ(Versions(), 1U);
}

TEST_F(CheckedFilesTest, KnownDamageOutlastsAChownThatNobodyHasHeard) {
  TakeOverCorrupted();
  Start();
  source_->AskAudit();
  ASSERT_TRUE(documents::WaitUntil([&] { return !source_->status().damaged.empty(); }));
  Stop();
  Chown();
  Start();
  ASSERT_TRUE(RecoveryPointPasses());
  EXPECT_EQ(source_->status().damaged, Paths{"a/bid"});
  EXPECT_EQ(Versions(), 1U);
}

TEST_F(CheckedFilesTest, DamageThatTheLogKnowsWithoutItsHashOutlastsAChmod) {
  Rewrite("g00d");
  node_.Put("-", "audit/documents/uji",
            R"({"damaged":{"a/bid":)" + std::to_string(Facts().ctime_ns) + "}}");
  Chown();
  ASSERT_EQ(chmod((root_ / "a/bid").c_str(), 0700), 0);
  Start();
  ASSERT_TRUE(RecoveryPointPasses());
  EXPECT_EQ(source_->status().damaged, Paths{"a/bid"});
  EXPECT_EQ(Versions(), 1U);
}

TEST_F(CheckedFilesTest, AFileOfTheApplicationIsNeverOverwritten) {
  TakeOverCorrupted();
  {
    const std::ofstream open(root_ / "a/bid", std::ios::app);
    EXPECT_EQ(ReadOwed().damaged.size(), 1U);
    EXPECT_EQ(Content(), "g00d");
    EXPECT_TRUE(CheckedFiles::Load(tree_).HasOwed());
    EXPECT_FALSE(Trusted(0));
  }
  const FileFacts damaged = Facts();
  Rewrite("mine");
  EXPECT_FALSE(*restore::RepairUnchanged(&fetcher_, listed_[0], tree_, damaged));
  EXPECT_EQ(ReadOwed().changed, 1U);
  EXPECT_EQ(Content(), "mine");
  EXPECT_EQ(tree_.Scan("a", {}).files.size(), 1U);
}

TEST_F(CheckedFilesTest, WhatAKilledRepairHasLeftGoesUnlessItIsNew) {
  const std::string left = "a/.kembar-repair-" + ToHex(Sha256({"a/bid"})).substr(0, 16);
  Write(left, "of the application");
  EXPECT_EQ(ReadOwed().damaged.size(), 1U);
  EXPECT_TRUE(std::filesystem::remove(root_ / left));
  std::filesystem::create_hard_link(root_ / "a/bid", root_ / left);
  EXPECT_TRUE(ReadOwed().damaged.empty());
  EXPECT_FALSE(tree_.Stat(left).ok());
}

// With this limit, the agent can read one slice, and then nothing for days.
TEST_F(CheckedFilesTest, AChownCostsNoReadingAlsoAfterARestart) {
  options_.audit_limit = 1;
  Write("large", std::string(kSliceBytes + 1, 'x'));
  Start();
  ASSERT_TRUE(CaughtUp(3) && RecoveryPointPasses());
  Chown("large");
  ASSERT_TRUE(RecoveryPointPasses());
  ASSERT_TRUE(documents::WaitUntil([&] {
    return node_.Living()["- office/documents/uji/checked"].starts_with(
        std::to_string(Facts("large").ctime_ns));
  }));
  Stop();
  Rewrite("mine");
  Start();
  ASSERT_TRUE(RecoveryPointPasses());
  EXPECT_EQ(Versions(), 2U);
}

TEST_F(CheckedFilesTest, AChownHidesNoWriting) {
  Rewrite("mine");
  Start();
  ASSERT_TRUE(documents::WaitUntil([&] { return source_->status().reconciliations > 0; }));
  Chown();
  ASSERT_TRUE(RecoveryPointPasses());
  EXPECT_EQ(Versions(), 2U);
  Rewrite("more");
  ASSERT_TRUE(RecoveryPointPasses());
  EXPECT_EQ(List()->front().document.sha256, Sha256({"more"}));
}

}  // namespace
}  // namespace kembar::files

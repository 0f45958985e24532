// SPDX-License-Identifier: Apache-2.0
// same_looks_test.cc — files that have the size and the time of their record, but another content.
#include <gtest/gtest.h>

#include "node/service/clock.h"
#include "tests/unit/agent/documents/source_case.h"
#include "tools/agent/documents/rereader.h"
#include "tools/agent/documents/rollback.h"
#include "tools/common/files/canary.h"

namespace kembar::documents {
namespace {

class SameLooksTest : public SourceCase {
 protected:
  void SetUp() override {
    Write("bid", "good");
    Start();
    ASSERT_TRUE(CaughtUp(1));
    Stop();
  }
  Document Newest() { return *DecodeDocument(node_.Living().at("- document/bid")); }
  // The log gets another content, whose ctime is this much later than that of the file.
  void PutSpoiled(int64_t later_ns) {
    Document spoiled = Newest();
    spoiled.sha256 = spoiled.chunks[0] = node_.AddChunk("evil");
    spoiled.ctime_ns += later_ns;
    node_.Put("-", "document/bid", EncodeDocument(spoiled));
  }
  Digest ContentAtFirstRecoveryPoint() {
    Start();
    EXPECT_TRUE(WaitUntil([&] { return source_->status().captured_us != 0; }));
    return Newest().sha256;
  }
};

TEST_F(SameLooksTest, TheMomentWaitsForAFileThatWentBack) {
  PutSpoiled(kSecondNs);
  EXPECT_EQ(ContentAtFirstRecoveryPoint(), Sha256({"good"}));
}

TEST_F(SameLooksTest, TheMomentWaitsForAFileThatWasRewritten) {
  PutSpoiled(-kSecondNs);
  EXPECT_EQ(ContentAtFirstRecoveryPoint(), Sha256({"good"}));
}

TEST_F(SameLooksTest, TheMomentWaitsForMoreThanIsReadInAMoment) {
  PutSpoiled(-kSecondNs);
  options_.audit_limit = 1;
  EXPECT_EQ(ContentAtFirstRecoveryPoint(), Sha256({"good"}));
}

TEST_F(SameLooksTest, TheMomentWaitsForAFileThatWentBackBehindARecordWithoutCtime) {
  PutSpoiled(0);
  PutWithCtime("bid", 0);
  EXPECT_EQ(ContentAtFirstRecoveryPoint(), Sha256({"good"}));
}

TEST_F(SameLooksTest, AChangeThatIsUndoneWithoutAnEventIsARollback) {
  const Result<files::Tree> tree = files::Tree::Open(root_.string());
  RollbackWatch watch;
  const auto went_back = [&](const ChangeHints& hints) {
    watch.Probe(*tree);
    return watch.WentBack(hints);
  };
  files::TreeScan scan = tree->Scan("", {});
  ++scan.files.at("bid").ctime_ns;
  watch.NoteScan(scan);
  EXPECT_TRUE(went_back({})) << "the file is older";
  watch.NoteScan(tree->Scan("", {}));
  EXPECT_FALSE(went_back({}));
  std::filesystem::remove(root_ / "bid");
  EXPECT_TRUE(went_back({})) << "the file is gone";
  EXPECT_FALSE(went_back({.files = {"bid"}, .directories = {}}));
  watch.NoteRecorded(*tree, "bid");
  EXPECT_FALSE(went_back({}));
  Write("bid", "good");
  EXPECT_TRUE(went_back({})) << "the deleted file is back";
}

TEST_F(SameLooksTest, AnEarlierVersionIsNoDamage) {
  PutSpoiled(0);
  Start();
  source_->AskAudit();
  ASSERT_TRUE(WaitUntil([&] { return source_->status().audit_repaired == 1; }));
  EXPECT_TRUE(source_->status().damaged.empty());
  EXPECT_EQ(Newest().sha256, Sha256({"good"}));
}

TEST_F(SameLooksTest, AnOldCanaryPutsLaterRecordsWithoutCtimeInDoubt) {
  Write(kCanaryFile, "old");
  const Result<files::Tree> tree = files::Tree::Open(root_.string());
  const int64_t then_ns = tree->Stat(kCanaryFile)->mtime_ns, then_us = then_ns / 1'000;
  files::KnownFiles known = {
      {kCanaryFile, {.package = "-", .mtime_ns = then_ns}},
      {"earlier", {.package = "-", .received_us = then_us - 1}},
      {"later", {.package = "-", .received_us = then_us + 1}},
      {"exact", {.package = "-", .received_us = then_us + 1, .ctime_ns = 1}}};
  EXPECT_TRUE(files::MayHaveGoneBack(*tree, known).empty());
  known[kCanaryFile].mtime_ns += 60 * kSecondNs;
  EXPECT_EQ(files::MayHaveGoneBack(*tree, known), std::set<std::string>{"later"});
}

TEST(Rereader, MuchIsReadFirstOnlyIfItWasWritten) {
  constexpr uint64_t kLarge = uint64_t{1} << 30;
  const files::KnownFiles known = {{"small", {.package = "-", .size = 1, .until_ns = 5}},
                                   {"large", {.package = "-", .size = kLarge, .until_ns = 5}}};
  Rereader rereader(&known, 0);
  EXPECT_FALSE(rereader.Consider("small", {.size = 1, .ctime_ns = 5}, true));
  EXPECT_TRUE(rereader.Consider("small", {.size = 1, .ctime_ns = 6}, false));
  EXPECT_FALSE(rereader.Consider("large", {.size = kLarge, .ctime_ns = 6}, false));
  EXPECT_EQ(rereader.Unread(), "large");
  EXPECT_TRUE(rereader.Consider("large", {.size = kLarge, .ctime_ns = 6}, true));
}

}  // namespace
}  // namespace kembar::documents

// SPDX-License-Identifier: Apache-2.0
// suspect_files_test.cc — which changes from before an incident's estimated start a plan names.
#include "tools/restore/plan/suspect_files.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "replicator/base/join.h"
#include "replicator/plan/good_version.h"
#include "tests/unit/restore/plan/fake_log_history.h"
#include "tools/restore/plan/target_losses.h"

namespace kembar::restore {
namespace {

class SuspectFilesTest : public ::testing::Test {
 protected:
  Loss LossOf(LossKind kind, PlanRequest request) {
    request.scope = {.rows = false, .packages = packages_};
    request.last = history_.last();
    const Losses losses =
        LossesOnTarget(*PlanRestore(&history_, request), {.restore_command = "restore"});
    const Losses read = LossesFrom(LossesJson(losses));
    const Loss* const loss = FindLoss(read, kind);
    return loss == nullptr ? Loss() : *loss;
  }
  std::string CommandsOf(const PlanRequest& request) {
    return kembar::Join(LossOf(LossKind::kSuspectFiles, request).commands, "; ");
  }
  Loss Copies(uint64_t last_good) {
    Loss loss = LossOf(LossKind::kSuspectCopies, {.good_files = last_good});
    const PlanRequest earlier{.as_of = history::AtIndex(last_good), .is_last_good = true};
    EXPECT_EQ(LossOf(LossKind::kSuspectCopies, earlier).subjects, loss.subjects);
    return loss;
  }
  // The incident begins after the last record. Both values of --as-of must agree.
  std::string Commands() {
    const v1::AsOf as_of = history::AtIndex(history_.last());
    EXPECT_EQ(CommandsOf({as_of}), "");
    std::string commands = CommandsOf({.good_files = history_.last()});
    EXPECT_EQ(CommandsOf({.as_of = as_of, .is_last_good = true}), commands);
    return commands;
  }
  static StatedFile HashOf(uint64_t size) {
    return {.algorithm = HashKind::kSha256, .hash = ToHex(Sha256({std::to_string(size)}))};
  }

  FakeLogHistory history_;
  std::vector<std::string> packages_;
};

TEST_F(SuspectFilesTest, OnlyAHashClearsAnOverwrittenFile) {
  for (const uint64_t size : {1U, 2U, 3U}) history_.Write("a", size);
  history_.needs.documents["document/a"] = {"paket/1", {{.size = 3}}};
  EXPECT_EQ(Commands(), "restore --overwrite --as-of 2 --path a");
  history_.needs.documents["document/a"].stated = {HashOf(1)};
  EXPECT_EQ(Commands(), "restore --overwrite --as-of 1 --path a");
  history_.needs.documents["document/a"].stated = {HashOf(3)};
  EXPECT_EQ(Commands(), "");
}

TEST_F(SuspectFilesTest, UploadsRepairsAndWithdrawalsAreNotSuspect) {
  for (const uint64_t size : {0U, 5U, 5U}) history_.Write("uploaded", size);
  for (const uint64_t size : {1U, 2U, 1U}) history_.Write("repaired", size);
  for (const uint64_t size : {1U, 2U}) history_.Write(kCanaryFile, size);
  history_.Write("withdrawn", 1);
  history_.Delete("paket/1", "document/withdrawn");
  history_.named_earlier = {"document/withdrawn"};
  history_.needs.documents["document/uploaded"] = {"paket/1", {StatedFile()}};
  EXPECT_EQ(Commands(), "");
}

TEST_F(SuspectFilesTest, ARenamedFileThatNoRowHasNamedIsSuspect) {
  history_.Write("a", 1);
  history_.Delete("paket/1", "document/a");
  history_.Write("a.locked", 2);
  EXPECT_EQ(Commands(), "restore --overwrite --as-of 1 --path a");
  history_.Write("b", 1);
  history_.needs.documents["document/b"] = {"paket/1", {StatedFile()}};
  EXPECT_EQ(Commands(), "restore --overwrite --as-of 1 --path a");
  packages_ = {"paket/1"};
  EXPECT_EQ(Commands(), "restore --overwrite --as-of 1 --path a");
  history_.Put("paket/2", "row/s.t/1", "{}");
  packages_ = {"paket/2"};
  EXPECT_EQ(Commands(), "");
}

TEST_F(SuspectFilesTest, AFileThatHasMovedToAnotherPackageIsNotSuspect) {
  history_.Write("a", 1);
  history_.Put("paket/2", "document/a",
               VersionsOfFiles(&history_, {"document/a"})->at("document/a").front().payload);
  history_.Delete("paket/1", "document/a");
  packages_ = {"paket/1"};
  EXPECT_EQ(Commands(), "");
}

TEST_F(SuspectFilesTest, NewFilesWithoutARowMayBeCopies) {
  for (const char* path : {"d/a.pdf", "d/0f3c", "d/a.pdf.locked"}) history_.Write(path, 1);
  const uint64_t last_good = history_.Write("d/old.pdf", 1, -100'000);
  history_.Write("d/a.pdf.later", 1);
  history_.needs.documents["document/d/a.pdf"] = {"paket/1", {StatedFile()}};
  EXPECT_THAT(Copies(last_good).what.English(), ::testing::EndsWith(": d/a.pdf.locked, d/0f3c"));
  // A row names the folder.
  for (const char* item : {"document/d/0f3c", "document/d/a.pdf.locked"})
    history_.needs.documents[item] = {"paket/1", {StatedFile()}};
  EXPECT_THAT(Copies(last_good).subjects, ::testing::ElementsAre("d/a.pdf.locked"));
  history_.needs.documents["document/d/a.pdf.locked"].stated = {HashOf(1)};
  EXPECT_THAT(Copies(last_good).subjects, ::testing::IsEmpty());
}

TEST_F(SuspectFilesTest, WithoutAnyRowACopyIsKnownByItsNameOrByADeletionInItsFolder) {
  for (const char* path : {"d/a.pdf", "d/a.pdf.locked", "d/b.pdf", "e/c.pdf", "e/0f3c"})
    history_.Write(path, 1);
  EXPECT_THAT(Copies(history_.last()).subjects, ::testing::ElementsAre("d/a.pdf.locked"));
  const uint64_t last_good = history_.Delete("paket/1", "document/e/c.pdf");
  EXPECT_THAT(Copies(last_good).subjects, ::testing::ElementsAre("d/a.pdf.locked", "e/0f3c"));
}

TEST_F(SuspectFilesTest, AFileThatArrivedDuringTheAttackGetsItsOwnCommand) {
  for (const uint64_t size : {1U, 0U}) {
    history_.Write("a", size);
    history_.Write("-b", size);
  }
  for (const uint64_t size : {1U, 2U}) history_.Write("c", size);
  EXPECT_EQ(Commands(),
            "restore --overwrite --as-of 5 --path c; "
            "restore --overwrite --as-of 2 --path a --path document/-b");
}

TEST_F(SuspectFilesTest, ARenamedFileGetsTheVersionBeforeItsEncryptionWithinThePeriod) {
  for (const uint64_t size : {1U, 2U}) history_.Write("a", size);
  history_.Delete("paket/1", "document/a");
  const std::vector<LoggedVersion> versions =
      VersionsOfFiles(&history_, {"document/a"})->at("document/a");
  const auto earlier = [&versions](uint64_t restored, const SuspectPeriod& period) {
    return VersionBeforeSuspectChange(versions, restored, {}, period)
        .value_or(LoggedContent())
        .index;
  };
  EXPECT_EQ(earlier(0, {0, 3}), 1U);
  EXPECT_EQ(earlier(2, {2'000'000, 3}), 1U);
  EXPECT_EQ(earlier(2, {2'000'001, 3}), 0U);
  EXPECT_EQ(earlier(1, {0, 1}), 0U);
}

TEST(SuspectFiles, OnlyAPreviewShortensTheCommands) {
  std::vector<SuspectFile> files(500);
  for (size_t at = 0; at < files.size(); ++at) files[at] = {std::to_string(at) + " a.pdf", 1, 2};
  const Losses losses = {LossOfSuspectFiles(files, "restore")};
  EXPECT_THAT(LossesText(losses).English(), ::testing::HasSubstr("1 of 10 commands"));
  const std::string text = PlanText({}, losses).English();
  for (const SuspectFile& file : files)
    EXPECT_THAT(text, ::testing::HasSubstr("--path '" + file.path + "'"));
}

}  // namespace
}  // namespace kembar::restore

// SPDX-License-Identifier: Apache-2.0
// good_files_test.cc — which files `--as-of last-good-files` brings, and what it says of them.
#include "tools/restore/plan/good_files.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "replicator/log/record.h"
#include "tests/unit/restore/plan/fake_log_history.h"

namespace kembar::restore {
namespace {

class GoodFilesTest : public ::testing::Test {
 protected:
  GoodFilesTest() : last_good_(history_.Write("old", 1)) {}

  void Name(const std::string& path, const StatedFile& stated = {}) {
    history_.needs.documents[DocumentItem(path)] = {"paket/1", {stated}};
  }
  static StatedFile HashOf(uint64_t size) {
    return {.algorithm = HashKind::kSha256, .hash = ToHex(Sha256({std::to_string(size)}))};
  }
  // The files with their sizes, and then the losses with their subjects.
  std::string Brought() {
    const Result<RestorePlan> plan = PlanRestore(
        &history_, {.scope = {.rows = false}, .good_files = last_good_, .last = history_.last()});
    std::set<std::string> files;
    for (const auto& one : plan->files.found.documents)
      files.insert(one.document.path + "=" + std::to_string(one.document.size));
    std::string text = AbbreviatedList(files);
    for (const common::Json& loss : LossesJson(plan->losses)) {
      text += "; " + loss["kind"].get<std::string>() + " " +
              AbbreviatedList(loss["subjects"].get<std::set<std::string>>());
    }
    return text;
  }

  FakeLogHistory history_;
  uint64_t last_good_;
};

TEST_F(GoodFilesTest, OnlyAHashSpeaksForAnOverwrittenFile) {
  Name("old");
  EXPECT_EQ(Brought(), "old=1");
  history_.Write("old", 2);
  EXPECT_EQ(Brought(), "old=1; files-set-back old");
  Name("old", {.size = 2});
  EXPECT_EQ(Brought(), "old=1; files-set-back old; mismatch old");
  Name("old", HashOf(2));
  EXPECT_EQ(Brought(), "old=2");
  history_.Write("old", 3);
  EXPECT_EQ(Brought(), "old=2; files-set-back old");
}

TEST_F(GoodFilesTest, ANewFileNeedsARowWhereRowsNameFiles) {
  history_.Write("old.locked", 2);
  history_.Delete("paket/1", DocumentItem("old"));
  EXPECT_EQ(Brought(), "old.locked=2, old=1; files-set-back old; unproven-files old.locked");
  Name("old");
  EXPECT_EQ(Brought(), "old=1; files-left-out old.locked; files-set-back old");
}

TEST_F(GoodFilesTest, ALaterUploadComesAsItFirstArrivedWhole) {
  Name("new");
  history_.Write("new", 0);
  history_.Write("new", 5);
  EXPECT_EQ(Brought(), "new=5, old=1; unproven-files new");
  history_.Write("new", 6);
  history_.Delete("paket/1", DocumentItem("new"));
  EXPECT_EQ(Brought(), "new=5, old=1; files-set-back new; unproven-files new");
  Name("new", HashOf(5));
  EXPECT_EQ(Brought(), "new=5, old=1; files-set-back new");
}

TEST_F(GoodFilesTest, AnUploadThatArrivedOnlyEncryptedIsNamedAsMissing) {
  Name("new", {.size = 5});
  history_.Write("new", 6);
  EXPECT_EQ(Brought(), "old=1; files-left-out new; missing-files new");
}

TEST(GoodFiles, NoCommandUndoesTheirChoice) {
  Shortfall found{.spoiled = {{.files = {"a"}}, {.files = {"a", "b"}}, {.package = "rows"}},
                  .incomplete = {{"paket/1", {"a"}}}};
  CorrectJudgedFiles({.good = {.judged = {"a"}}}, &found);
  ASSERT_EQ(found.spoiled.size(), 2U);
  EXPECT_THAT(found.spoiled[0].files, ::testing::ElementsAre("b"));
  EXPECT_TRUE(found.incomplete.empty());
}

}  // namespace
}  // namespace kembar::restore

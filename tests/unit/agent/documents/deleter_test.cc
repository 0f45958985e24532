// SPDX-License-Identifier: Apache-2.0
// deleter_test.cc — deletions of excluded files, and deletions while a site has no space.
#include <gtest/gtest.h>

#include "node/service/clock.h"
#include "tests/unit/agent/documents/source_case.h"
#include "tools/agent/documents/likely_copies.h"

namespace kembar::documents {
namespace {

class DeleterTest : public SourceCase {
 protected:
  void SetUp() override {
    Write("a/1", "1");
    Write("b/2", "22");
    Write("c/3", "333");
    Write("d/4", std::string(400, '4'));
    Start();
    ASSERT_TRUE(CaughtUp(4));
  }
  bool Has(const std::string& path) const { return node_.Living().contains("- document/" + path); }
  void Exclude() {
    Stop();
    options_.exclude = {"a", "b", "c"};
    Start();
    ASSERT_TRUE(CaughtUp(4));
  }
};

TEST_F(DeleterTest, AnExcludedFileIsDeletedOnlyWhenItsOwnPathIsGone) {
  Exclude();
  std::filesystem::rename(root_ / "b", base_ / "b");
  std::filesystem::create_directory_symlink(base_ / "b", root_ / "b");
  std::filesystem::remove(root_ / "a/1");
  ASSERT_TRUE(CaughtUp(3));
  EXPECT_FALSE(Has("a/1"));
  EXPECT_EQ(source_->status().unreadable, 0U) << "an excluded link is no alarm";
}

TEST_F(DeleterTest, ExcludedFilesOfAnEmptyFolderAreHeld) {
  Stop();
  options_.exclude = {"a", "b"};
  for (const char* folder : {"a", "b", "c", "d"}) std::filesystem::remove_all(root_ / folder);
  Start();
  ASSERT_TRUE(WaitUntil([&] { return source_->status().held_deletions == 4; }));
  EXPECT_EQ(LivingDocuments(), 4U);
}

TEST_F(DeleterTest, AFileWithoutRoomHoldsBackOnlyTheMomentAndItsOldName) {
  node_.RefuseChunksAbove(1);
  std::ofstream(root_ / "b/2", std::ios::app) << "it has grown";
  std::filesystem::rename(root_ / "b/2", root_ / "b/moved");
  Write("c/converted", "xyz");
  const int64_t written_us = WallUs();
  std::filesystem::remove(root_ / "c/3");
  std::filesystem::remove(root_ / "d/4");
  ASSERT_TRUE(WaitUntil([&] { return !Has("d/4"); }));
  Write("bid", "b");
  ASSERT_TRUE(WaitUntil([&] { return Has("bid"); }));
  EXPECT_TRUE(Has("b/2") && Has("c/3"));
  EXPECT_LT(source_->status().captured_us, written_us);
  node_.RefuseChunksAbove(SIZE_MAX);
  ASSERT_TRUE(WaitUntil([&] { return source_->status().captured_us > written_us; }));
  EXPECT_TRUE(Has("b/moved") && Has("c/converted"));
  EXPECT_EQ(source_->status().trouble, "");
}

TEST_F(DeleterTest, AnOriginalStaysWhileItsConvertedCopyHasNoRoom) {
  node_.RefuseChunksAbove(1);
  Write("e/3.rhs", "333, sealed");
  std::filesystem::remove(root_ / "c/3");
  std::filesystem::remove(root_ / "d/4");
  ASSERT_TRUE(WaitUntil([&] { return !Has("d/4"); }));
  EXPECT_TRUE(Has("c/3"));
  Write(files::kConfirmFile, "");
  EXPECT_TRUE(WaitUntil([&] { return !Has("c/3"); }));
}

TEST(LikelyCopies, ACopyHasTheNameOrTheTimeOfItsOriginal) {
  constexpr int64_t kThen = 100 * kSecondNs;
  const LikelyCopies copies({{"p/bid.zip", {.size = 100}, kThen, true}}, kSecondNs);
  EXPECT_EQ(copies.FindConverted("in/bid.pdf", 900, 0, {}), 100U);
  EXPECT_FALSE(copies.FindConverted("q/bid.zip", 90, 0, {}));
  EXPECT_EQ(copies.FindConverted("in/4711", 90, kThen + kSecondNs, {}), 100U);
  EXPECT_FALSE(copies.FindConverted("dump", 900, kThen, {}));
  EXPECT_EQ(copies.FindConverted("in/4711", 90, 0, 95), 95U) << "it was converted again";
  EXPECT_FALSE(copies.FindConverted("in/4711", 9, 0, 9));
}

}  // namespace
}  // namespace kembar::documents

// SPDX-License-Identifier: Apache-2.0
// deletion_gate_test.cc — deletions are held because the folder looks wrong, never for their
// number.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "replicator/schema/missing_files.h"
#include "tests/unit/agent/documents/source_case.h"

namespace kembar::documents {
namespace {

namespace fs = std::filesystem;
using ::testing::HasSubstr;

class DeletionGateTest : public SourceCase {};

TEST_F(DeletionGateTest, ManyDeletionsAreRecorded) {
  options_.incidents.min = 10;
  for (int i = 0; i < 40; ++i) Write("d/" + std::to_string(i), std::to_string(i));
  Write("last", "1");
  Start();
  ASSERT_TRUE(CaughtUp(41));
  fs::rename(root_ / "d", base_ / "d");
  ASSERT_TRUE(CaughtUp(1));
  EXPECT_TRUE(node_.Living().contains("- " + MissingFilesItem(options_.Source())));
  EXPECT_EQ(source_->status().held, "");
}

TEST_F(DeletionGateTest, TheFilesOfAnEmptyFolderAreHeldUntilTheyAreBackOrConfirmed) {
  for (int i = 0; i < 20; ++i) Write("d/" + std::to_string(i), std::to_string(i));
  Start();
  ASSERT_TRUE(CaughtUp(20));
  fs::rename(root_ / "d", base_ / "d");
  ASSERT_TRUE(WaitUntil([&] { return source_->status().held_deletions == 20; }));
  EXPECT_THAT(source_->status().held, HasSubstr(files::kConfirmFile));
  Write("d/0", "0");
  Write("new", "1");
  ASSERT_TRUE(WaitUntil([&] { return source_->status().held_deletions == 19; }));
  ASSERT_TRUE(WaitUntil([&] { return LivingDocuments() == 21; })) << "recorded meanwhile";
  Stop();
  Start();
  ASSERT_TRUE(WaitUntil([&] { return source_->status().held_deletions == 19; }));
  Write(files::kConfirmFile, "");
  ASSERT_TRUE(CaughtUp(2));
  ASSERT_TRUE(WaitUntil([&] { return source_->status().held.empty(); }));
  EXPECT_FALSE(fs::exists(root_ / files::kConfirmFile));
}

TEST_F(DeletionGateTest, ABareMountPointIsNotBelievedForItsNewUploads) {
  for (const char* path : {"d/a", "d/b"}) Write(path, path);
  Start();
  ASSERT_TRUE(CaughtUp(2));
  Stop();
  fs::rename(root_ / "d", root_ / "moved");
  Start();
  ASSERT_TRUE(WaitUntil([&] { return !node_.Living().contains("- document/d/b"); }));
  ASSERT_TRUE(CaughtUp(2));
  Stop();
  fs::rename(root_ / "moved", base_ / "disk");
  Write("upload", "1");
  Start();
  ASSERT_TRUE(WaitUntil([&] { return source_->status().held_deletions == 2; }));
  const std::string state = "- " + MissingFilesItem(options_.Source());
  ASSERT_TRUE(WaitUntil([&] { return node_.Living()[state] == "held"; }));
  Stop();  // the disk comes back meanwhile, and hides the upload
  fs::remove(root_ / "upload");
  fs::rename(base_ / "disk", root_ / "moved");
  Start();
  ASSERT_TRUE(WaitUntil([&] { return source_->status().held.starts_with("a mount hides"); }));
  EXPECT_EQ(LivingDocuments(), 3U);
}

}  // namespace
}  // namespace kembar::documents

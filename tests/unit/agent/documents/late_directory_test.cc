// SPDX-License-Identifier: Apache-2.0
// late_directory_test.cc — the right directory comes after the capture has begun.
#include <gtest/gtest.h>

#include "node/service/clock.h"
#include "tests/unit/agent/documents/source_case.h"

namespace kembar::documents {
namespace {

namespace fs = std::filesystem;

class LateDirectoryTest : public SourceCase {};

TEST_F(LateDirectoryTest, OneThatLacksNoFileIsBelievedWithoutACanary) {
  for (const char* name : {"a", "b", "c"}) Write(name, "1");
  Start();
  ASSERT_TRUE(CaughtUp(3));
  Stop();
  fs::rename(root_, base_ / "disk");
  fs::create_directory(root_);
  Start();
  ASSERT_TRUE(WaitUntil([&] { return source_->status().held_deletions == 3; }));
  fs::rename(base_ / "disk", root_);
  const int64_t mounted_us = WallUs();
  ASSERT_TRUE(WaitUntil([&] { return source_->status().captured_us > mounted_us; }));
  EXPECT_EQ(source_->status().held, "");
  fs::remove(root_ / "a");
  ASSERT_TRUE(WaitUntil([&] { return node_.Living().size() == 2; }));
}

}  // namespace
}  // namespace kembar::documents

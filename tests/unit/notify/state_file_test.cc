// SPDX-License-Identifier: Apache-2.0
// state_file_test.cc — the notifier remembers what it has sent, although the disk takes no file.
#include "tools/notify/state_file.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>

#include "tests/unit/assert_ok.h"

namespace kembar::notify {
namespace {

TEST(StateFile, TheSpareFileCountsOnlyWhileTheDiskFails) {
  std::string folder = ::testing::TempDir() + "notify-state-XXXXXX";
  ASSERT_NE(::mkdtemp(folder.data()), nullptr);
  const StateFile file{folder + "/disk/notify.json", folder + "/spare.json"};
  EXPECT_FALSE(file.Write("told").ok());
  EXPECT_EQ(*file.Read(), "told");
  std::filesystem::create_directory(folder + "/disk");
  EXPECT_OK(file.Write("over"));
  EXPECT_EQ(*file.Read(), "over");
  std::filesystem::remove_all(folder);
}

}  // namespace
}  // namespace kembar::notify

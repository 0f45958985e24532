// SPDX-License-Identifier: Apache-2.0
// drill_config_test.cc — the file with a site's own questions and limits for restore drills.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdio>
#include <fstream>

#include "tools/common/settings/drill_file.h"

#include "tests/unit/assert_ok.h"

namespace kembar::office {
namespace {

using ::testing::HasSubstr;
using ::testing::SizeIs;

TEST(DrillConfig, TheSampleIsValid) {
  const Result<common::DrillConfig> config =
      common::ReadDrillConfig(KEMBAR_SOURCE_DIR "/deploy/config/drill.toml");
  ASSERT_OK(config);
  EXPECT_EQ(config->every_days, 30);
  EXPECT_EQ(config->seconds_max, 14'400);
  EXPECT_THAT(config->checks, SizeIs(2));
  EXPECT_EQ(config->checks[0].expect, "t");
}

TEST(DrillConfig, AQuestionWithoutSqlIsRefusedWithItsLine) {
  const std::string path = ::testing::TempDir() + "drill_config_test.toml";
  std::ofstream(path) << "[drill]\n[[drill_check]]\nexpect = \"t\"\n";
  const Status status = common::ReadDrillConfig(path).status();
  EXPECT_EQ(status.code(), Code::kInvalid);
  EXPECT_THAT(status.message(), HasSubstr(path + ":2"));
  EXPECT_THAT(status.message(), HasSubstr("sql"));
  std::remove(path.c_str());
}

}  // namespace
}  // namespace kembar::office

// SPDX-License-Identifier: Apache-2.0
// memory_test.cc — whether the agent fits into a server's memory.
#include "tools/common/disk_space/memory.h"

#include <gtest/gtest.h>

#include "tests/unit/assert_ok.h"

namespace kembar {
namespace {

TEST(AgentMemory, RowsAndFilesMustFitIntoWhatIsAvailable) {
  const std::string server = "MemTotal: 16000000 kB\nMemFree: 9 kB\nMemAvailable:  2000000 kB\n";
  EXPECT_OK(common::CheckAgentMemory(32'000'000, 0, server));
  EXPECT_EQ(common::CheckAgentMemory(40'000'000, 0, server).code(), Code::kFull);
  EXPECT_EQ(common::CheckAgentMemory(32'000'000, 1'000'000, server).code(), Code::kFull);
  EXPECT_EQ(common::CheckAgentMemory(1, 1, "MemTotal: 16000000 kB\n").code(), Code::kNotFound);
}

}  // namespace
}  // namespace kembar

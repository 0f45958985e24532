// SPDX-License-Identifier: Apache-2.0
// program_test.cc — what another program gets from us, and what we learn of its end.
#include "node/service/program.h"

#include <gtest/gtest.h>

#include <array>
#include <cerrno>
#include <thread>

#include "tests/unit/assert_ok.h"

namespace kembar {
namespace {

TEST(ProgramTest, OutputsAndFailuresAreKeptApart) {
  const auto end = RunProgram({{"sh", "-c", "cat; echo \"$0\"; echo bad >&2; exit 3", "a $b"}});
  ASSERT_OK(end);
  EXPECT_EQ(end->output, "a $b\n");
  EXPECT_EQ(end->errors, "bad\n");
  EXPECT_EQ(end->failure, "exit status 3");
  EXPECT_EQ(RunProgram({{"sh", "-c", "kill -9 $$"}})->failure, "killed by signal 9");
  EXPECT_EQ(RunProgram({{"true"}})->failure, "");
  EXPECT_EQ(RunProgram({{"/no/such"}}).status().code(), Code::kNotFound);
}

TEST(ProgramTest, AVariableReplacesTheInheritedOne) {
  const std::string all = "\n" + RunProgram({{"env"}, {"PATH=/new"}})->output;
  EXPECT_NE(all.find("\nPATH=/new\n"), all.npos);
  EXPECT_EQ(all.find("\nPATH="), all.rfind("\nPATH="));
}

}  // namespace
}  // namespace kembar

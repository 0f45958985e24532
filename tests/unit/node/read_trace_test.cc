// SPDX-License-Identifier: Apache-2.0
// read_trace_test.cc — node/rpc/read_trace: which reading gets a line.
#include "node/rpc/read_trace.h"

#include <gtest/gtest.h>

namespace kembar {
namespace {

TEST(ReadTrace, OneLineForEachCallerLogAndHour) {
  constexpr int64_t kTracedHourUs = 3'600'000'000;
  ReadersOfHour readers;
  EXPECT_TRUE(readers.Add("siti", "tebo", kTracedHourUs + 1));
  EXPECT_TRUE(readers.Add("budi", "tebo", kTracedHourUs + 2));
  EXPECT_TRUE(readers.Add("siti", "bungo", kTracedHourUs + 3));
  EXPECT_FALSE(readers.Add("siti", "tebo", 2 * kTracedHourUs - 1));
  EXPECT_TRUE(readers.Add("siti", "tebo", 2 * kTracedHourUs));
  EXPECT_TRUE(readers.Add("siti", "tebo", 0)) << "the clock was set back";
}

TEST(ReadTrace, ManyCallersHideNobody) {
  ReadersOfHour readers;
  for (size_t i = 0; i < ReadersOfHour::kReadersMax + 9; ++i)
    ASSERT_TRUE(readers.Add(std::to_string(i), "tebo", 0));
  EXPECT_TRUE(readers.Add("0", "tebo", 0)) << "the memory is bounded";
}

TEST(ReadTrace, RowsWithoutAPackageAreData) {
  EXPECT_TRUE(IsOnlyBookkeeping("-", "writer/postgres/epns/"));
  EXPECT_FALSE(IsOnlyBookkeeping("paket/1", "writer/"));
  EXPECT_FALSE(IsOnlyBookkeeping("", "writer/"));
  for (const char* prefix : {"", "r", "row/public.kunci/1", "payload-part/", "large-object/7"})
    EXPECT_FALSE(IsOnlyBookkeeping("-", prefix)) << prefix;
}

}  // namespace
}  // namespace kembar

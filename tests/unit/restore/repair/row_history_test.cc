// SPDX-License-Identifier: Apache-2.0
// row_history_test.cc — the rows of packages out of a log, with all their versions.
#include "tools/restore/repair/repair.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cmath>

#include "tests/unit/assert_ok.h"
#include "tests/unit/common/history/fake_log.h"
#include "tools/restore/warm/database_standby.h"

namespace kembar::restore {
namespace {

TEST(RowHistoryTest, OfPackages) {
  history::FakeLog log;
  log.Put("p", "row/public.t/1", "x");
  log.Put("p", "row/public.t/1", "y");
  log.Put("q", "row/public.t/2", "z");
  log.Put("p", "row/public.t/3", "a");
  const uint64_t end = log.Delete("p", "row/public.t/3");
  const auto rows = ReadHistories(&log, end, {.packages = {"p", "p"}});
  ASSERT_OK(rows);
  ASSERT_EQ(rows->size(), 2u);
  const RowHistory& row = rows->at("row/public.t/1");
  EXPECT_EQ(row.put.payload, "y");
  EXPECT_TRUE(row.digests.contains(Sha256({"x"})));
  EXPECT_FALSE(row.digests.contains(Sha256({"z"})));
  EXPECT_TRUE(rows->at("row/public.t/3").deleted());
  EXPECT_EQ(rows->at("row/public.t/3").put.payload, "a");
  EXPECT_EQ(ReadHistories(&log, end, {.packages = {"p", "r"}}).status().code(), Code::kNotFound);
}

TEST(RowHistoryTest, RowsMoveBetweenPackages) {
  history::FakeLog log;
  log.Put("p", "row/public.t/1", "x");
  log.Delete("p", "row/public.t/1");
  log.Put("q", "row/public.t/1", "y");
  log.Put("-", "row/public.t/2", "z");
  const uint64_t end = log.Delete("q", "row/public.t/9");
  const auto all = FindHistories(&log, end, {"row/public.t/1", "row/public.t/2", "row/public.t/5"});
  ASSERT_OK(all);
  ASSERT_EQ(all->size(), 2u);
  EXPECT_FALSE(all->at("row/public.t/1").deleted());
  EXPECT_TRUE(all->at("row/public.t/1").digests.contains(Sha256({"x"})));
  EXPECT_EQ(all->at("row/public.t/1").put.package, "q");
  EXPECT_EQ(all->at("row/public.t/2").put.package, "-");
}

TEST(SinkStatusTest, SilenceIsNoLagOfZero) {
  DatabaseStandbyStatus status;
  status.applied_index = status.newest_index = 9;
  status.applied_time_us = 1'000'000;
  status.in_sync_us = 100'000'000;
  EXPECT_EQ(status.LagSeconds(100'000'000), 0);
  EXPECT_EQ(status.LagSeconds(160'000'000), 60);
  status.newest_index = 12;
  status.applied_time_us = 150'000'000;
  EXPECT_EQ(status.LagSeconds(160'000'000), 10);
  EXPECT_EQ(status.LagSeconds(140'000'000), 0) << "the source's clock is ahead";
  EXPECT_TRUE(std::isinf(DatabaseStandbyStatus().LagSeconds(5'000'000)));
}

}  // namespace
}  // namespace kembar::restore

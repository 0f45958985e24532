// SPDX-License-Identifier: Apache-2.0
// row_history_test.cc — the rows of packages out of a log, with all their versions.
#include "tools/restore/repair/earlier_state.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cmath>

#include "tests/unit/assert_ok.h"
#include "tests/unit/common/history/fake_log.h"
#include "tools/restore/warm/database_standby.h"

namespace kembar::restore {
namespace {

Result<WantedRows> RowsAt(history::FakeLog* log, uint64_t index,
                          const std::vector<std::string>& packages) {
  return ReadWantedRows(log, nullptr, {.boundary = {.index = index}}, packages, {});
}

TEST(RowHistoryTest, OfPackages) {
  history::FakeLog log;
  log.Put("p", "row/public.t/1", "x");
  log.Put("p", "row/public.t/1", "y");
  log.Put("q", "row/public.t/2", "z");
  log.Put("p", "row/public.t/3", "a");
  const uint64_t end = log.Delete("p", "row/public.t/3");
  log.Put("p", "row/public.t/1", "later");
  log.Put("p", "row/public.t/4", "later");
  const auto rows = RowsAt(&log, end, {"p", "p"});
  ASSERT_OK(rows);
  ASSERT_EQ(rows->size(), 2u);
  const WantedRow& row = rows->at("row/public.t/1");
  EXPECT_EQ(row.put.payload, "y");
  EXPECT_FALSE(row.is_gone);
  EXPECT_EQ(row.Until(), end);
  EXPECT_TRUE(rows->at("row/public.t/3").is_gone);
  EXPECT_EQ(rows->at("row/public.t/3").put.payload, "a");
  EXPECT_EQ(RowsAt(&log, end, {"p", "r"}).status().code(), Code::kNotFound);
}

TEST(RowHistoryTest, RowsMoveBetweenPackages) {
  history::FakeLog log;
  log.Put("p", "row/public.t/1", "x");
  log.Delete("p", "row/public.t/1");
  const uint64_t end = log.Put("q", "row/public.t/1", "y");
  for (const auto& packages : {std::vector<std::string>{"p", "q"}, {"q", "p"}}) {
    const auto rows = RowsAt(&log, end, packages);
    ASSERT_OK(rows);
    const WantedRow& row = rows->at("row/public.t/1");
    EXPECT_FALSE(row.is_gone);
    EXPECT_EQ(row.owner, "q");
    EXPECT_EQ(row.Until(), std::nullopt);
  }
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

// SPDX-License-Identifier: Apache-2.0
// Tests of what the comparison of a takeover excuses.
#include "tools/takeover/unknown_values.h"

#include <gtest/gtest.h>

namespace kembar::admin {
namespace {

TEST(UnknownValues, AComparisonExcusesOnlyTheNamedColumns) {
  DatabaseFacts planned{.name = "spse", .incomplete = {"s.t"}};
  restore::TableFinding table{
      .name = {"s", "t"}, .rows = 2, .differing = 1, .columns_differing = {"a"}};
  EXPECT_FALSE(IsExcused(table, planned));
  planned.unknowns.values[table.name] = {"a"};
  EXPECT_TRUE(IsExcused(table, planned));
  table.missing = 1;
  EXPECT_FALSE(IsExcused(table, planned));
  table.missing = 0;
  table.columns_differing.insert("b");
  EXPECT_FALSE(IsExcused(table, planned));
}

TEST(UnknownValues, RowsWithoutAKeyMayDifferInTheNamedColumns) {
  DatabaseFacts planned{.name = "spse"};
  restore::TableFinding table{.name = {"s", "t"}, .rows = 2};
  planned.unknowns.values[table.name] = {"a"};
  table.missing = table.extra = 2;
  EXPECT_FALSE(IsExcused(table, planned));
  table.columns_differing = {"a"};
  EXPECT_TRUE(IsExcused(table, planned));
  table.columns_differing.insert("b");
  EXPECT_FALSE(IsExcused(table, planned));
}

}  // namespace
}  // namespace kembar::admin

// SPDX-License-Identifier: Apache-2.0
// Tests of what the comparison of a restore excuses.
#include "tools/restore/plan/result_losses.h"

#include <gtest/gtest.h>

namespace kembar::restore {
namespace {

bool IsExcused(const TableFinding& table, const DatabaseCopy& copy, const Losses& shown = {}) {
  return UnplannedRows({.tables = {table}}, copy, shown).empty();
}

TEST(Outcome, NoMoreRowsMayBeMissingThanWereAccepted) {
  DatabaseCopy planned;
  planned.unknowns.values[{"s", "t"}] = planned.unknowns.values[{"s", "u"}] = {"a"};
  const Losses shown = {{LossKind::kRefusedRows, {}, {"s.t"}, {.rows = 2}}};
  EXPECT_TRUE(IsExcused({.name = {"s", "t"}, .missing = 2}, planned, shown));
  EXPECT_FALSE(IsExcused({.name = {"s", "t"}, .missing = 3}, planned, shown));
  EXPECT_FALSE(IsExcused({.name = {"s", "u"}, .missing = 2}, planned, shown));
}

TEST(Outcome, AnUncountedLossExplainsOnlyWhatFollowsFromIt) {
  const Loss rows{LossKind::kRowsDiffer}, files{LossKind::kFilesDiffer};
  EXPECT_FALSE(IsForeseen(rows, {{LossKind::kUnprovenSwitch}, {LossKind::kAbsentContents}}, true));
  EXPECT_FALSE(IsForeseen(rows, {{LossKind::kExtension}}, /*refused=*/false));
  EXPECT_TRUE(IsForeseen(rows, {{LossKind::kExtension}}, /*refused=*/true));
  EXPECT_FALSE(IsForeseen(files, {{LossKind::kExtension}}, true));
  EXPECT_TRUE(IsForeseen(files, {{LossKind::kAbsentContents}}, false));
}

TEST(UnknownValues, AComparisonExcusesOnlyTheNamedColumns) {
  DatabaseCopy planned;
  planned.captured.incomplete.insert(TableName{"s", "t"});
  TableFinding table{.name = {"s", "t"}, .rows = 2, .differing = 1, .columns_differing = {"a"}};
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
  DatabaseCopy planned;
  TableFinding table{.name = {"s", "t"}, .rows = 2};
  planned.unknowns.values[table.name] = {"a"};
  table.missing = table.extra = 2;
  EXPECT_FALSE(IsExcused(table, planned));
  table.columns_differing = {"a"};
  EXPECT_TRUE(IsExcused(table, planned));
  table.columns_differing.insert("b");
  EXPECT_FALSE(IsExcused(table, planned));
}

}  // namespace
}  // namespace kembar::restore

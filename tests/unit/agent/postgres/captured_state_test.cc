// SPDX-License-Identifier: Apache-2.0
// captured_state_test.cc — what the agent remembers of the log: wide rows, pending tables.
#include "tools/agent/postgres/rows/captured_state.h"

#include <gtest/gtest.h>

#include "tools/common/postgres/storage_text.h"

namespace kembar::agent {
namespace {

TEST(CapturedState, APendingTableIsRecordedOnceWithoutItsStorage) {
  const mapping::Mapping mapping;
  CapturedState state(&mapping);
  const TableShape table{.name = {"public", "log"}, .root = {"public", "log"}, .storage = "1/1"};
  EXPECT_TRUE(state.Record(table));
  EXPECT_FALSE(state.Record(table));
  EXPECT_TRUE(state.MarkPending(table));
  EXPECT_FALSE(state.MarkPending(table));
  EXPECT_TRUE(state.pending.contains(table.name));
  EXPECT_EQ(state.tables.at(table.name).storage, "");
}

TEST(StorageText, ChangesWithTheFileOfTheIdentity) {
  capture::TableIdentity identity{.table = 7, .file = 8};
  EXPECT_EQ(postgres::StorageText(identity), "7/8/");
  identity.columns = {{.number = 1}, {.number = 3}};
  EXPECT_EQ(postgres::StorageText(identity), "7/8/1,3,");
  identity.file = 9;
  EXPECT_EQ(postgres::StorageText(identity), "7/9/1,3,");
}

TEST(WideRows, KeepsTheNewestWithinItsBytes) {
  WideRows rows(2 * WideRows::kWideBytes);
  const std::string wide(WideRows::kWideBytes, 'w');
  rows.Put("short", "x");
  EXPECT_EQ(rows.Find("short"), nullptr);
  rows.Put("1", wide);
  rows.Put("2", wide);
  rows.Put("3", wide);
  ASSERT_NE(rows.Find("1"), nullptr);
  rows.Put("1", wide);
  rows.Put("4", wide);
  EXPECT_EQ(rows.Find("2"), nullptr);
  EXPECT_NE(rows.Find("1"), nullptr);
  rows.Put("larger than all", std::string(3 * WideRows::kWideBytes, 'w'));
  EXPECT_EQ(rows.Find("larger than all"), nullptr);
  rows.Put("1", "short now");  // what is remembered must not be older than the log
  EXPECT_EQ(rows.Find("1"), nullptr);
}

TEST(CapturedState, GoesBackToTheLastAcknowledgedBoundary) {
  const mapping::Mapping mapping;
  CapturedState state(&mapping);
  const TableName table{"public", "t"};
  const Digest row = Sha256({"row"});
  state.undo.Mark(0, {});
  state.SetPackage("a", "paket/1");
  state.SetEqualRows(table, row, 2);
  state.orphans.Add("parent", "child");
  state.undo.Mark(1, {.lsn = 5});
  state.SetPackage("a", "paket/2");
  state.SetPackage("b", "paket/2");
  state.SetEqualRows(table, row, 3);
  state.SetEqualRows(table, {});
  state.TakeOrphans("parent");
  state.undo.Mark(3, {.lsn = 6});
  state.undo.Settle(1, 40);
  state.undo.Settle(2, 50);  // in the middle of a transaction
  EXPECT_EQ(state.undo.Rewind().value_or(UndoLog::Point()).index, 40u);
  EXPECT_EQ(state.packages.Of("a") + state.packages.Of("b"), "paket/1-");
  EXPECT_EQ(state.keyless[table].Of(row), 2u);
  EXPECT_EQ(state.TakeOrphans("parent").size(), 1u);
  for (size_t i = 0; i < UndoLog::kStepsMax; ++i) state.undo.Add([] {});
  EXPECT_FALSE(state.undo.Rewind());
}

}  // namespace
}  // namespace kembar::agent

// SPDX-License-Identifier: Apache-2.0
// Tests of the rows that a log gives in the middle of a migration.
#include "tools/restore/rows/migration.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "replicator/schema/row_fit.h"
#include "tests/unit/assert_ok.h"
#include "tests/unit/common/history/fake_log.h"
#include "tools/common/sql/sql.h"
#include "tools/restore/plan/complete_recovery_point.h"
#include "tools/restore/repair/lineage.h"
#include "tools/restore/warm/refill_check.h"

namespace kembar::restore {
namespace {

using capture::TableShape;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

// The log begins with a complete table `t` of two rows.
class RowsInMigration : public ::testing::Test {
 protected:
  RowsInMigration() {
    Put(old_, {"1", "a1", "b1"});
    Put(old_, {"2", "a2", "b2"});
    Whole(old_);
    Sql({old_});
    whole_ = End();
  }

  // An empty name is a dropped column.
  static TableShape Shape(const std::string& name, const std::vector<std::string>& columns,
                          uint32_t oid = 7) {
    TableShape shape{.name = {"s", name}, .root = {"s", name}, .key = {columns[0]}};
    shape.identity = {.database = "d", .table = oid, .file = oid};
    for (const std::string& column : columns) {
      const uint32_t number = ++shape.identity.width;
      if (column.empty()) continue;
      shape.columns.push_back({column, "text"});
      shape.identity.columns.push_back({.number = number, .type = 25});
    }
    return shape;
  }
  static TableShape Streamed(TableShape shape) {
    shape.identity = {.table = shape.identity.table};
    shape.identity.columns.resize(shape.columns.size(), {.type = 25});
    return shape;
  }
  void Record(const TableShape& shape) {
    log_.Put("-", TableItem(shape.name), capture::EncodeTable(shape));
  }
  void Whole(TableShape shape) {
    shape.storage = "whole";
    Record(shape);
  }
  void Put(const TableShape& shape, const std::vector<capture::ValueView>& values, size_t key = 0) {
    log_.Put("-", RowPrefix(shape.name) + std::string(*values[key]),
             capture::EncodeRow(sql::PayloadColumns(shape), values));
  }
  void Sql(const std::vector<TableShape>& tables, bool with_identities = true) {
    std::string text = "\n";
    for (const TableShape& table : tables) {
      text += "-- Name: " + table.name.table + "; Type: TABLE; Schema: s; Owner: -\nCREATE TABLE (";
      for (const capture::Column& column : table.columns) text += "\n    " + column.name + " text,";
      text += "\n);\n";
    }
    log_.Put("-", kPreDataItem, text);
    if (!with_identities) return;
    log_.Put("-", capture::kSqlTablesItem,
             capture::EncodeSqlTables({ToHex(Sha256({text})), "d", {}, tables}));
  }
  uint64_t End() {
    return log_.Put("-", TransactionItem(log_.source, true), capture::EncodeMarker({.lsn = 1}));
  }
  history::CapturedDatabase Now() {
    return *history::ReadCaptured(&log_, history::AtIndex(End()), "");
  }
  DatabaseCopy Planned() {
    const Migration migration = *ReadMigration(&log_, Now());
    return {Now(), migration, *FindUnknowns(&log_, Now(), migration)};
  }
  std::vector<std::string> Unknown() { return ColumnNames(Planned().unknowns.values); }
  uint64_t WholeAt() {
    return FindCompleteRecoveryPoint(&log_, Planned(), RequiredCompleteness::kValues, {})
        ->value()
        .as_of;
  }
  std::multiset<std::string> Rows() {
    std::multiset<std::string> rows;
    const auto take = [&rows](history::Version row) {
      std::erase(row.payload, '"');
      rows.insert(ParseItem(row.item).table.table + row.payload);
      return Status::Ok();
    };
    const history::ListQuery query{.item_prefix = kRowPrefix, .in_log_order = true};
    EXPECT_OK(ListFittedRows(&log_, *ReadMigration(&log_, Now()), query, take));
    return rows;
  }

  history::FakeLog log_;
  const TableShape old_ = Shape("t", {"id", "a", "b"});
  uint64_t whole_ = 0;
};

TEST_F(RowsInMigration, SwappedNamesFitOlderAndNewerSql) {
  const TableShape swapped = Shape("t", {"id", "b", "a"});
  Record(swapped);
  Put(swapped, {"2", "x", "y"});
  EXPECT_THAT(Rows(), ElementsAre("t{id:1,a:a1,b:b1}", "t{id:2,a:x,b:y}"));
  Sql({swapped});
  EXPECT_THAT(Rows(), ElementsAre("t{id:1,b:a1,a:b1}", "t{id:2,b:x,a:y}"));
  EXPECT_THAT(Unknown(), IsEmpty());
}

TEST_F(RowsInMigration, AWarmDatabaseWaitsForUnknownValues) {
  const history::CapturedDatabase before = Now();
  RefillCheck filling(&log_, &before, /*sql_to_come=*/true);
  TableShape wider = Shape("t", {"id", "a", "b", "c"});
  wider.identity.columns[3].required = true;
  TableShape mark = wider;
  mark.identity.missed = true;
  Record(mark);
  Sql({wider});
  EXPECT_THAT(Unknown(), ::testing::Contains("s.t"));
  EXPECT_EQ(WholeAt(), before.boundary.index);
  EXPECT_FALSE(*filling.IsReady(Now()));
  EXPECT_FALSE(*RefillCheck(&log_, &before, /*sql_to_come=*/false).IsReady(Now()));
  Put(wider, {"1", "a1", "b1", "c1"});
  Put(wider, {"2", "a2", "b2", "c2"});
  Whole(wider);
  EXPECT_TRUE(*filling.IsReady(Now()));
}

TEST_F(RowsInMigration, AWarmDatabaseNeedsOnlyTheSqlIfAllValuesAreKnown) {
  const history::CapturedDatabase before = Now();
  RefillCheck filling(&log_, &before, /*sql_to_come=*/true);
  const TableShape swapped = Shape("t", {"id", "b", "a"});
  Record(swapped);
  EXPECT_FALSE(*filling.IsReady(Now()));
  Sql({swapped});
  EXPECT_TRUE(*filling.IsReady(Now()));
}

TEST_F(RowsInMigration, AColumnThatIsAddedAgainHasItsOwnValues) {
  TableShape again = Shape("t", {"id", "a", "", "b"});
  again.identity.columns[2].fill = "new";
  Record(old_);
  Sql({again});
  EXPECT_THAT(Rows(), ElementsAre("t{id:1,a:a1,b:new}", "t{id:2,a:a2,b:new}"));
  EXPECT_THAT(Unknown(), IsEmpty());
  again.identity.published = "interrupted";
  Sql({again});
  EXPECT_THAT(Unknown(), ElementsAre("s.t.b"));
}

TEST_F(RowsInMigration, OnlyARewriteOfTheColumnMakesItUnknown) {
  TableShape next = old_;
  ++next.identity.file;
  Record(old_);
  Sql({next});
  EXPECT_THAT(Unknown(), IsEmpty());
  ++next.identity.columns[1].altered_by;
  Sql({next});
  EXPECT_THAT(Unknown(), ElementsAre("s.t.a"));
  EXPECT_EQ(WholeAt(), whole_);
  Record(next);
  Put(next, {"1", "x", "y"});
  log_.Delete("-", "row/s.t/2");
  EXPECT_THAT(Unknown(), IsEmpty());
}

TEST_F(RowsInMigration, AValueForWhichTheSqlHasNoColumnIsNamed) {
  const TableShape wider = Shape("t", {"id", "a", "b", "c"});
  Record(wider);
  Put(wider, {"3", "x", "y", std::nullopt});
  EXPECT_THAT(Unknown(), IsEmpty());
  Put(wider, {"3", "x", "y", "z"});
  EXPECT_THAT(Unknown(), ElementsAre("s.t.c"));
}

TEST_F(RowsInMigration, ARowIsFollowedToItsNewTableAndKey) {
  TableShape next = Shape("u", {"id", "a", "b"});
  next.key = {"a"};
  Record(next);
  Put(next, {"1", "a1", "x"}, 1);
  log_.Delete("-", "row/s.u/a2");
  EXPECT_THAT(Rows(), ElementsAre("t{id:1,a:a1,b:x}"));
  Sql({next});
  EXPECT_THAT(Rows(), ElementsAre("u{id:1,a:a1,b:x}"));
}

TEST_F(RowsInMigration, RowsOfAFormerNameDoNotComeTwice) {
  const TableShape next = Shape("u", {"id", "a", "b"});
  Record(old_);
  Put(next, {"1", "a1", "b1"});
  Whole(next);
  Sql({next});
  EXPECT_THAT(Rows(), ElementsAre("u{id:1,a:a1,b:b1}"));
}

TEST_F(RowsInMigration, ATableWhoseOldNameWasDeletedBeforeItsCopyIsNamed) {
  const TableShape next = Shape("u", {"id", "a", "b"});
  Record(next);
  log_.Delete("-", TableItem(old_.name));
  Sql({next});
  EXPECT_THAT(Unknown(), ElementsAre("s.u"));
}

TEST_F(RowsInMigration, ADropIsDoubtedOnlyBesideAnUnreadTable) {
  Record(old_);
  Sql({});
  EXPECT_THAT(Rows(), IsEmpty());
  EXPECT_THAT(Unknown(), IsEmpty());
  Record(Shape("u", {"id"}, 8));
  EXPECT_THAT(Unknown(), ElementsAre("s.t"));
}

TEST_F(RowsInMigration, AShapeThatOnlyTheStreamHasSeenGetsItsNumbers) {
  const TableShape between = Streamed(Shape("t", {"id", "a", "b", "copy"}));
  Record(between);
  Put(between, {"1", "a1", "b1", "B1"});
  Sql({Shape("t", {"id", "a", "", "b"})});
  EXPECT_THAT(Rows(), ElementsAre("t{id:1,a:a1,b:B1}", "t{id:2,a:a2,b:null}"));
  EXPECT_THAT(Unknown(), IsEmpty());
}

TEST_F(RowsInMigration, NumbersOfAnotherDatabaseDoNotCount) {
  TableShape reloaded = Shape("t", {"id", "", "a", "b"});
  reloaded.identity.database = "other";
  Record(reloaded);
  Sql({reloaded});
  EXPECT_THAT(Rows(), ElementsAre("t{id:1,a:a1,b:b1}", "t{id:2,a:a2,b:b2}"));
  EXPECT_THAT(Planned().migration.by_name, ElementsAre(old_.name));
}

TEST_F(RowsInMigration, WithoutIdentitiesEachChangedColumnIsNamed) {
  Record(old_);
  Sql({Shape("t", {"id", "b", "a"})}, false);
  EXPECT_THAT(Unknown(), ElementsAre("s.t.a", "s.t.b"));
  Sql({Shape("u", {"id", "a", "b"})}, false);
  EXPECT_THAT(Unknown(), ElementsAre("s.t"));
  EXPECT_EQ(WholeAt(), whole_);
}

TEST_F(RowsInMigration, AnUnreadableOldRecordCostsNoRow) {
  log_.Put("-", TableItem(old_.name), "damaged");
  Record(old_);
  EXPECT_THAT(Rows(), ElementsAre("t{id:1,a:a1,b:b1}", "t{id:2,a:a2,b:b2}"));
  EXPECT_THAT(Unknown(), ElementsAre("s.t"));
}

TEST_F(RowsInMigration, ARowThatGetsAKeyDoesNotComeTwice) {
  TableShape keyless = Shape("u", {"id", "a"}, 8);
  keyless.key.clear();
  log_.Put("-", KeylessRowItem(keyless.name, {}, 1), R"({"id":"1","a":"old"})");
  Whole(keyless);
  const TableShape keyed = Shape("u", {"id", "a"}, 8);
  Record(keyed);
  Put(keyed, {"1", "new"});
  Sql({old_, keyless});
  EXPECT_THAT(Rows(), ElementsAre("t{id:1,a:a1,b:b1}", "t{id:2,a:a2,b:b2}", "u{id:1,a:new}"));
}

TEST_F(RowsInMigration, ARenamedTableWithANewFileMayBeEmpty) {
  TableShape next = Shape("u", {"id", "a", "b"});
  ++next.identity.file;
  Record(next);
  Sql({next});
  EXPECT_THAT(Unknown(), ElementsAre("s.u"));
}

TEST_F(RowsInMigration, AConversionInTheSameTypeIsNamedBeforeItsSql) {
  TableShape next = old_;
  ++next.identity.file;
  Record(capture::WithOutdated(old_, next));
  EXPECT_THAT(Unknown(), IsEmpty());
  ++next.identity.columns[1].altered_by;
  Record(capture::WithOutdated(old_, next));
  EXPECT_THAT(Unknown(), ElementsAre("s.t.a"));
  EXPECT_EQ(WholeAt(), whole_);
}

TEST_F(RowsInMigration, AColumnThatIsDroppedBesideAnUnreadTableIsNamed) {
  const TableShape destination = Shape("u", {"id", "b"}, 8), narrow = Shape("t", {"id", "a", ""});
  Record(destination);
  Whole(narrow);
  Sql({narrow, destination});
  EXPECT_THAT(Unknown(), ElementsAre("s.t.b", "s.u"));
  EXPECT_EQ(WholeAt(), whole_);
  Whole(destination);
  EXPECT_THAT(Unknown(), IsEmpty());
}

TEST_F(RowsInMigration, ADroppedValueStaysAsLongAsItsSql) {
  const TableShape narrow = Shape("t", {"id", "a", ""});
  Record(narrow);
  Put(narrow, {"1", "x"});
  Put(narrow, {"3", "y"});
  EXPECT_THAT(Rows(), ElementsAre("t{id:1,a:x,b:b1}", "t{id:2,a:a2,b:b2}", "t{id:3,a:y,b:null}"));
  EXPECT_THAT(Unknown(), IsEmpty());
  log_.Delete("-", "row/s.t/2");
  EXPECT_THAT(Unknown(), ElementsAre("s.t.b"));
}

TEST_F(RowsInMigration, AnUnseenTransactionMayHaveAddedTheLastColumnAgain) {
  TableShape unseen = old_;
  unseen.identity.unseen = true;
  Record(unseen);
  Put(unseen, {"1", "a1", "new"});
  EXPECT_THAT(Unknown(), IsEmpty());
  Sql({Shape("t", {"id", "a", "", "b"})});
  EXPECT_THAT(Rows(), ElementsAre("t{id:1,a:a1,b:new}", "t{id:2,a:a2,b:null}"));
  EXPECT_THAT(Unknown(), ElementsAre("s.t.b"));
}

TEST_F(RowsInMigration, AnOldRowIsFollowedThroughATakeoverInTheMiddleOfARename) {
  TableShape next = Shape("u", {"id", "b", "a"});
  Record(old_);
  Sql({next});
  next.identity.database = "other";
  Whole(next);
  End();
  next.name.table = "v";
  next.columns[1].name = "c";
  const Lineage lineage = *Lineage::Read(&log_);
  const TableStage first = lineage.StageOf(old_.name, sql::PayloadColumns(old_), 1, whole_);
  const TableEvolution way = lineage.Follow(first, {{next.name, next}});
  ASSERT_FALSE(way.empty());
  EXPECT_THAT(FormerColumns(way, {"c", "a"}).value(), ElementsAre("a", "b"));
  EXPECT_THAT(lineage.Follow(first, {}), IsEmpty());
}

TEST_F(RowsInMigration, AnOldDumpTakesARowWithoutTheLaterMigrations) {
  Whole(Shape("t", {"id", "a", ""}));
  Sql({Shape("t", {"id", "a", ""})});
  End();
  const Lineage lineage = *Lineage::Read(&log_);
  const TableEvolution way =
      lineage.Follow(lineage.StageOf(old_.name, sql::PayloadColumns(old_), 1, whole_),
                     {{old_.name, Shape("t", {"id", "a", "b"}, 9)}});
  EXPECT_THAT(FormerColumns(way, {"b"}).value(), ElementsAre("b"));
}

TEST_F(RowsInMigration, OnlyTheCopyAfterARenameDeletesForTheMigration) {
  Record(old_);
  const uint64_t wanted = log_.Delete("-", "row/s.t/1");
  log_.Put("-", TransactionItem(log_.source, true), capture::EncodeMarker({.lsn = 1, .xid = 5}));
  Whole(Shape("u", {"id", "a", "b"}));
  const uint64_t moved = log_.Delete("-", "row/s.t/2");
  End();  // the copy is interrupted
  log_.Delete("-", TableItem(old_.name));
  End();
  Lineage lineage = *Lineage::Read(&log_);
  EXPECT_EQ(*lineage.CauseOf(&log_, {.item = "row/s.t/1", .index = wanted, .deleted = true}),
            Lineage::Cause::kApplication);
  EXPECT_EQ(*lineage.CauseOf(&log_, {.item = "row/s.t/2", .index = moved, .deleted = true}),
            Lineage::Cause::kMigration);
}

}  // namespace
}  // namespace kembar::restore

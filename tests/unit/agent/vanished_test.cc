// SPDX-License-Identifier: Apache-2.0
// vanished_test.cc — which missing rows are damage, how they follow a migration, and their
// incident.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "replicator/health/incident_alarms.h"
#include "tools/agent/postgres/refilled_rows.h"
#include "tools/agent/postgres/row_migration.h"
#include "tools/agent/postgres/table_past.h"
#include "tools/agent/postgres/vanished_incident.h"

namespace kembar::agent {
namespace {

class Vanished : public ::testing::Test {
 protected:
  static capture::TableShape Bids(const std::string& storage = "7/70/1,2,/9-90") {
    return {.name = {"public", "bid"},
            .root = {"public", "bid"},
            .columns = {{"id", "integer"}, {"price", "numeric"}},
            .key = {"id"},
            .storage = storage,
            .identity = {
                .table = 7, .file = 70, .width = 2, .columns = {{.number = 1}, {.number = 2}}}};
  }
  bool Explains(const capture::TableShape& now) const { return IsExplained(past_, now, absence_); }
  RowMigration MigrationTo(const capture::TableShape& now) const {
    return {past_.whole, now,
            [](const std::string& text, const std::string& type) -> Result<capture::Value> {
              return text == "NaN" ? capture::Value()
                                   : text + (type == "numeric(9,2)" ? ".00" : "");
            }};
  }
  static capture::Row Old(const char* id, const char* price) {
    return {{"id", "price"}, {id, price}};
  }
  static VanishedRows Found(uint64_t kept, uint64_t dropped, uint64_t index) {
    VanishedRows found{.table = {"public", "bid"}, .dropped = dropped, .good_index = index};
    for (uint64_t row = 0; row < kept; ++row) found.Keep(UINT64_MAX - row);
    return found;
  }

  TablePast past_{.whole = Bids(), .whole_index = 5};
  Absence absence_{.absent = 1, .old_rows = 9, .old_present = 8, .older_present = true};
  const capture::TableShape rewritten_ = Bids("7/71/1,2,/9-90");
  const Incident none_{.id = "7",
                       .source = "postgres/a",
                       .kind = IncidentKind::kRowsVanished,
                       .dsn = "port=1 dbname=a"};
};

TEST_F(Vanished, ABrokenStreamOrAnotherTableExplainsAMissingRow) {
  EXPECT_FALSE(Explains(Bids()));
  for (const char* storage : {"8/70/1,2,/9-90", "7/70/1,2,/10-90", "7/70/1,2,/9-91", ""}) {
    EXPECT_TRUE(Explains(Bids(storage))) << storage;
  }
  absence_.stream_unbroken = false;
  EXPECT_TRUE(Explains(Bids()));
}

TEST_F(Vanished, AGapCountsUntilTheTableIsWholeAgain) {
  capture::TableShape gap = Bids("");
  gap.gap = true;
  gap = *capture::DecodeTable(capture::EncodeTable(gap));
  EXPECT_NE(gap, Bids("")) << "only a shape that differs is recorded";
  past_.TakeOlder(gap, 4);
  EXPECT_FALSE(Explains(Bids()));
  past_ = {};
  past_.TakeOlder(Bids(""), 7);
  past_.TakeOlder(gap, 6);
  past_.TakeOlder(Bids(), 5);
  EXPECT_TRUE(Explains(Bids()));
}

TEST_F(Vanished, ARewriteExplainsOnlyATableThatPostgres10HasEmptied) {
  absence_.streams_truncate = false;
  EXPECT_FALSE(Explains(rewritten_));
  absence_.old_present = 0;
  EXPECT_TRUE(Explains(rewritten_));
  EXPECT_FALSE(Explains(Bids()));
  absence_.streams_truncate = true;
  EXPECT_FALSE(Explains(rewritten_));
}

TEST_F(Vanished, AKeyIsKnownByItsColumnsAndValues) {
  capture::TableShape now = rewritten_;
  now.key = {"price"};
  EXPECT_TRUE(Explains(now));
  now.key[0] = now.columns[0].name = "number";
  now.identity.columns[0].altered_by = 44;
  EXPECT_FALSE(Explains(now));
  absence_.new_names = true;
  EXPECT_TRUE(Explains(now));
  absence_.new_names = false;
  absence_.unknown = 1;
  EXPECT_TRUE(Explains(now));
}

TEST_F(Vanished, RowsWithAnotherKeyAreTracedByItOrCounted) {
  using enum Tracing::By;
  capture::TableShape now = Bids(), between = Bids("");
  now.key = between.key = {"price"};
  const auto trace = [&] {
    past_ = TablePast::Of({{now.name, 8, between}, {now.name, 5, Bids()}}, now.name);
    const Tracing tracing = HowToTrace(past_, now, absence_);
    return std::pair(tracing.by, static_cast<int>(tracing.named_until));
  };
  EXPECT_EQ(trace(), std::pair(kKey, 8));
  between.key = {"id", "price"};
  EXPECT_EQ(trace(), std::pair(kCount, 8));
  now.identity.file = now.identity.columns[0].altered_by = 71;
  EXPECT_EQ(trace(), std::pair(kCount, 5));
  between.gap = true;
  EXPECT_EQ(trace().first, kNothing);
}

TEST_F(Vanished, RowsAreCountedFromTheLastRecordBeforeTheirKeyWasConverted) {
  capture::TableShape now = rewritten_;
  now.identity.file = now.identity.columns[0].altered_by = 71;
  past_ = TablePast::Of({{now.name, 80, Bids("")}, {now.name, 5, Bids()}}, now.name);
  absence_.newest_absent = 60;
  absence_.old_until = 5;
  EXPECT_EQ(HowToTrace(past_, now, absence_).named_until, 80u);
  now.identity.width = 3;
  EXPECT_EQ(HowToTrace(past_, now, absence_).named_until, 60u);
  absence_.streams_truncate = false;
  EXPECT_EQ(HowToTrace(past_, now, absence_).named_until, 5u);
  EXPECT_TRUE(HowToTrace(past_, now, absence_).may_be_emptied);
}

TEST(RefilledRows, NoTruncateTakesARowAndLeavesAnOlderOne) {
  RefilledRows rows;
  rows.Take("1", 10, false, false);
  EXPECT_FALSE(rows.MustBePresent("3", 30, false));
  rows.Take("2", 20, true, false);
  rows.Finish();
  EXPECT_FALSE(rows.MustBePresent("1", 10, false));
  EXPECT_TRUE(rows.MustBePresent("3", 30, false));
  EXPECT_FALSE(rows.MustBePresent("3", 30, true));
}

TEST(RefilledRows, AnEqualNewRowStandsInForAnOldOne) {
  const auto key = [](uint8_t row, uint32_t n) {
    return ParseItem(KeylessRowItem({"public", "t"}, Digest{row}, n)).key;
  };
  RefilledRows rows;
  rows.Take(key(1, 1), 10, true, false);
  rows.Take(key(2, 1), 11, false, false);
  rows.Take(key(1, 2), 20, false, false);
  rows.Take(key(3, 1), 21, false, false);
  rows.Finish();
  EXPECT_FALSE(rows.MustBePresent(key(2, 1), 11, false));
  EXPECT_FALSE(rows.MustBePresent(key(1, 2), 20, false));
  EXPECT_TRUE(rows.MustBePresent(key(3, 1), 21, false));
  RefilledRows again;
  again.Take(key(1, 1), 10, true, false);
  again.Take(key(2, 1), 11, false, false);
  again.TakeDeleted(key(1, 2), 30);
  again.Finish();
  EXPECT_FALSE(again.MustBePresent(key(2, 1), 11, false));
}

TEST_F(Vanished, OnlyValuesThatTheStreamHasWatchedCanBeDamaged) {
  capture::TableShape now = rewritten_, away = Bids("");
  now.identity.file = now.identity.columns[1].altered_by = 71;
  EXPECT_TRUE(HasEveryUpdate(past_, now, absence_));
  EXPECT_THAT(past_.SteadyColumns(now), ::testing::ElementsAre("id"));
  EXPECT_FALSE(HasEveryUpdate(past_, Bids("7/70/1,2,/9-91"), absence_));
  away.name.table = "other";
  past_ = TablePast::Of({{now.name, 5, Bids()}, {away.name, 8, away}}, now.name);
  EXPECT_FALSE(HasEveryUpdate(past_, now, absence_));
}

TEST_F(Vanished, ANewTableIsWatchedFromItsFirstRecord) {
  past_ = TablePast::Of({{Bids().name, 8, Bids("")}}, Bids().name);
  EXPECT_TRUE(Explains(Bids()));
  past_.BeginWith(Bids());
  EXPECT_FALSE(Explains(Bids()));
}

TEST_F(Vanished, ARowFollowsTheExamplesThroughAMigration) {
  capture::TableShape now = Bids("7/71/1,2,3,/9-90");
  now.columns = {{"id", "integer"}, {"amount", "numeric(9,2)"}, {"price", "text"}};
  now.identity = {.table = 7,
                  .file = 71,
                  .width = 3,
                  .columns = {{.number = 1}, {.number = 2, .altered_by = 44}, {.number = 3}}};
  const std::vector<std::string> columns = {"id", "amount", "price"};
  const RowMigration::Example first{Old("1", "5"), {columns, {"1", "5.00", "low"}}};
  RowMigration migration = MigrationTo(now);
  ASSERT_TRUE(*migration.Learn({first}));
  EXPECT_EQ(*migration.Apply(Old("2", "6")), (capture::Row{columns, {"2", "6.00", "low"}}));
  EXPECT_EQ(*migration.Apply(Old("2", "NaN")), std::nullopt);
  EXPECT_FALSE(*MigrationTo(now).Learn({{Old("1", "5"), {columns, {"1", "500.00", "low"}}}}));
  EXPECT_FALSE(*MigrationTo(now).Learn({first, {Old("3", "5"), {columns, {"3", "5.00", "high"}}}}));
}

TEST_F(Vanished, ARowDoesNotLoseAValueThatAnUpdateHasMovedInTheOthers) {
  capture::TableShape now = Bids();
  now.identity.width = now.identity.columns[1].number = 3;
  const std::vector<std::string> both = {"id", "price", "copy"};
  const RowMigration::Example first{{both, {"1", "5", "5"}}, Old("1", "5")};
  EXPECT_FALSE(*MigrationTo(now).Learn({first, {{both, {"2", "6", "6"}}, Old("2", "6")}}));

  // The agent has copied the table between the steps.
  past_.whole.columns.push_back({"copy", "numeric"});
  past_.whole.identity.columns.push_back({.number = 3});
  past_.whole.identity.width = 3;
  RowMigration migration = MigrationTo(now);
  ASSERT_TRUE(*migration.Learn({first}));
  EXPECT_EQ(*migration.Apply({both, {"2", "6", std::nullopt}}), std::nullopt);
  EXPECT_EQ(*migration.Apply({both, {"2", "6", "6"}}), Old("2", "6"));
}

TEST_F(Vanished, OnlyRowsWithoutAKeyCanBeCountedAcrossAMigration) {
  capture::TableShape now = rewritten_;
  now.key.clear();
  EXPECT_FALSE(KeepsCount(past_, now, absence_));
  past_.whole.key.clear();
  EXPECT_TRUE(KeepsCount(past_, now, absence_));
  absence_.streams_truncate = false;
  EXPECT_FALSE(KeepsCount(past_, now, absence_));
}

TEST_F(Vanished, KeptRowsHoldNothingBackAndDroppedRowsDo) {
  EXPECT_FALSE(WithVanished(none_, Found(0, 0, 10)));
  const Incident open = WithVanished(none_, Found(3, 0, 10)).value_or(none_);
  EXPECT_EQ(LastGoodIndex({open}), 0u);
  EXPECT_THAT(AdviceOf(IncidentAlarm(open)).English(),
              ::testing::EndsWith("--dsn 'port=1 dbname=a' --table public.bid --as-of newest"));
  EXPECT_FALSE(WithVanished(open, Found(3, 0, 20)));
  EXPECT_EQ(WithVanished(open, Found(0, 0, 20)).value_or(open).lost, 0u);

  const Incident partly = WithVanished(open, Found(2, 1, 20)).value_or(none_);
  const Incident rest = WithVanished(partly, Found(0, 0, 30)).value_or(none_);
  EXPECT_EQ(rest.lost, 1u);
  EXPECT_EQ(LastGoodIndex({open, rest}), 20u);
  EXPECT_EQ(IncidentAlarm(rest).condition, Condition::kRowsLost);
}

TEST_F(Vanished, TheLargestIncidentIsReadBackAndLastsUntilTheRowsAreGone) {
  Incident incident = WithVanished(none_, Found(5'000, 0, 10)).value_or(none_);
  IncidentBook book;
  book.Take(IncidentItem(incident), EncodeIncident(incident), 11, 1, "agent/a");
  book.Take(IncidentEndItem(incident), EncodeIncidentEnd({.by = "ani"}), 12, 1, "kembarctl/ani");
  EXPECT_EQ(FindKeepingIncidents(book, "postgres/a")["public.bid"].rows.size(), kIncidentRowsMax);
  incident.rows.clear();
  book.Take(IncidentItem(incident), EncodeIncident(incident), 13, 1, "agent/a");
  EXPECT_TRUE(FindKeepingIncidents(book, "postgres/a").empty());
}

}  // namespace
}  // namespace kembar::agent

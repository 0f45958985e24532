// SPDX-License-Identifier: Apache-2.0
// vanished_test.cc — which missing rows are damage, and their incident.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "replicator/health/alarms/incident_alarms.h"
#include "tools/agent/postgres/reconcile/table_history.h"
#include "tools/agent/postgres/rows/vanished_incident.h"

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
  Vanished() { Record(Bids()); }
  static capture::TableShape Named(capture::TableShape table, const char* name, uint32_t oid = 7) {
    table.name.table = name;
    table.identity.table = oid;
    return table;
  }
  void Record(const capture::TableShape& table) { history_.Take({++index_, table.name, table}); }
  CapturedTableHistory PastOf(const capture::TableShape& now) const {
    return TableHeirs(history_, {{now.name, &now}}, false).HistoryOf(now.name);
  }
  MissedDeletionCause Hides(const capture::TableShape& now) const {
    return WhatHidesDeletions(PastOf(now), now, copy_);
  }
  static VanishedRows Found(uint64_t kept, uint64_t dropped, uint64_t index) {
    VanishedRows found{.table = {"public", "bid"}, .dropped = dropped, .good_index = index};
    for (uint64_t row = 0; row < kept; ++row) found.Keep(UINT64_MAX - row);
    return found;
  }

  capture::SchemaHistory history_;
  uint64_t index_ = 0;
  CopyFacts copy_;
  const capture::TableShape rewritten_ = Bids("7/71/1,2,/9-90");
  const Incident none_{.id = "7",
                       .source = "postgres/a",
                       .kind = IncidentKind::kRowsVanished,
                       .dsn = "port=1 dbname=a"};
};

TEST_F(Vanished, ABrokenStreamOrAnotherTableExplainsAMissingRow) {
  EXPECT_EQ(Hides(Bids()), MissedDeletionCause::kNone);
  EXPECT_EQ(Hides(Named(Bids("8/70/1,2,/9-90"), "bid", 8)), MissedDeletionCause::kOtherTable);
  for (const char* storage : {"7/70/1,2,/10-90", "7/70/1,2,/9-91", ""})
    EXPECT_EQ(Hides(Bids(storage)), MissedDeletionCause::kBrokenStream) << storage;
  copy_.stream_unbroken = false;
  EXPECT_EQ(Hides(Bids()), MissedDeletionCause::kBrokenStream);
}

TEST_F(Vanished, AGapUnderAnyNameCountsUntilTheTableIsWholeAgain) {
  capture::TableShape gap = Bids("");
  gap.gap = true;
  gap = *capture::DecodeTable(capture::EncodeTable(gap));
  EXPECT_NE(gap, Bids("")) << "only a shape that differs is recorded";
  Record(Named(gap, "other"));
  Record(Bids(""));
  EXPECT_EQ(Hides(Bids()), MissedDeletionCause::kBrokenStream);
  Record(Bids());
  EXPECT_EQ(Hides(Bids()), MissedDeletionCause::kNone);
}

TEST_F(Vanished, ARewriteExplainsOnlyATableThatPostgres10HasEmptied) {
  copy_.streams_truncate = false;
  EXPECT_EQ(Hides(rewritten_), MissedDeletionCause::kNone);
  copy_.has_old_row = false;
  EXPECT_EQ(Hides(rewritten_), MissedDeletionCause::kTruncate);
  EXPECT_EQ(Hides(Bids()), MissedDeletionCause::kNone);
  copy_.streams_truncate = true;
  EXPECT_EQ(Hides(rewritten_), MissedDeletionCause::kNone);
}

TEST_F(Vanished, AKeyIsKnownByItsColumnsAndValues) {
  capture::TableShape now = Bids();
  now.key = {"price"};
  EXPECT_EQ(Hides(now), MissedDeletionCause::kOtherKey);
  now.key[0] = now.columns[0].name = "number";
  now.identity.columns[0].altered_by = 44;
  EXPECT_EQ(Hides(now), MissedDeletionCause::kNone);
  now.storage = rewritten_.storage;
  EXPECT_EQ(Hides(now), MissedDeletionCause::kOtherKey);
}

TEST_F(Vanished, OnlyValuesThatTheStreamHasWatchedCanBeDamaged) {
  capture::TableShape now = rewritten_;
  now.identity.file = now.identity.columns[1].altered_by = 71;
  EXPECT_TRUE(HasEveryUpdate(PastOf(now), now, copy_));
  EXPECT_THAT(PastOf(now).SteadyColumns(now), ::testing::ElementsAre("id"));
  EXPECT_FALSE(HasEveryUpdate(PastOf(now), Bids("7/70/1,2,/9-91"), copy_));
  Record(Named(Bids(""), "other"));
  EXPECT_FALSE(HasEveryUpdate(PastOf(now), now, copy_));
}

TEST_F(Vanished, ANewTableIsWatchedFromItsFirstRecord) {
  Record(Named(Bids(""), "new", 8));
  EXPECT_EQ(Hides(Named(Bids(), "new", 8)), MissedDeletionCause::kNone);
}

TEST_F(Vanished, ATableHasOnePastUnderAllItsNames) {
  Record(Named(Bids(""), "old"));
  Record(Named(Bids(""), "bid", 8));
  capture::TableShape old = Named(Bids(), "old"), fresh = Named(Bids(), "bid", 8);
  for (const char* database : {"", "from a dump"}) {
    old.identity.database = fresh.identity.database = database;
    const TableHeirs heirs(history_, {{old.name, &old}, {fresh.name, &fresh}}, false);
    EXPECT_EQ(heirs.HistoryOf(old.name).name_periods,
              (std::vector<capture::NamePeriod>{{fresh.name, 0, 3}, {old.name, 2}}));
    EXPECT_EQ(heirs.HistoryOf(fresh.name).name_periods,
              (std::vector<capture::NamePeriod>{{fresh.name, 3}}));
    EXPECT_EQ(heirs.NameNow(fresh.name, 1), old.name);
  }
}

TEST_F(Vanished, TheHistoryTellsTheCopyAndTheMarkAtAnIndex) {
  const TableName name = Bids().name;
  Record(Bids(""));
  Record(Bids(""));
  Record(Named(Bids(), "new"));
  history_.Take({5, name, std::nullopt});
  EXPECT_EQ(history_.OpenMark(name, 1), nullptr);
  EXPECT_EQ(history_.OpenMark(name, 4)->index, 2U);
  EXPECT_EQ(history_.LastCopy(name, 4)->index, 1U);
  EXPECT_EQ(history_.LastCopy(name), nullptr);
  EXPECT_EQ(history_.NextEnd(name, 1)->index, 5U);
  EXPECT_EQ(history_.NewName(name, 4), Named(Bids(), "new").name);
  history_.Shorten(name);
  EXPECT_EQ(history_.NamesOf(IdOf(Bids())).size(), 1U);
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
  IncidentRegistry registry;
  registry.Take(IncidentItem(incident), EncodeIncident(incident), 11, 1, "agent/a");
  registry.Take(IncidentEndItem(incident), EncodeIncidentEnd({.by = "ani"}), 12, 1,
                "kembarctl/ani");
  EXPECT_EQ(FindKeepingIncidents(registry, "postgres/a")["public.bid"].rows.size(),
            kIncidentRowsMax);
  incident.rows.clear();
  registry.Take(IncidentItem(incident), EncodeIncident(incident), 13, 1, "agent/a");
  EXPECT_TRUE(FindKeepingIncidents(registry, "postgres/a").empty());
}

}  // namespace
}  // namespace kembar::agent

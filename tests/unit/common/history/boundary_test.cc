// SPDX-License-Identifier: Apache-2.0
// boundary_test.cc — where a restore may stand, and what the log holds beside the rows.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "replicator/schema/protocols.h"
#include "tests/unit/assert_ok.h"
#include "tests/unit/common/history/fake_log.h"
#include "tools/common/history/captured.h"

namespace kembar::history {
namespace {

using testing::HasSubstr;

std::string MarkerAt(capture::Lsn lsn) {
  return capture::EncodeMarker({.lsn = lsn, .xid = 7, .committed_us = 42, .changes = 1});
}

TEST(BoundaryTest, IsTheNewestMarkerAtOrBefore) {
  FakeLog log;
  log.Put("-", "row/public.t/1", "{}");
  const uint64_t first = log.Put("-", "transaction/postgres/a", MarkerAt(100));
  log.Put("-", "transaction-part/postgres/a", MarkerAt(200));
  const uint64_t inside = log.Put("-", "row/public.t/2", "{}");
  const uint64_t second = log.Put("-", "transaction/postgres/a", MarkerAt(200));
  EXPECT_EQ(FindBoundary(&log, AtIndex(inside), "")->index, first);
  const Result<TransactionBoundary> newest = FindBoundary(&log, v1::AsOf(), "");
  ASSERT_OK(newest);
  EXPECT_EQ(newest->index, second);
  EXPECT_EQ(newest->source, "postgres/a");
  EXPECT_EQ(newest->marker.lsn, 200u);
  EXPECT_EQ(newest->time_us, 42);
}

TEST(BoundaryTest, OnlyARestoreOfAConvertedLogTakesTheSchemaOfAnEarlierName) {
  for (const std::string storage : {kConvertedStorage, "1/2/1,"}) {
    FakeLog log;
    log.source = "postgres/lama";
    log.Put("-", "schema/pre-data", "SQL");
    log.Put("-", "table/s.t", capture::EncodeTable({{"s", "t"}, {"s", "t"}, {}, {}, storage}));
    log.source = "postgres/baru";
    const uint64_t end = log.Put("-", "transaction/postgres/baru", MarkerAt(1));
    EXPECT_EQ(ReadCaptured(&log, v1::AsOf(), "")->pre_data, storage == "1/2/1," ? "" : "SQL");
    EXPECT_EQ(ReadCaptured(&log, {.source = log.source, .index = end, .marker = {}})->pre_data, "");
  }
}

TEST(BoundaryTest, IsOfTheDatabaseThatWasCapturedLast) {
  FakeLog log;
  EXPECT_EQ(FindBoundary(&log, v1::AsOf(), "").status().code(), Code::kNotFound);
  log.Put("-", "transaction/postgres/b", MarkerAt(1));
  const uint64_t before = log.Put("-", "transaction/postgres/b", MarkerAt(2));
  log.Put("-", "transaction/postgres/a", MarkerAt(3));
  EXPECT_EQ(FindBoundary(&log, v1::AsOf(), "")->source, "postgres/a");
  EXPECT_EQ(FindBoundary(&log, AtIndex(before), "")->source, "postgres/b");
  EXPECT_EQ(FindBoundary(&log, v1::AsOf(), "postgres/b")->marker.lsn, 2u);
  EXPECT_EQ(FindBoundary(&log, v1::AsOf(), "postgres/c").status().code(), Code::kNotFound);
}

TEST(BoundaryTest, BrokenMarkerIsNamed) {
  FakeLog log;
  log.Put("-", "transaction/postgres/a", "{");
  const Status status = FindBoundary(&log, v1::AsOf(), "").status();
  EXPECT_EQ(status.code(), Code::kCorrupt);
  EXPECT_THAT(status.message(), HasSubstr("record 1"));
}

TEST(BoundaryTest, ByLsnWalksBackThroughManyVersions) {
  FakeLog log;
  for (capture::Lsn lsn = 1; lsn <= 500; ++lsn) {
    log.Put("-", "transaction/postgres/a", MarkerAt(lsn * 10));
    log.Put("-", "transaction/postgres/ab", MarkerAt(5));
  }
  EXPECT_EQ(FindBoundaryAtLsn(&log, "postgres/a", 5'000)->marker.lsn, 5'000u);
  EXPECT_EQ(FindBoundaryAtLsn(&log, "postgres/a", 4'999)->marker.lsn, 4'990u);
  EXPECT_EQ(log.lists, 2);
  EXPECT_EQ(FindBoundaryAtLsn(&log, "postgres/a", 15)->marker.lsn, 10u);
  EXPECT_EQ(FindBoundaryAtLsn(&log, "postgres/a", 9).status().code(), Code::kNotFound);
}

TEST(CapturedTest, ReadsWhatStandsBesideTheRows) {
  FakeLog log;
  const capture::TableShape table{.name = {"public", "t"},
                                  .root = {"public", "t"},
                                  .columns = {{"a", "integer", false}},
                                  .key = {"a"}};
  capture::TableShape whole = table;
  whole.name = whole.root = {"public", "whole"};
  whole.storage = "1/2/1,";
  log.Put("-", "table/public.t", capture::EncodeTable(table));
  log.Put("-", "table/public.whole", capture::EncodeTable(whole));
  log.Put("-", "table/public.gone", capture::EncodeTable(table));
  log.Delete("-", "table/public.gone");
  log.Put("-", "schema/pre-data", "before");
  log.Put("-", "schema/post-data", "behind");
  log.source = "postgres/palsu";
  log.Put("-", "schema/pre-data", "forged");
  log.Put("-", "schema/pre-data", "forged again");
  log.Delete("-", "schema/post-data");
  log.source = "postgres/a";
  log.Put("-", "sequence/lain.s", capture::EncodeSequence({"7", true}));
  log.Put("-", "mapping/postgres/a", "ours");
  log.Put("-", "mapping/postgres/b", "not ours");
  const uint64_t end = log.Put("-", "transaction/postgres/a", MarkerAt(1));
  log.Put("-", "schema/pre-data", "too late");
  const Result<CapturedDatabase> captured =
      ReadCaptured(&log, {.source = "postgres/a", .index = end, .marker = {}});
  ASSERT_OK(captured);
  ASSERT_EQ(captured->tables.size(), 2u);
  EXPECT_EQ(captured->tables.begin()->second, table);
  EXPECT_EQ(captured->incomplete, std::set<TableName>{table.name});
  EXPECT_EQ(captured->pre_data, "before");
  EXPECT_EQ(captured->post_data, "behind");
  EXPECT_EQ(captured->mapping, "ours");
  EXPECT_EQ(captured->Schemas(), (std::set<std::string>{"lain", "public"}));
}

TEST(ReadItemsTest, GivesTheLatestAuditOfEverySource) {
  FakeLog log;
  log.Put("-", "audit/postgres/a", "1");
  log.Put("-", "audit/postgres/b", "2");
  log.Put("-", "audit/postgres/gone", "3");
  log.Delete("-", "audit/postgres/gone");
  const uint64_t newest = log.Put("-", "audit/postgres/a", "4");
  const auto audits = ReadItems(&log, kAuditPrefix, {});
  ASSERT_OK(audits);
  ASSERT_EQ(audits->size(), 2u);
  EXPECT_EQ(audits->at(0).index, newest);
  EXPECT_EQ(audits->at(0).payload, "4");
}

TEST(ReadItemsTest, GivesAMarkerOfEveryCapturedDatabase) {
  FakeLog log;
  log.Put("-", "transaction/postgres/b", "{}");
  log.Put("-", "transaction/postgres/a", "{}");
  log.Put("-", "transaction-part/postgres/c", "{}");
  log.Put("paket/1", "transaction/postgres/d", "{}");
  const auto markers = ReadItems(&log, kTransactionPrefix, {});
  ASSERT_OK(markers);
  ASSERT_EQ(markers->size(), 2u);
  EXPECT_EQ(ParseItem(markers->at(0).item).key, "postgres/a");
  EXPECT_EQ(ParseItem(markers->at(1).item).key, "postgres/b");
}

}  // namespace
}  // namespace kembar::history

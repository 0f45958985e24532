// SPDX-License-Identifier: Apache-2.0
// difference_test.cc — sums that tell whether two sides are equal, and where an extra row belongs.
#include "tools/restore/rows/compare.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/assert_ok.h"

namespace kembar::restore {
namespace {

using testing::ElementsAre;

const Digest kOne = Sha256({"1"});
const Digest kTwo = Sha256({"2"});

TEST(RowSumsTest, EqualInAnyOrder) {
  RowSums one, other;
  for (int i = 0; i < 100; ++i) one.Add("row/t/" + std::to_string(i), kOne);
  for (int i = 99; i >= 0; --i) other.Add("row/t/" + std::to_string(i), kOne);
  EXPECT_FALSE(one.Suspects(other));
  // A row without key that is there twice.
  one.Add("row/t/1", kOne);
  EXPECT_TRUE(one.Differs(other, "row/t/1"));
  EXPECT_EQ(one.Suspects(other), 2u);
  EXPECT_EQ(other.Suspects(one), 1u);
}

TEST(RowSumsTest, ContentsThatChangedPlaces) {
  RowSums one, other;
  one.Add("row/t/1", kOne);
  one.Add("row/t/2", kTwo);
  other.Add("row/t/1", kTwo);
  other.Add("row/t/2", kOne);
  EXPECT_TRUE(one.Differs(other, "row/t/1"));
  EXPECT_FALSE(one.Differs(other, "row/t/3"));
}

TEST(DifferingColumnsTest, ByName) {
  const capture::Row a{{"id", "x", "y"}, {"1", std::nullopt, "2"}};
  const capture::Row b{{"id", "y", "x", "z"}, {"1", "2", "", "3"}};
  EXPECT_THAT(DifferingColumns(a, b), ElementsAre("x", "z"));
  EXPECT_THAT(DifferingColumns(a, a), ElementsAre());
}

TEST(DifferingColumnsTest, FloatsOfAnOlderServer) {
  capture::TableShape table;
  table.columns = {{"f", "double precision"}, {"r", "real"}, {"n", "numeric"}};
  const capture::Row old{{"f", "r", "n"}, {"0.100000000000000006", "0.100000001", "1.0"}};
  const capture::Row now{{"f", "r", "n"}, {"0.1", "0.1", "1"}};
  EXPECT_THAT(DifferingColumns(old, now, table.columns), ElementsAre("n"));
}

TEST(ExtraPlacerTest, FindsThePackageThroughParents) {
  const Result<mapping::Mapping> mapping = mapping::Mapping::Parse(R"(
[[package]]
table = "public.paket"
prefix = "paket/"
[[member]]
table = "public.lelang"
column = "pkt_id"
parent = "public.paket"
[[member]]
table = "public.jadwal"
column = "lls_id"
parent = "public.lelang"
)",
                                                                   "test");
  ASSERT_OK(mapping);
  history::CapturedDatabase captured;
  for (const auto& [name, key] : {std::pair("paket", "pkt_id"), std::pair("lelang", "lls_id"),
                                  std::pair("jadwal", "dtj_id"), std::pair("lain", "id")}) {
    const TableName table{"public", name};
    captured.tables[table] = {.name = table, .root = table, .columns = {}, .key = {key}};
  }
  const auto shape = [&](const char* name) { return captured.tables.at({"public", name}); };
  // The database has one row of lelang, of package 7.
  ExtraRowPlacer finder(&*mapping, &captured, [](const auto& table, const std::string& key) {
    std::optional<capture::Row> row;
    if (table.name.table == "lelang" && key == "70") row = {{"lls_id", "pkt_id"}, {"70", "7"}};
    if (table.name.table == "paket" && key == "7") row = {{"pkt_id"}, {"7"}};
    return Result<std::optional<capture::Row>>(row);
  });
  struct {
    ExtraRowPlacer* placer;
    std::string Place(const capture::TableShape& table, const std::string& item,
                      const capture::Row& row, const history::CapturedDatabase&) const {
      return *placer->Place(table, item, row);
    }
  } placer{&finder};
  // A child of a row that the database has.
  EXPECT_EQ(placer.Place(shape("jadwal"), "row/public.jadwal/1", {{"lls_id"}, {"70"}}, captured),
            "paket/7");
  // A whole package that it does not have.
  EXPECT_EQ(placer.Place(shape("paket"), "row/public.paket/8", {{"pkt_id"}, {"8"}}, captured),
            "paket/8");
  EXPECT_EQ(placer.Place(shape("lelang"), "row/public.lelang/80",
                         {{"lls_id", "pkt_id"}, {"80", "8"}}, captured),
            "paket/8");
  EXPECT_EQ(placer.Place(shape("jadwal"), "row/public.jadwal/2", {{"lls_id"}, {"80"}}, captured),
            "paket/8");
  // An orphan, and a table that is not mapped.
  EXPECT_EQ(placer.Place(shape("jadwal"), "row/public.jadwal/3", {{"lls_id"}, {"99"}}, captured),
            "-");
  EXPECT_EQ(placer.Place(shape("lain"), "row/public.lain/1", {{"id"}, {"1"}}, captured), "-");
}

}  // namespace
}  // namespace kembar::restore

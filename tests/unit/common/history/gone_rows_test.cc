// SPDX-License-Identifier: Apache-2.0
// gone_rows_test.cc — which rows a reloaded or rebuilt table has really lost.
#include "tools/common/history/gone_rows.h"

#include <gtest/gtest.h>

#include <map>
#include <set>
#include <string>
#include <vector>

#include "tests/unit/common/history/fake_log.h"

namespace kembar::history {
namespace {

// The table has the bids 1 and 2 in the package p, and 3 in q. Their prices are 10, 20 and 30.
class GoneRowsTest : public testing::Test {
 protected:
  using Counts = std::map<std::string, GoneRows::Count>;

  GoneRowsTest() {
    PutBid("p", "1", "1", "10");
    PutBid("p", "2", "2", "20");
    PutBid("q", "3", "3", "30");
    RecordTable();
    from_ = log_.last();
    table_.identity.table = 8;
  }
  void RecordTable() {
    schema_.Take({log_.Put("-", TableItem(table_.name), ""), table_.name, table_});
  }
  void PutBid(const std::string& package, const std::string& key, const std::string& id,
              const std::string& price) {
    log_.Put(package, "row/s.bid/" + key, R"({"id":")" + id + R"(","price":")" + price + "\"}");
  }
  void DeleteBids() {
    log_.Delete("p", "row/s.bid/1");
    log_.Delete("p", "row/s.bid/2");
    log_.Delete("q", "row/s.bid/3");
  }
  void EndCopy() {
    RecordTable();
    until_ = log_.last();
  }
  GoneRows Compared(const std::string& package = "") {
    GoneRows rows =
        *GoneRows::Read(&log_, schema_, {table_.name, table_.name, from_, until_, package});
    EXPECT_TRUE(rows.ReadLater(&log_, {}).ok());
    return rows;
  }

  FakeLog log_;
  capture::SchemaHistory schema_;
  capture::TableShape table_{.name = {"s", "bid"},
                             .root = {"s", "bid"},
                             .columns = {{"id", "integer"}, {"price", "numeric"}},
                             .key = {"id"},
                             .storage = "whole",
                             .identity = {.database = "d", .table = 7}};
  uint64_t from_ = 0, until_ = 0;
};

TEST_F(GoneRowsTest, WithoutItsKeyATableLosesOnlyTheRowsThatItLacks) {
  table_.key.clear();
  PutBid("p", "~a/1", "1", "10");
  PutBid("q", "~b/1", "3", "29");
  DeleteBids();
  EndCopy();
  EXPECT_EQ(Compared().ByPackage(), (Counts{{"p", {1, 0}}, {"q", {0, 1}}}));
  EXPECT_EQ(Compared("p").ByPackage(), (Counts{{"p", {1, 0}}}));
  using enum GoneRows::Fate;
  EXPECT_EQ(Compared().FatesOf({"row/s.bid/1", "row/s.bid/2", "row/s.bid/3", "row/s.bid/4"}),
            (std::vector{kBack, kGone, kOverwritten, kUntouched}));
  PutBid("p", "~c/1", "2", "20");
  PutBid("q", "~d/1", "3", "30");
  EXPECT_EQ(Compared().ByPackage(), Counts());
}

TEST_F(GoneRowsTest, ARowThatCameBackMayBeDeletedLikeAnyOther) {
  DeleteBids();
  EndCopy();
  EXPECT_FALSE(Compared().is_filled());
  PutBid("p", "1", "1", "10");
  PutBid("q", "3", "3", "30");
  log_.Delete("q", "row/s.bid/3");
  EXPECT_TRUE(Compared().is_filled());
  EXPECT_EQ(Compared().ByPackage(), (Counts{{"p", {1, 0}}}));
}

TEST_F(GoneRowsTest, NeitherANewBidNorAReusedKeyHidesALoss) {
  log_.Delete("p", "row/s.bid/2");
  PutBid("q", "2", "2", "77");
  PutBid("p", "9", "9", "20");
  EndCopy();
  EXPECT_EQ(Compared().ByPackage(), (Counts{{"p", {1, 0}}}));
}

TEST_F(GoneRowsTest, RenumberedRowsAreKnownByTheirOtherValues) {
  PutBid("p", "11", "11", "10");
  PutBid("p", "12", "12", "99");
  PutBid("q", "13", "13", "30");
  DeleteBids();
  EndCopy();
  EXPECT_EQ(Compared().ByPackage(), (Counts{{"p", {1, 0}}}));
}

TEST_F(GoneRowsTest, ConvertedRowsAreCountedInEachPackage) {
  table_.columns = {{"id", "text"}, {"price", "bigint"}};
  PutBid("p", "a", "a", "1000");
  PutBid("q", "b", "b", "3000");
  DeleteBids();
  EndCopy();
  EXPECT_EQ(Compared().ByPackage(), (Counts{{"p", {1, 1}}, {"q", {0, 1}}}));
}

TEST_F(GoneRowsTest, TheStreamMayBringTheRowsBeforeTheCopyDeletesTheOldItems) {
  table_.key.clear();
  table_.storage.clear();
  RecordTable();
  PutBid("p", "~a/1", "1", "10");
  PutBid("p", "~b/1", "2", "20");
  from_ = log_.last();
  DeleteBids();
  table_.storage = "whole";
  EndCopy();
  EXPECT_EQ(Compared().ByPackage(), (Counts{{"q", {1, 0}}}));
}

TEST_F(GoneRowsTest, AReloadCostsWhatTheTableHoldsToday) {
  std::set<size_t> costs;
  std::string key = "1";
  for (int night = 10; night < 50; ++night) {
    from_ = log_.last();
    log_.Delete("p", "row/s.bid/" + key);
    key = std::to_string(night);
    PutBid("p", key, key, key);
    EndCopy();
    log_.listed = 0;
    const auto rows = GoneRows::Read(&log_, schema_, {table_.name, table_.name, from_, until_});
    EXPECT_EQ(rows->ByPackage(), (Counts{{"p", {1, 0}}}));
    costs.insert(log_.listed);
  }
  EXPECT_EQ(costs.size(), 1U);
}

TEST_F(GoneRowsTest, EqualRowsCountOneByOne) {
  table_.key.clear();
  for (const char* key : {"~a/1", "~a/2", "~a/3"}) PutBid("r", key, "5", "50");
  RecordTable();
  from_ = log_.last();
  table_.key = {"id"};
  PutBid("r", "5", "5", "50");
  for (const char* key : {"~a/1", "~a/2", "~a/3"})
    log_.Delete("r", std::string("row/s.bid/") + key);
  EndCopy();
  EXPECT_EQ(Compared().ByPackage(), (Counts{{"r", {2, 0}}}));
}

TEST_F(GoneRowsTest, TheDatabaseCannotLoseARowThatAPersonHasAppended) {
  log_.source = "kembarctl/budi";
  PutBid("p", "4", "4", "40");
  from_ = log_.last();
  log_.Delete("p", "row/s.bid/4");
  EndCopy();
  EXPECT_EQ(Compared().ByPackage(), Counts());
}

}  // namespace
}  // namespace kembar::history

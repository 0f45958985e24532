// SPDX-License-Identifier: Apache-2.0
// takeovers_test.cc — the fold of the records of takeovers, and of what came too late.
#include "replicator/health/recovery/takeovers.h"

#include <gtest/gtest.h>

namespace kembar {
namespace {

constexpr char kFrozenTakeover[] =
    R"({"as_of":7,"from":"tebo","losses":[{"accepted_by":"siti","files":0,"kind":"unknown-values",)"
    R"("packages":["paket/1"],"rows":null,"what":"prices"}],)"
    R"("site":"jambi","stopped_at":9,"until":""})";
constexpr char kFrozenFind[] =
    R"({"given_up":true,"packages":[{"files":0,"names":["public.bid/7"],)"
    R"("package":"paket/1","rows":1}],)"
    R"("parted_at":12,"site":"tebo","source":"postgres/spse","unexamined":"","where":"lpse:epns"})";

TEST(TakeoverBookTest, ReadsAndWritesTheFrozenItems) {
  TakeoverHistory history;
  history.Take("writer/takeover/9/record", kFrozenTakeover, 5, "kembarctl/siti");
  history.Take("writer/takeover/12/postgres/spse/late", kFrozenFind, 6, "kembarctl/siti");
  const TakeoverRecord& record = history.takeovers.at(9);
  EXPECT_EQ(record.Item(), "writer/takeover/9/record");
  EXPECT_EQ(record.Encode(), kFrozenTakeover);
  EXPECT_EQ(record.by, "siti");
  EXPECT_EQ(record.until_us, 0);
  ASSERT_EQ(history.finds.size(), 1U);
  EXPECT_EQ(history.finds.begin()->second.Item(), history.finds.begin()->first);
  EXPECT_EQ(history.finds.begin()->second.Encode(), kFrozenFind);
}

TEST(TakeoverBookTest, TheDataOfACloneIsListedSeparately) {
  LateFind clone{.parted_at = 20, .source = "postgres/spse", .of_clone = true};
  clone.Add("paket/2", /*is_file=*/false, "public.bid/8");
  TakeoverHistory history;
  history.Take("writer/takeover/12/postgres/spse/late", kFrozenFind, 6, "kembarctl/siti");
  history.Take(clone.Item(), clone.Encode(), 7, "kembarctl/siti");
  for (const bool of_clones : {false, true}) {
    EXPECT_EQ(history.Part(of_clones).Late().contains("paket/2"), of_clones);
    EXPECT_NE(history.Part(of_clones).Late().contains("paket/1"), of_clones);
  }
}

TEST(TakeoverBookTest, OnlyAPersonCountsAndWhatCannotBeReadIsSaid) {
  TakeoverHistory history;
  history.Take("writer/takeover/9/record", kFrozenTakeover, 5, "agent/takeover/9");
  EXPECT_TRUE(history.takeovers.empty());
  for (const char* payload :
       {"", "[]", R"({"parted_at":-1})", R"({"parted_at":1,"packages":[3]})"}) {
    history = {};
    history.Take("writer/takeover/9/x/late", payload, 5, "kembarctl/siti");
    EXPECT_EQ(history.Unexamined().size(), 1U) << payload;
  }
}

TEST(TakeoverBookTest, AQuarantineAddsOnlyWhatNoOldPlaceHasShown) {
  LateFind database{12, "postgres/spse", "tebo", "epns"},
      quarantined{8, kQuarantineFind, "tebo", "aside"};
  database.Add("paket/1", /*is_file=*/false, "public.bid/7");
  quarantined.Add("paket/1", /*is_file=*/false, "public.bid/7");
  quarantined.Add("paket/2", /*is_file=*/true, "bid.pdf");
  quarantined.Add("-", /*is_file=*/false, "public.content/7");
  const auto list = TakeoverHistory{{}, {{"a", quarantined}, {"b", database}}}.Late();
  EXPECT_EQ(list.at("paket/1").rows, 1U);
  EXPECT_EQ(list.at("paket/1").where, std::set<std::string>{"epns"});
  EXPECT_EQ(list.at("paket/2").files, 1U);
  EXPECT_FALSE(list.contains("-"));
}

TEST(TakeoverBookTest, TheListIsUnfinishedUntilTheOldServerWasExamined) {
  LateFind quarantined{8, kQuarantineFind, "tebo", "aside"};
  quarantined.Add("paket/1", /*is_file=*/false, "public.bid/7");
  TakeoverHistory history{{{3, {3, "jambi", "tebo"}}}, {{"a", quarantined}}};
  EXPECT_TRUE(history.UnfinishedSites().empty());  // no takeover has followed these records
  history.takeovers[9] = {9, "jambi", "tebo"};
  history.finds["earlier"] = {4, "postgres/spse", "tebo", "epns"};
  EXPECT_EQ(history.UnfinishedSites(), std::set<std::string>{"tebo"});
  ASSERT_EQ(history.Unexamined().size(), 1U);
  EXPECT_TRUE(history.Unexamined()[0].English().starts_with("This list is unfinished"));
  TakeoverHistory failback = history;
  failback.takeovers[20] = {20, "tebo", "jambi"};
  EXPECT_TRUE(failback.UnfinishedSites().empty());
  history.finds["b"] = {12, "postgres/spse", "tebo", "epns"};
  EXPECT_TRUE(history.Unexamined().empty());
}

}  // namespace
}  // namespace kembar

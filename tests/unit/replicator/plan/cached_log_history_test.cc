// SPDX-License-Identifier: Apache-2.0
// A repeated query is answered from memory, but only if its first answer was whole and is final.
#include "replicator/plan/cached_log_history.h"

#include <gtest/gtest.h>

#include "tests/unit/assert_ok.h"

namespace kembar {
namespace {

// Each answer has `versions` versions, whose items are the query's prefix.
struct CountingLogHistory final : LogHistory {
  Status Versions(const HistoryQuery& query, const Each& each) override {
    ++queries;
    for (uint64_t index = 1; index <= versions; ++index) {
      if (!each({.item = query.prefix, .index = index})) break;
    }
    return result;
  }
  Status Records(uint64_t, uint64_t, const Each&) override { return {}; }
  Result<std::vector<NeededDocument>> Documents(const std::string&, uint64_t) override {
    return std::vector<NeededDocument>();
  }
  Result<uint64_t> IndexAt(int64_t, uint64_t last) override { return last; }

  uint64_t versions = 3;
  Status result;
  int queries = 0;
};

class CachedLogHistoryTest : public testing::Test {
 protected:
  // How many versions it has visited.
  uint64_t Ask(const HistoryQuery& query, uint64_t most = UINT64_MAX) {
    uint64_t visited = 0;
    EXPECT_OK(cached_.Versions(query, [&](const LoggedVersion& one) {
      EXPECT_EQ(one.item, query.prefix);
      EXPECT_EQ(one.index, ++visited);
      return visited < most;
    }));
    return visited;
  }

  CountingLogHistory log_;
  CachedLogHistory cached_{&log_};
  const HistoryQuery query_{"paket/1", "row/", 7};
};

TEST_F(CachedLogHistoryTest, OnlyAnEqualQueryIsAnsweredFromMemory) {
  EXPECT_EQ(Ask(query_), 3U);
  EXPECT_EQ(Ask(query_), 3U);
  EXPECT_EQ(Ask(query_, 2), 2U);
  EXPECT_EQ(log_.queries, 1);
  Ask({"paket/2", "row/", 7});
  Ask({"paket/1", "document/", 7});
  Ask({"paket/1", "row/", 8});
  for (const auto flag : {&HistoryQuery::older, &HistoryQuery::with_payload, &HistoryQuery::living,
                          &HistoryQuery::strict}) {
    HistoryQuery other = query_;
    other.*flag = true;
    Ask(other);
  }
  EXPECT_EQ(log_.queries, 8);
}

TEST_F(CachedLogHistoryTest, AnAnswerThatWasStoppedOrHasFailedIsNotKept) {
  EXPECT_EQ(Ask(query_, 2), 2U);
  log_.result = Status(Code::kUnavailable, Msg::Plain("down"));
  EXPECT_FALSE(cached_.Versions(query_, [](const LoggedVersion&) { return true; }).ok());
  log_.result = {};
  EXPECT_EQ(Ask(query_), 3U);
  EXPECT_EQ(log_.queries, 3);
}

TEST_F(CachedLogHistoryTest, ALongAnswerAndTheNewestStateAreAskedAgain) {
  const HistoryQuery newest{"paket/1", "row/", kNewestRecord};
  EXPECT_EQ(Ask(newest), 3U);
  log_.versions = CachedLogHistory::kAnswerBytesMax;
  EXPECT_EQ(Ask(newest), log_.versions);
  EXPECT_EQ(Ask(query_), log_.versions);
  EXPECT_EQ(Ask(query_), log_.versions);
  EXPECT_EQ(log_.queries, 4);
}

}  // namespace
}  // namespace kembar

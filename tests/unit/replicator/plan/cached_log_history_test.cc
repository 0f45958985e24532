// SPDX-License-Identifier: Apache-2.0
// A repeated query is answered from memory, but only if its first answer was whole and is final.
// A listing answers as the single queries do, and is given up where it does not pay.
#include "replicator/plan/cached_log_history.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/unit/assert_ok.h"

namespace kembar {
namespace {

struct CountingLogHistory final : LogHistory {
  Status Versions(const HistoryQuery& query, const Each& each) override {
    ++queries;
    for (const LoggedVersion& one : versions) {
      if (!one.item.starts_with(query.prefix)) continue;
      if (one.index == damaged) return {Code::kCorrupt, Msg::Plain("damaged")};
      ++read;
      if (!each(one)) break;
    }
    return {};
  }
  Status Records(uint64_t, uint64_t, const Each&) override { return {}; }
  Result<std::vector<NeededDocument>> Documents(const std::string&, uint64_t) override {
    return std::vector<NeededDocument>();
  }
  Result<uint64_t> IndexAt(int64_t, uint64_t last) override { return last; }

  std::vector<LoggedVersion> versions = {{"p/1", "document/ab", 5},
                                         {"p/1", "document/b", 4},
                                         {"p/1", "document/b", 1},
                                         {"p/2", "document/a", 3},
                                         {"p/2", "document/c", 2}};
  uint64_t damaged = 0;
  size_t queries = 0, read = 0;
};

class CachedLogHistoryTest : public testing::Test {
 protected:
  static constexpr size_t kMany = CachedLogHistory::kSingleQueriesMin;
  using Indexes = std::vector<uint64_t>;

  Indexes Ask(const HistoryQuery& query, size_t most = SIZE_MAX) {
    Indexes visited;
    EXPECT_OK(cached_.Versions(query, [&](const LoggedVersion& one) {
      visited.push_back(one.index);
      return visited.size() < most;
    }));
    return visited;
  }
  Indexes AskForFile(const std::string& path) { return Ask({"", "document/" + path, 9, true}); }
  void AskForOtherFiles(size_t count) {
    for (size_t n = 0; n < count; ++n) EXPECT_EQ(AskForFile(std::to_string(n)), Indexes());
  }

  CountingLogHistory log_;
  CachedLogHistory cached_{&log_};
  const HistoryQuery query_{"paket/1", "document/", 7};
  const Indexes all_ = {5, 4, 1, 3, 2};
};

TEST_F(CachedLogHistoryTest, OnlyAnEqualQueryIsAnsweredFromMemory) {
  EXPECT_EQ(Ask(query_), all_);
  EXPECT_EQ(Ask(query_), all_);
  EXPECT_EQ(Ask(query_, 2), (Indexes{5, 4}));
  EXPECT_EQ(log_.queries, 1U);
  Ask({"paket/2", "document/", 7});
  Ask({"paket/1", "row/", 7});
  Ask({"paket/1", "document/", 8});
  for (const auto flag : {&HistoryQuery::older, &HistoryQuery::with_payload, &HistoryQuery::living,
                          &HistoryQuery::strict}) {
    HistoryQuery other = query_;
    other.*flag = true;
    Ask(other);
  }
  EXPECT_EQ(log_.queries, 8U);
}

TEST_F(CachedLogHistoryTest, AnAnswerThatWasStoppedOrHasFailedIsNotKept) {
  EXPECT_EQ(Ask(query_, 2), (Indexes{5, 4}));
  log_.damaged = 2;
  EXPECT_FALSE(cached_.Versions(query_, [](const LoggedVersion&) { return true; }).ok());
  log_.damaged = 0;
  EXPECT_EQ(Ask(query_), all_);
  EXPECT_EQ(log_.queries, 3U);
}

TEST_F(CachedLogHistoryTest, ALongAnswerAndTheNewestStateAreAskedAgain) {
  const HistoryQuery newest{"paket/1", "document/", kNewestRecord};
  EXPECT_EQ(Ask(newest), all_);
  log_.versions.resize(CachedLogHistory::kAnswerBytesMax, {"p/3", "document/z", 6});
  EXPECT_EQ(Ask(newest).size(), log_.versions.size());
  EXPECT_EQ(Ask(query_).size(), log_.versions.size());
  EXPECT_EQ(Ask(query_).size(), log_.versions.size());
  EXPECT_EQ(log_.queries, 4U);
}

TEST_F(CachedLogHistoryTest, TheListingKeepsTheOrderOfTheLog) {
  AskForOtherFiles(2 * kMany);
  EXPECT_EQ(AskForFile("a"), (Indexes{5, 3}));
  EXPECT_EQ(AskForFile("b"), (Indexes{4, 1}));
  EXPECT_EQ(log_.queries, kMany);
}

TEST_F(CachedLogHistoryTest, AFewDamagedFilesDoNotListALargeOffice) {
  log_.versions.resize(2 * kMany * CachedLogHistory::kVersionsPerQuery, {"p/3", "document/z", 6});
  AskForOtherFiles(kMany);
  EXPECT_EQ(AskForFile("c"), Indexes{2});
  EXPECT_LT(log_.read, log_.versions.size());
}

TEST_F(CachedLogHistoryTest, DamageInAnotherFileFailsNoQuery) {
  log_.damaged = 4;
  AskForOtherFiles(5 * kMany);
  EXPECT_EQ(AskForFile("c"), Indexes{2});
  EXPECT_EQ(log_.queries, 5 * kMany + 2);
}

}  // namespace
}  // namespace kembar

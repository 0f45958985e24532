// SPDX-License-Identifier: Apache-2.0
// A listing answers as the single queries do, and is given up where it does not pay.
#include "replicator/plan/batched_log_history.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/unit/assert_ok.h"

namespace kembar {
namespace {

struct ListedFiles final : LogHistory {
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

class BatchedLogHistoryTest : public testing::Test {
 protected:
  static constexpr size_t kMany = BatchedLogHistory::kSingleQueriesMin;
  using Indexes = std::vector<uint64_t>;

  Indexes Ask(const std::string& path) {
    Indexes indexes;
    EXPECT_OK(batched_.Versions({"", "document/" + path, 9, true}, [&](const LoggedVersion& one) {
      indexes.push_back(one.index);
      return true;
    }));
    return indexes;
  }

  ListedFiles log_;
  BatchedLogHistory batched_{&log_};
};

TEST_F(BatchedLogHistoryTest, TheListingKeepsTheOrderOfTheLog) {
  for (size_t round = 0; round < kMany; ++round) {
    EXPECT_EQ(Ask("a"), (Indexes{5, 3}));
    EXPECT_EQ(Ask("b"), (Indexes{4, 1}));
    EXPECT_EQ(Ask("d"), Indexes());
  }
  EXPECT_EQ(log_.queries, kMany);
}

TEST_F(BatchedLogHistoryTest, AFewDamagedFilesDoNotListALargeOffice) {
  log_.versions.resize(2 * kMany * BatchedLogHistory::kVersionsPerQuery, {"p/3", "document/z", 6});
  for (size_t round = 0; round <= kMany; ++round) EXPECT_EQ(Ask("c"), Indexes{2});
  EXPECT_LT(log_.read, log_.versions.size());
}

TEST_F(BatchedLogHistoryTest, DamageInAnotherFileFailsNoQuery) {
  log_.damaged = 4;
  for (size_t round = 0; round < 5 * kMany; ++round) EXPECT_EQ(Ask("c"), Indexes{2});
  EXPECT_EQ(log_.queries, 5 * kMany + 1);
}

}  // namespace
}  // namespace kembar

// SPDX-License-Identifier: Apache-2.0
// status_cache_test.cc — a node gives its status while its disk hangs, and claims no more than it
// knows.
#include "node/view/status_cache.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <utility>

namespace kembar {
namespace {

using ::testing::HasSubstr;

class StatusCacheTest : public ::testing::Test {
 protected:
  static constexpr int64_t kNoLimitMs = 3'600'000;

  void TearDown() override { disk_.set_value(); }

  static Engine::Statuses Logs(uint64_t commit_index, uint64_t epoch = 1) {
    Engine::Statuses logs;
    logs["tebo"].commit_index = commit_index;
    logs["tebo"].epoch = epoch;
    return logs;
  }
  // The recovery point of a log is its commit index.
  static NodeState Read(Engine::Statuses logs) {
    NodeState state;
    state.has_all_logs = true;
    state.source_silence_ms = 1'800'000;
    for (auto& [log, status] : logs) {
      LogFacts& facts = state.logs[log] = LogFacts{std::move(status)};
      facts.proof.sites = {{"jambi", static_cast<int64_t>(facts.commit_index), 0, true}};
      facts.proof.captures = {{"postgres/epns", 1, true}};
      facts.sources = {{.source = "postgres/epns", .silent_ms = 60'000}};
      facts.packages.emplace();
    }
    return state;
  }

  std::promise<void> disk_;  // it answers when the test has ended
  const std::shared_future<void> answered_ = disk_.get_future().share();
  std::atomic<int64_t> now_ms_ = 0;
  std::atomic<int> hanging_ = 0;
  StatusCache cache_{
      [this](Engine::Statuses logs) {
        ++hanging_;
        answered_.wait();
        return Read(std::move(logs));
      },
      {.wait_ms = 0, .first_wait_ms = 0, .now_ms = [this] { return now_ms_.load(); }}};
};

TEST_F(StatusCacheTest, ADiskThatAnswersGivesThePresentState) {
  StatusCache cache(Read, {.wait_ms = kNoLimitMs, .first_wait_ms = kNoLimitMs});
  for (const int64_t index : {7, 9}) {
    const NodeState state = cache.Of(Logs(static_cast<uint64_t>(index)));
    EXPECT_FALSE(state.from_memory);
    EXPECT_EQ(state.logs.at("tebo").proof.sites.at(0).until_us, index);
  }
}

TEST_F(StatusCacheTest, AHangingDiskLeavesTheLastFactsAndThePresentStatus) {
  cache_.Refresh(Read, Logs(7));
  for (const uint64_t index : {9U, 10U, 11U}) {
    const NodeState state = cache_.Of(Logs(index));
    const LogFacts& log = state.logs.at("tebo");
    EXPECT_TRUE(state.from_memory);
    EXPECT_EQ(state.unreadable, "");
    EXPECT_EQ(log.commit_index, index);
    EXPECT_EQ(log.proof.sites.at(0).until_us, 7);
    EXPECT_TRUE(log.packages->outdated);
  }
  EXPECT_LE(hanging_, 1) << "no further thread is lost to the disk";
}

TEST_F(StatusCacheTest, AReportGrowsOldInMemoryToo) {
  cache_.Refresh(Read, Logs(7));
  for (const int64_t age_ms : {20'000, 40'000}) {
    now_ms_ = age_ms;
    const LogFacts log = cache_.Of(Logs(7)).logs.at("tebo");
    EXPECT_EQ(log.sources.at(0).silent_ms, 60'000 + age_ms);
    EXPECT_EQ(log.proof.captures.at(0).fresh, age_ms == 20'000);
  }
}

TEST_F(StatusCacheTest, OldFactsRaiseAnAlarmAndKeepTheirRecoveryPoint) {
  cache_.Refresh(Read, Logs(7));
  now_ms_ = 120'000;
  const NodeState state = cache_.Of(Logs(9));
  EXPECT_THAT(state.unreadable, HasSubstr("the last complete one was 2 min"));
  EXPECT_THAT(NodeAlarms(state), ::testing::Contains(::testing::Field(
                                     &Alarm::condition, Condition::kStatusUnreadable)));
  EXPECT_EQ(state.logs.at("tebo").proof.sites.at(0).until_us, 7);
}

TEST_F(StatusCacheTest, NothingIsProvenAboutALogThatIsNewOrMayHaveBeenTruncated) {
  const auto expect_unknown = [this](Engine::Statuses logs) {
    const NodeState state = cache_.Of(std::move(logs));
    EXPECT_THAT(state.unreadable, HasSubstr("has not finished"));
    EXPECT_FALSE(state.logs.at("tebo").followed);
    EXPECT_TRUE(state.logs.at("tebo").proof.sites.empty());
  };
  expect_unknown(Logs(7));
  cache_.Refresh(Read, Logs(7));
  expect_unknown(Logs(6));
  expect_unknown(Logs(9, /*epoch=*/2));
}

TEST_F(StatusCacheTest, ACallerGetsOnlyTheLogsThatItHasAskedFor) {
  Engine::Statuses hub = Logs(7);
  hub["alor"].commit_index = 3;
  cache_.Refresh(Read, hub);
  const NodeState state = cache_.Of(Logs(7));
  EXPECT_EQ(state.logs.size(), 1U);
  EXPECT_EQ(state.unreadable, "");
}

}  // namespace
}  // namespace kembar

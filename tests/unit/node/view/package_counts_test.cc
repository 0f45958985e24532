// SPDX-License-Identifier: Apache-2.0
// package_counts_test.cc — packages by state, counted behind the back of what changes.
#include "node/view/package_counts.h"

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <ctime>
#include <vector>

#include "node/view/follower.h"
#include "tests/unit/assert_ok.h"
#include "tests/unit/node/engine_fixture.h"
#include "tests/unit/node/memory_summaries.h"

namespace kembar {
namespace {

using fixture::MakeControl;
using fixture::TestNode;
using fixture::WaitUntil;

class PackageCountsTest : public ::testing::Test {
 protected:
  PackageCountsTest() {
    EXPECT_OK(node_.engine->Start());
    CreateLog create{.state = MakeControl({"tebo"}, Mode::kMaxPerformance)};
    create.state.config.sync_mirrors = 0;
    EXPECT_OK(node_.Order("tebo", create).status);
    PackageCounterOptions options;
    options.documents = [this](const std::string&) {
      std::lock_guard lock(mutex_);
      return here_;
    };
    options.pause_ms = 1;
    counter_ = std::make_unique<PackageCounter>(node_.engine.get(), &summaries_, options);
    follower_ =
        std::make_unique<CommitFollower>(node_.engine.get(), std::vector<Fold*>{counter_.get()});
    follower_->Start();
    counter_->Start();
  }
  ~PackageCountsTest() override {
    follower_->Stop();
    counter_->Stop();
  }

  uint64_t Append(const std::string& package, const std::string& item,
                  RecordKind kind = RecordKind::kPut) {
    AppendRequest request;
    request.source = "kembarctl/uji";
    request.position = ++position_;
    request.drafts.push_back({.kind = kind, .package = package, .item = item, .payload = "isi"});
    if (item == "row/a.pdf") request.drafts.back().documents = {"document/a.pdf"};
    const Reply reply = node_.Append("tebo", std::move(request)).get();
    EXPECT_OK(reply.status);
    return reply.index;
  }
  bool Counted(uint64_t index) {
    return WaitUntil([&] { return counter_->Counts()["tebo"].as_of == index; });
  }
  bool Become(uint64_t incomplete, uint64_t at_risk) {
    return WaitUntil([&] {
      const auto counts = counter_->Counts();
      const auto at = counts.find("tebo");
      return at != counts.end() && at->second.complete == 0 &&
             at->second.incomplete == incomplete && at->second.at_risk == at_risk;
    });
  }

  TestNode node_{"tebo", nullptr};
  MemorySummaries summaries_;
  std::mutex mutex_;
  DocumentsHere here_;
  std::unique_ptr<PackageCounter> counter_;
  std::unique_ptr<CommitFollower> follower_;
  uint64_t position_ = 0;
};

TEST_F(PackageCountsTest, FollowRecordsAndDocuments) {
  EXPECT_TRUE(Become(0, 0));
  Append("paket/1", "row/a");
  Append("paket/2", "row/a");
  EXPECT_TRUE(Become(0, 2));  // no other site holds them
  const uint64_t document = Append("paket/2", "document/a.pdf");
  {
    std::lock_guard lock(mutex_);
    here_ = {document, std::make_shared<const PackedIndices>(std::set{document})};
  }
  EXPECT_TRUE(Become(1, 1));
  {
    std::lock_guard lock(mutex_);
    here_ = {document, std::make_shared<const PackedIndices>()};
  }
  EXPECT_TRUE(Become(0, 2));
  EXPECT_EQ(counter_->Counts().at("tebo").as_of, document);
}

TEST_F(PackageCountsTest, FollowDocumentsOfOtherPackagesAndDeletions) {
  const uint64_t last = Append("paket/1", "row/a.pdf");
  {
    std::lock_guard lock(mutex_);
    here_ = {last + 100, std::make_shared<const PackedIndices>()};
  }
  EXPECT_TRUE(Become(1, 0));  // the log does not have that document
  Append("-", "document/a.pdf");
  EXPECT_TRUE(Become(0, 1));
  Append("-", "document/a.pdf", RecordKind::kDelete);
  EXPECT_TRUE(Become(1, 0));
  Append("paket/1", "row/a.pdf", RecordKind::kDelete);
  EXPECT_TRUE(Become(0, 0));
}

TEST_F(PackageCountsTest, FollowRowsWithoutAPackage) {
  const auto loose = [this](uint64_t rows) {
    return WaitUntil([&] { return counter_->Counts()["tebo"].loose_rows == rows; });
  };
  Append("paket/1", "row/a");
  Append("-", "row/b");
  Append("-", "row/c");
  EXPECT_TRUE(loose(2));
  Append("-", "row/b", RecordKind::kDelete);
  EXPECT_TRUE(loose(1));
  EXPECT_TRUE(Become(0, 1));
}

// The count of rows without a package stops at twenty times the rows of packages.
TEST_F(PackageCountsTest, ACutOffCountOfLooseRowsContinuesWhenPackagesGrow) {
  const auto loose = [this](uint64_t rows) {
    return WaitUntil([&] { return counter_->Counts()["tebo"].loose_rows == rows; });
  };
  for (const char* item : {"row/a", "row/b", "row/c"}) Append("-", item);
  EXPECT_TRUE(Counted(node_.engine->CommitIndex("tebo")));
  EXPECT_TRUE(loose(1));
  Append("paket/1", "row/a");
  EXPECT_TRUE(loose(3));
}

TEST_F(PackageCountsTest, ARemovedLogLeavesNoCountAndNoSummary) {
  EXPECT_TRUE(Counted(Append("paket/1", "row/a")));
  follower_->Stop();
  ASSERT_OK(counter_->Forget("tebo"));
  EXPECT_TRUE(counter_->Counts().empty());
  counter_->Stop();
  EXPECT_TRUE(summaries_.Of("tebo").empty());
}

TEST_F(PackageCountsTest, TheEndOfAFirstCopyIsCountedDuringAPause) {
  MemorySummaries summaries;
  PackageCounter resting(node_.engine.get(), &summaries,
                         {.pause_ms = 3'600'000, .wait_ms = 3'600'000, .burst_ms = 0});
  CommitFollower follower(node_.engine.get(), {&resting});
  follower.Start();
  const auto append = [&](const char* package, const char* item) {
    const uint64_t index = Append(package, item);
    ASSERT_TRUE(WaitUntil([&] { return resting.applied("tebo").index == index; }));
  };
  const auto shown = [&] {
    const PackageCounts counts = resting.CountsNow(*node_.engine->ReadStatus({})).at("tebo");
    return std::pair(counts.all(), counts.outdated);
  };
  append("-", "transaction-part/postgres/db");
  resting.Start();
  ASSERT_TRUE(WaitUntil([&] { return resting.Uncounted().empty(); }));
  append("paket/1", "row/a");
  EXPECT_EQ(shown(), std::pair(uint64_t{0}, true));
  append("-", "transaction/postgres/db");
  EXPECT_EQ(shown(), std::pair(uint64_t{1}, false));
  follower.Stop();
}

TEST_F(PackageCountsTest, ACallerGetsACountThatIsAsNewAsTheFollower) {
  MemorySummaries summaries;
  PackageCounter resting(node_.engine.get(), &summaries,
                         {.pause_ms = 3'600'000, .wait_ms = 3'600'000, .burst_ms = 3'600'000});
  CommitFollower follower(node_.engine.get(), {&resting});
  follower.Start();
  resting.Start();
  ASSERT_TRUE(WaitUntil([&] { return resting.Uncounted().empty(); }));
  for (uint64_t packages = 1; packages <= 5; ++packages) {
    const uint64_t index = Append("paket/" + std::to_string(packages), "row/a");
    ASSERT_TRUE(WaitUntil([&] { return resting.applied("tebo").index == index; }));
    const PackageCounts counts = resting.CountsNow(*node_.engine->ReadStatus({})).at("tebo");
    EXPECT_EQ(counts.all(), packages);
    EXPECT_FALSE(counts.outdated);
  }
  follower.Stop();
}

// Each of the first counts ends only when all have begun.
TEST(PackageCounter, CountsSeveralLogsAtOnceAfterAStart) {
  TestNode node("tebo", nullptr);
  ASSERT_OK(node.engine->Start());
  std::atomic<int> begun = 0, together = 0;
  PackageCounterOptions options;
  options.first_threads = 3;
  options.documents = [&](const std::string&) {
    if (++begun <= 3 && WaitUntil([&begun] { return begun >= 3; })) ++together;
    return DocumentsHere();
  };
  MemorySummaries summaries;
  PackageCounter counter(node.engine.get(), &summaries, options);
  CommitFollower follower(node.engine.get(), {&counter});
  follower.Start();
  for (const char* log : {"a", "b", "c"}) {
    CreateLog create{.state = MakeControl({"tebo"}, Mode::kMaxPerformance)};
    create.state.config.sync_mirrors = 0;
    ASSERT_OK(node.Order(log, create).status);
    ASSERT_TRUE(WaitUntil([&] { return counter.applied(log).index > 0; }));
  }
  counter.Start();
  EXPECT_TRUE(WaitUntil([&counter] { return counter.Uncounted().empty(); }));
  EXPECT_EQ(together, 3);
  follower.Stop();
}

// The count of the large log ends only when the small one has been counted again.
TEST_F(PackageCountsTest, ALongCountHoldsUpNoOtherLog) {
  CreateLog create{.state = MakeControl({"tebo"}, Mode::kMaxPerformance)};
  create.state.config.sync_mirrors = 0;
  ASSERT_OK(node_.Order("large", create).status);
  std::atomic<bool> held = false, released = false;
  PackageCounterOptions options{.pause_ms = 1, .pause_factor = 0, .long_records = 10};
  options.documents = [&](const std::string& log) {
    if (log == "large" && node_.engine->CommitIndex(log) >= 10) {
      held = true;
      released.wait(false);
    }
    return DocumentsHere();
  };
  MemorySummaries summaries;
  PackageCounter counter(node_.engine.get(), &summaries, options);
  CommitFollower follower(node_.engine.get(), {&counter});
  AppendRequest rows;
  rows.source = "kembarctl/uji";
  rows.position = 1;
  rows.drafts.assign(10, {.kind = RecordKind::kPut, .package = "paket/1", .item = "row/a"});
  ASSERT_OK(node_.Append("large", std::move(rows)).get().status);
  follower.Start();
  ASSERT_TRUE(WaitUntil([&] { return counter.applied("large").index >= 10; }));
  counter.Start();
  EXPECT_TRUE(WaitUntil([&held] { return held.load(); }));
  Append("paket/1", "row/a");
  EXPECT_TRUE(WaitUntil([&counter] { return counter.Counts()["tebo"].all() == 1; }));
  released = true;
  released.notify_all();
  EXPECT_TRUE(WaitUntil([&counter] { return counter.Counts()["large"].all() == 1; }));
  follower.Stop();
}

TEST(PackageCounter, NamesTheLogsThatItHasNotLookedAt) {
  TestNode node("tebo", nullptr);
  ASSERT_OK(node.engine->Start());
  CreateLog create{.state = MakeControl({"tebo"}, Mode::kMaxPerformance)};
  create.state.config.sync_mirrors = 0;
  ASSERT_OK(node.Order("a", create).status);
  MemorySummaries summaries;
  PackageCounter counter(node.engine.get(), &summaries, {});
  counter.Start();
  EXPECT_EQ(counter.Uncounted(), std::set<std::string>{"a"});
  CommitFollower follower(node.engine.get(), {&counter});
  follower.Start();
  EXPECT_TRUE(WaitUntil([&counter] { return counter.Uncounted().empty(); }));
  follower.Stop();
}

// Whichever logs they are of: many logs take no more of the time than one.
TEST(PackageCounter, RestsAfterEveryCount) {
  using Clock = std::chrono::steady_clock;
  constexpr int kFactor = 20;
  // The rest follows the CPU time of a count. On a busy machine, the clock shows much more.
  constexpr std::chrono::milliseconds kCost(2);
  const auto cpu_time = [] {
    timespec used{};
    EXPECT_EQ(::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used), 0);
    return std::chrono::seconds(used.tv_sec) + std::chrono::nanoseconds(used.tv_nsec);
  };
  TestNode node("tebo", nullptr);
  ASSERT_OK(node.engine->Start());
  for (const char* log : {"a", "b", "c"}) {
    CreateLog create{.state = MakeControl({"tebo"}, Mode::kMaxPerformance)};
    create.state.config.sync_mirrors = 0;
    ASSERT_OK(node.Order(log, create).status);
  }
  std::mutex mutex;
  std::vector<std::pair<Clock::time_point, Clock::time_point>> counts;  // begin and end
  PackageCounterOptions options;
  options.pause_ms = 1;
  options.pause_factor = kFactor;
  options.documents = [&](const std::string&) {
    const Clock::time_point begin = Clock::now();
    for (const auto before = cpu_time(); cpu_time() - before < kCost;) continue;
    std::lock_guard lock(mutex);
    counts.emplace_back(begin, Clock::now());
    return DocumentsHere{.checked_to = counts.size()};  // so each log is counted in each round
  };
  MemorySummaries summaries;
  PackageCounter counter(node.engine.get(), &summaries, options);
  CommitFollower follower(node.engine.get(), {&counter});
  follower.Start();
  for (const char* log : {"a", "b", "c"}) {  // so that the first round counts all of them
    ASSERT_TRUE(WaitUntil([&] { return counter.applied(log) != Applied(); }));
  }
  counter.Start();
  ASSERT_TRUE(WaitUntil([&] {
    const std::lock_guard lock(mutex);
    return counts.size() >= 9;
  }));
  EXPECT_TRUE(counter.Uncounted().empty());
  counter.Stop();
  follower.Stop();
  for (size_t i = 4; i < 9; ++i) {  // verdicts wait for the first three, so no rest follows those
    EXPECT_GE(counts[i].first - counts[i - 1].second, kFactor * kCost) << i;
  }
}

}  // namespace
}  // namespace kembar

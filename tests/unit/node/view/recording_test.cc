// SPDX-License-Identifier: Apache-2.0
// recording_test.cc — the history and the outage report follow the recovery point.
#include "node/view/recording.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <random>

#include "replicator/base/cause.h"
#include "replicator/health/evidence/reports.h"
#include "replicator/schema/items.h"
#include "tests/unit/node/memory_log.h"

namespace kembar {
namespace {

// MemoryStore copies all versions of an item to find one, which is too slow for thousands.
class IndexedReports final : public MemoryStore {
 public:
  explicit IndexedReports(const Store* store) : MemoryStore("uuid"), store_(store) {}
  Result<uint64_t> NewestIndexOf(const std::string& /*log*/, const std::string& /*package*/,
                                 const std::string& item, uint64_t as_of) const override {
    const std::vector<uint64_t>& all = indices.at(item);
    const auto later = std::upper_bound(all.begin(), all.end(), as_of);
    return later == all.begin() ? uint64_t{0} : *std::prev(later);
  }
  Status Pick(const std::string& log, std::span<const uint64_t> picked,
              const FrameVisitor& each) const override {
    return store_->Pick(log, picked, each);
  }
  Status VisitItems(const std::string& log, const ItemRange& range,
                    const ItemVisitor& each) const override {
    return store_->VisitItems(log, range, each);
  }

  std::map<std::string, std::vector<uint64_t>> indices;  // by item

 private:
  const Store* const store_;
};

// Record N is appended at second N.
class RecordingTest : public ::testing::Test, protected MemoryLog {
 protected:
  using Seconds = std::pair<int64_t, int64_t>;  // the end is -1 while a gap lasts

  void Add(const std::string& item, const std::string& payload = {}) {
    Record record;
    record.payload = payload;
    record.source = item.starts_with(kRetiredPrefix) ? "kembarctl/siti" : "agent/spse";
    record.position = last_ + 1;
    record.package = "-";
    record.item = item;
    AppendRecord(std::move(record));
    reports_.indices[item].push_back(last_);
  }
  // One report each second. Without `held_s`, its recovery point is one second old.
  void ReportUpTo(uint64_t second, int64_t held_s = 0, CaptureReport report = {}) {
    while (last_ < second) {
      const auto now_s = static_cast<int64_t>(last_) + 1;
      const int64_t until_s = held_s != 0 ? held_s : now_s - 1;
      report.until_us = until_s * kSecond;
      report.behind_ms = (now_s - until_s) * 1'000;
      Add("progress/" + source_, EncodeCaptureReport(report));
    }
  }
  void SilenceUpTo(uint64_t second) {
    while (last_ < second) Add("other");
  }
  // A new search must agree with one that remembers the earlier ones.
  Seconds Gap(std::optional<PartProof> capture = PartProof{.time_us = 1, .fresh = true}) {
    LogFacts facts;
    facts.commit_index = last_;
    if (capture) facts.proof.captures.emplace_back(*capture).name = source_;
    const auto find = [&](RecordingHistory* recording) -> Seconds {
      const auto gap = *recording->LatestGap(reports_, kLog, facts, {source_, 0, 360 * kSecond});
      if (!gap) return {};
      return {gap->start_us / kSecond, gap->end_us == kOutageLasts ? -1 : gap->end_us / kSecond};
    };
    RecordingHistory unread;
    EXPECT_EQ(find(&unread), find(&recording_));
    return find(&recording_);
  }

  const std::string source_ = "documents/f";
  const CaptureReport doubted_{.doubt = {.level = SourceDoubt::Level::kAlarm}};
  const CaptureReport busy_{.backlog = {9, 9, true, Cause::kBacklog}};
  IndexedReports reports_{&store_};
  RecordingHistory recording_;
};

TEST_F(RecordingTest, ADoubtCountsFromItsRecoveryPointAlsoLongAfterTheRepair) {
  ReportUpTo(200);
  EXPECT_EQ(Gap(), Seconds());
  ReportUpTo(799, 100, doubted_);
  EXPECT_EQ(Gap(PartProof{.time_us = 1}), Seconds(100, -1));
  for (const uint64_t second : {800U, 810U, 7'000U}) {
    ReportUpTo(second);
    EXPECT_EQ(Gap(), Seconds(100, 800));
  }
}

TEST_F(RecordingTest, AGapThatHasEndedCountsOnlyBeyondTheThreshold) {
  ReportUpTo(101);
  ReportUpTo(459, 100);
  ReportUpTo(501);
  EXPECT_EQ(Gap(), Seconds());
  ReportUpTo(860, 500);
  ReportUpTo(5'000);
  EXPECT_EQ(Gap(), Seconds(500, 861));
}

TEST_F(RecordingTest, CatchingUpBelongsToTheGap) {
  ReportUpTo(101);
  SilenceUpTo(900);
  ReportUpTo(920, 100);
  ReportUpTo(949, 300);
  ReportUpTo(960);
  EXPECT_EQ(Gap(), Seconds(100, 950));
}

TEST_F(RecordingTest, OneTimelyReportSeparatesTwoGaps) {
  ReportUpTo(101);
  SilenceUpTo(299);
  ReportUpTo(300);
  SilenceUpTo(900);
  EXPECT_EQ(Gap(PartProof{.time_us = 1}), Seconds(299, -1));
  ReportUpTo(910);
  EXPECT_EQ(Gap(), Seconds(299, 901));
}

TEST_F(RecordingTest, ABacklogIsAGapOnlyFromWhenItStopsMoving) {
  ReportUpTo(101);
  ReportUpTo(900, 100, busy_);
  EXPECT_EQ(Gap(PartProof{.time_us = 1, .backlog = busy_.backlog}), Seconds());
  ReportUpTo(920, 100);
  ReportUpTo(1'000, 100, busy_);
  EXPECT_EQ(Gap(), Seconds());
  ReportUpTo(1'499, 100);
  ReportUpTo(1'510);
  EXPECT_EQ(Gap(), Seconds(1'000, 1'500));
}

TEST_F(RecordingTest, WaitingForTheNextScanIsNoGap) {
  ReportUpTo(101);
  ReportUpTo(900, 100, {.slack_s = 3'600});
  ReportUpTo(910);
  EXPECT_EQ(Gap(), Seconds());
}

// Each long gap is followed by so many short ones that the search skips reports before it is found.
TEST_F(RecordingTest, SkippingReportsNeitherMissesNorInventsAGap) {
  for (uint32_t seed = 1; seed <= 6; ++seed) {
    std::mt19937 random(seed);
    const auto hold = [&](uint64_t seconds) {
      ReportUpTo(last_ + 3 + random() % 200);
      const uint64_t start = last_ - 1, end = start + seconds;
      SilenceUpTo(start + random() % seconds);
      ReportUpTo(end - 1, static_cast<int64_t>(start));
      ReportUpTo(end);
      return Seconds(start, end);
    };
    const Seconds expected = hold(361 + random() % 20);
    for (int i = 0; i < 18; ++i) hold(360 - random() % 100);
    EXPECT_EQ(Gap(), expected) << "seed " << seed;
  }
}

TEST_F(RecordingTest, RetiringASourceEndsItsGap) {
  ReportUpTo(101);
  SilenceUpTo(599);
  Add(kRetiredPrefix + source_);
  EXPECT_EQ(Gap(std::nullopt), Seconds(100, 600));
}

}  // namespace
}  // namespace kembar

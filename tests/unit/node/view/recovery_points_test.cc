// SPDX-License-Identifier: Apache-2.0
// recovery_points_test.cc — the recovery points that a node finds in a log, and the verdict that
// follows.
#include "node/view/recovery_points.h"

#include <gtest/gtest.h>

#include "node/view/outage.h"
#include "replicator/base/cause.h"
#include "replicator/health/alarms/verdict.h"
#include "replicator/health/conditions/gaps.h"
#include "tests/unit/assert_ok.h"
#include "tests/unit/node/memory_log.h"

namespace kembar {
namespace {

// Record N is appended at second N.
class MomentsTest : public ::testing::Test, protected MemoryLog {
 protected:
  void Add(const std::string& source, const std::string& item, const std::string& payload = {},
           const std::string& package = "-") {
    Record record;
    record.payload = payload;
    record.source = source;
    record.position = last_ + 1;
    record.package = package;
    record.item = item;
    AppendRecord(std::move(record));
  }
  void AddFile() { Add(kFiles, "document/" + std::to_string(last_), {}, "paket/1"); }
  void AddFilesUpTo(uint64_t index) {
    while (last_ < index) AddFile();
  }
  void AddReport(const std::string& source, const std::string& payload) {
    Add("agent/spse", "progress/" + source, payload);
    reports_[source] = last_;
  }
  // A report whose recovery point is so many seconds earlier.
  void AddRecoveryPoint(const std::string& source, int64_t behind_s, int64_t clock_ahead_s = 0) {
    const int64_t second = static_cast<int64_t>(last_) + 1 - behind_s + clock_ahead_s;
    AddReport(source, EncodeCaptureReport({second * kSecond, behind_s * 1'000}));
  }
  // One record with the recovery points of both captures.
  void AddBoth(int64_t files_behind_s, int64_t rows_behind_s) {
    const auto report = [this](int64_t behind_s) {
      return CaptureReport{(static_cast<int64_t>(last_) + 1 - behind_s) * kSecond,
                           behind_s * 1'000};
    };
    AddReport(kFiles,
              EncodeCaptureReport(report(files_behind_s), {{kRows, report(rows_behind_s)}}));
    reports_[kRows] = last_;
  }
  int64_t Captured() { return *CapturedUntil(store_, kLog, last_) / kSecond; }

  // The verdict of the primary at this second. Its mirror holds the records up to `held`.
  LogVerdict AtPrimary(int64_t second, uint64_t held, std::vector<uint64_t> missing = {}) {
    NodeFacts node{.node = "tebo", .wall_us = second * kSecond, .source_silence_ms = 1'800'000};
    LogFacts& log = node.logs[kLog];
    log.role = Role::kPrimary;
    log.state = LogState::kProtected;
    log.commit_index = last_;
    log.control.config.members = {{"tebo", "tebo:1"}, {"jambi", "jambi:1"}};
    log.peers = {{.name = "jambi", .member = true, .durable_index = held}};
    for (const auto& [source, index] : reports_) {
      const auto at = static_cast<int64_t>(index);
      log.sources.push_back({source, index, at * kSecond, (second - at) * 1'000});
    }
    const auto holding = std::make_shared<const Holding>(Holding{held, 0, std::move(missing)});
    const RecoveryPointFacts known{
        "tebo", node.wall_us, node.source_silence_ms, {last_}, {{"jambi", holding}}};
    EXPECT_OK(recovery_points_.Prove(kLog, known, &log));
    const auto accepted = std::make_shared<AcceptedGaps>();
    for (const Alarm& alarm : NodeAlarms(node)) {
      if (alarm.condition == Condition::kNoDatabase)
        accepted->Add({"siti", "this office has only uploads", GapsOf(alarm)});
    }
    log.accepted = accepted;
    return VerdictOf(node, kLog, NodeAlarms(node));
  }

  static constexpr char kFiles[] = "documents/f", kRows[] = "postgres/epns";
  RecoveryPoints recovery_points_{&store_};
  std::map<std::string, uint64_t> reports_;
};

TEST_F(MomentsTest, ReportsAloneAreNoData) {
  Add("agent/siaga", "standby/siaga/database");
  const LogVerdict verdict = AtPrimary(5, last_);
  EXPECT_FALSE(verdict.safe);
  EXPECT_EQ(verdict.safe_until_us, 0);
  EXPECT_EQ(verdict.reasons.at(0).condition, Condition::kNoSource);
}

TEST_F(MomentsTest, AnImportIsSafeAsOfItsLastRecord) {
  Add("import/csv", "row/a", {}, "paket/1");
  const int64_t last_us = static_cast<int64_t>(last_) * kSecond;
  Add("agent/siaga", "standby/siaga/database");
  const LogVerdict verdict = AtPrimary(9'000, last_);
  EXPECT_TRUE(verdict.safe && verdict.captures_nothing);
  EXPECT_EQ(verdict.safe_until_us, last_us);
}

TEST_F(MomentsTest, ACaptureThatHasNotReportedIsNoImport) {
  AddFile();
  EXPECT_EQ(AtPrimary(5, last_).safe_until_us, 0);
  EXPECT_EQ(Captured(), 0);
}

TEST_F(MomentsTest, AContentThatLeftADirectoryHoldsTheMomentUntilItsRowIsThere) {
  const auto add = [this](const std::string& source, int64_t until_s, int64_t departed_s) {
    AddReport(source, EncodeCaptureReport(
                          {.until_us = until_s * kSecond, .departed_us = departed_s * kSecond}));
  };
  AddFilesUpTo(30);
  add(kFiles, 5, 0);
  add(kFiles, 10, 8);
  AddFilesUpTo(50);
  add(kFiles, 40, 20);
  EXPECT_EQ(Captured(), 40) << "it had nowhere to go";
  add(kRows, 15, 0);
  EXPECT_EQ(Captured(), 10);
  EXPECT_EQ(AtPrimary(60, last_).safe_until_us, 10 * kSecond);
  add(kRows, 25, 0);
  EXPECT_EQ(AtPrimary(60, last_).safe_until_us, 25 * kSecond);
  add("documents/other", 18, 0);
  add("documents/other", 45, 30);
  EXPECT_EQ(Captured(), 10) << "it may have gone through the other directory into a later row";
  add(kRows, 35, 0);
  EXPECT_EQ(Captured(), 35);
}

TEST_F(MomentsTest, TheOldestSourceCountsAndMustBeFresh) {
  AddFilesUpTo(19);
  AddRecoveryPoint(kFiles, 2);
  AddReport(kRows, EncodeCaptureReport({.copied = 1, .to_copy = 4}));
  EXPECT_EQ(AtPrimary(25, last_).safe_until_us, 0);
  EXPECT_EQ(AtPrimary(25, last_).reasons.at(0).values.at(1), "25 %");
  AddRecoveryPoint(kRows, 1);
  EXPECT_TRUE(AtPrimary(25, last_).safe);
  const LogVerdict later = AtPrimary(200, last_);
  EXPECT_FALSE(later.safe);
  EXPECT_EQ(later.safe_until_us, 18 * kSecond);
  EXPECT_EQ(later.reasons.at(0).condition, Condition::kSourceStale);
}

TEST_F(MomentsTest, ABacklogIsNotSafeAndAdvisesWaitingOnlyWhileItIsReported) {
  AddFilesUpTo(199);
  AddReport(kFiles, EncodeCaptureReport({.until_us = 50 * kSecond,
                                         .behind_ms = 150'000,
                                         .backlog = {9, 9, true, Cause::kBacklog}}));
  const LogVerdict busy = AtPrimary(210, last_);
  EXPECT_FALSE(busy.safe);
  EXPECT_EQ(busy.safe_until_us, 50 * kSecond);
  EXPECT_EQ(busy.reasons.at(0).cause, Cause::kBacklog);
  const Alarm silent = AtPrimary(300, last_).reasons.at(0);
  EXPECT_EQ(silent.condition, Condition::kSourceStale);
  EXPECT_EQ(silent.cause, Cause::kNone);
}

TEST_F(MomentsTest, ACarriedReportGivesItsOwnMoment) {
  AddFilesUpTo(9);
  AddRecoveryPoint(kRows, 1);
  AddFilesUpTo(199);
  AddBoth(1, 3);
  AddFilesUpTo(209);
  AddBoth(4, 2);
  EXPECT_TRUE(AtPrimary(211, 210).safe);
  EXPECT_EQ(AtPrimary(211, 210).safe_until_us, 206 * kSecond);
  EXPECT_EQ(AtPrimary(211, 209).safe_until_us, 197 * kSecond);
  // The database is stuck, and the directory goes on for long.
  while (last_ < 3'000) {
    AddFilesUpTo(last_ + 4);
    AddRecoveryPoint(kFiles, 1);
  }
  EXPECT_FALSE(AtPrimary(3'001, last_).safe);
  EXPECT_EQ(Captured(), 208);
}

TEST_F(MomentsTest, AnOutageBeginsAtTheLastCarriedRecoveryPoint) {
  const auto outage = [this] {
    NodeFacts node{.node = "tebo", .source_silence_ms = 1'800'000};
    node.logs[kLog].commit_index = last_;
    node.logs[kLog].proof.captures = {{.name = kRows, .time_us = 1, .fresh = true}};
    RecordingHistory recording;
    const std::vector<Outage> all = *FindOutages(store_, node, kLog, 0, {}, &recording);
    return all.empty() ? std::nullopt : std::optional(all.front());
  };
  AddRecoveryPoint(kRows, 0);
  while (last_ < 600) AddBoth(1, 1);
  AddRecoveryPoint(kRows, 1);
  EXPECT_FALSE(outage().has_value());
  while (last_ < 700) AddBoth(1, 1);
  while (last_ < 1'099) AddRecoveryPoint(kFiles, 1);
  AddRecoveryPoint(kRows, 1);
  while (last_ < 1'699) AddBoth(1, 1);
  AddRecoveryPoint(kRows, 1);
  ASSERT_TRUE(outage().has_value());
  EXPECT_EQ(outage()->start_us, 699 * kSecond);
  EXPECT_EQ(outage()->end_us, 1'100 * kSecond);
}

TEST_F(MomentsTest, AMirrorHasTheMomentOfWhatItHolds) {
  AddFilesUpTo(9);
  AddRecoveryPoint(kFiles, 1);
  AddFilesUpTo(19);
  AddRecoveryPoint(kFiles, 1);
  EXPECT_EQ(AtPrimary(21, 20).safe_until_us, 19 * kSecond);
  EXPECT_EQ(AtPrimary(21, 19).safe_until_us, 9 * kSecond);
  EXPECT_EQ(AtPrimary(21, 20, {15}).safe_until_us, 9 * kSecond) << "a document is missing";
  EXPECT_EQ(AtPrimary(21, 20, {5}).safe_until_us, 0);
  AddFilesUpTo(199);
  AddRecoveryPoint(kFiles, 1);
  EXPECT_TRUE(AtPrimary(201, 200, {190}).safe) << "it is on its way";
  EXPECT_EQ(AtPrimary(201, 200, {15}).reasons.at(0).condition, Condition::kNotHeld);
}

TEST_F(MomentsTest, AnAgentsClockCannotMakeTheMomentLater) {
  AddFilesUpTo(19);
  AddRecoveryPoint(kFiles, 5, 3'600);
  EXPECT_EQ(Captured(), 15);
  AddRecoveryPoint(kFiles, 5, -10);
  EXPECT_EQ(Captured(), 6);
}

TEST_F(MomentsTest, AReportFromTheFutureCountsFromWhenItWasRead) {
  AddFilesUpTo(499);
  AddRecoveryPoint(kFiles, 5);
  const auto recovery_point = [this](int64_t uptime_ms, Role role = Role::kMirror) {
    LogFacts log;
    log.role = role;
    log.commit_index = last_;
    log.sources = {{kFiles, last_, 500 * kSecond, 60'000}};
    const RecoveryPointFacts node{
        .node = "jambi", .now_us = 260 * kSecond, .here = {last_}, .uptime_ms = uptime_ms};
    EXPECT_OK(recovery_points_.Prove(kLog, node, &log));
    return log.proof.sites.at(0).until_us / kSecond;
  };
  EXPECT_EQ(recovery_point(900'000), 195);
  EXPECT_EQ(recovery_point(60'100), 0) << "it was read at the start, and may be much older";
  EXPECT_EQ(recovery_point(70'000), 0) << "a busy node reads it some seconds after its start";
  EXPECT_EQ(recovery_point(900'000, Role::kPrimary), 0) << "its own clock has been set back";
}

TEST_F(MomentsTest, TheEmptyReportsOfVersion010ProveNothing) {
  AddFilesUpTo(399);
  for (int report = 0; report < 3; ++report) AddReport(kFiles, "");
  EXPECT_EQ(Captured(), 0);
}

}  // namespace
}  // namespace kembar

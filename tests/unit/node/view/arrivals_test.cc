// SPDX-License-Identifier: Apache-2.0
// arrivals_test.cc — when a file is on its way, and when it is missing.
#include "node/view/arrivals.h"

#include <gtest/gtest.h>

#include "replicator/content/inventory.h"
#include "replicator/health/evidence/reports.h"
#include "replicator/schema/attachment.h"
#include "replicator/schema/items.h"
#include "tests/unit/node/memory_log.h"

namespace kembar {
namespace {

class ArrivalsTest : public ::testing::Test, protected MemoryLog {
 protected:
  ArrivalsTest() {
    File("first");
    Report(0);
  }

  // Each record comes one second after the last.
  void Add(Record record) {
    now_us_ += kSecond;
    AppendRecord(std::move(record));
  }
  void Report(int64_t behind_s, const std::string& waits_for = {}) {
    const CaptureReport report{.until_us = now_us_ + (1 - behind_s) * kSecond,
                               .behind_ms = behind_s * 1'000,
                               .waits_for = waits_for};
    Add({.package = kNoPackage,
         .item = "progress/documents/d",
         .payload = EncodeCaptureReport(report)});
  }
  void Row(const std::string& file) {
    Add({.package = "p", .item = "row/s.t/" + file, .documents = {"document/" + file}});
  }
  void File(const std::string& file, RecordKind kind = RecordKind::kPut) {
    Add({.kind = kind, .package = kNoPackage, .item = "document/" + file});
  }
  void Commit() { Add({.package = kNoPackage, .item = TransactionItem("postgres/db", true)}); }
  PackageInfo Shown() const {
    const InventoryScope scope{
        .log = kLog,
        .as_of = last_,
        .arriving_after = *ArrivingAfter(store_, kLog, last_, status_, now_us_),
        .mark_lacks = true};
    return *FindPackage(store_, scope, "p");
  }

  int64_t now_us_ = 0;
  ReplicaStatus status_;
};

TEST_F(ArrivalsTest, AFileArrivesUntilTheMomentHasPassedItsRow) {
  Row("a");
  EXPECT_EQ(Shown().state, PackageState::kArriving);
  EXPECT_EQ(Shown().missing_documents, 0U);
  Report(2);
  EXPECT_EQ(Shown().state, PackageState::kArriving);
  Report(0);
  EXPECT_EQ(Shown().state, PackageState::kIncomplete);
}

TEST_F(ArrivalsTest, ABidThatWasStoredAfterItsCommitArrivesWhileTheMomentWaitsForIt) {
  Row("never");
  Commit();
  Row("small");
  Row("large");
  Commit();
  Report(0, "large");
  EXPECT_EQ(Shown().arriving_documents, 2U);
  EXPECT_EQ(Shown().missing_documents, 1U);
  Report(0, "other");
  EXPECT_EQ(Shown().missing_documents, 3U);
}

TEST_F(ArrivalsTest, TheMomentMayWaitForAFileOfATableOfFiles) {
  const std::string blob = "row/s.blob/1", bid = "row/s.bid/1";
  Commit();
  Add({.package = kNoPackage,
       .item = AttachmentItem({HolderOfNumber("s.blob", "1"), IdOfRow(blob, true)}),
       .payload = EncodeAttachment({blob, kNoPackage, {}, DocumentItem("large")})});
  Add({.package = kNoPackage,
       .item = AttachmentItem({HolderOfPackage("p"), IdOfRow(bid, false)}),
       .payload = EncodeAttachment({bid, "p", {{"s.blob", "1"}}})});
  Add({.package = "p", .item = bid});
  Commit();
  Report(0, "large");
  EXPECT_EQ(Shown().state, PackageState::kArriving);
  Report(0);
  EXPECT_EQ(Shown().state, PackageState::kIncomplete);
}

TEST_F(ArrivalsTest, AChangeOfItsRowDoesNotMakeALostFileArrive) {
  Row("a");
  File("a");
  Report(0);
  Row("a");
  File("a", RecordKind::kDelete);
  Row("b");
  EXPECT_EQ(Shown().state, PackageState::kIncomplete);
  EXPECT_EQ(Shown().missing_documents, 1U);
  EXPECT_EQ(Shown().arriving_documents, 1U);
}

TEST_F(ArrivalsTest, NothingArrivesFromACaptureThatHasStopped) {
  Row("a");
  for (int second = 0; second < 91; ++second) File("other");
  EXPECT_EQ(Shown().state, PackageState::kIncomplete);
  Report(93);
  EXPECT_EQ(Shown().state, PackageState::kArriving);
  Add({.package = kNoPackage, .item = "retired/documents/d"});
  EXPECT_EQ(Shown().state, PackageState::kIncomplete);
}

TEST_F(ArrivalsTest, AFileStillArrivesWhileTheLinkToTheMirrorIsDown) {
  status_.role = Role::kPrimary;
  status_.state = LogState::kStalled;
  Row("a");
  now_us_ += 600 * kSecond;
  EXPECT_EQ(Shown().state, PackageState::kArriving);
  // The log took these records, so the capture could have reported.
  for (int second = 0; second < 91; ++second) File("other");
  EXPECT_EQ(Shown().state, PackageState::kIncomplete);
}

TEST_F(ArrivalsTest, APackageIsAtRiskWhenItsRecordHasWaitedTenSeconds) {
  status_.role = Role::kPrimary;
  status_.commit_index = last_;
  File("a");
  Row("a");
  status_.durable_index = last_;
  const auto state = [this](const std::string& package, int64_t after_s) {
    const InventoryScope scope{
        .waiting = WaitingPackages(store_, kLog, status_, now_us_ + after_s * kSecond)};
    return WithWaiting(scope, package, PackageState::kComplete);
  };
  EXPECT_EQ(state("p", 9), PackageState::kComplete);
  EXPECT_EQ(state("p", 10), PackageState::kAtRisk);
  EXPECT_EQ(state("other", 10), PackageState::kComplete);
  status_.commit_index = last_;
  EXPECT_EQ(state("p", 10), PackageState::kComplete);
  ++status_.durable_index;  // this record cannot be read
  EXPECT_EQ(state("other", 10), PackageState::kAtRisk);
  status_.role = Role::kMirror;
  EXPECT_EQ(state("other", 10), PackageState::kComplete);
}

TEST_F(ArrivalsTest, NothingArrivesFromALostSite) {
  Row("a");
  status_.state = LogState::kNoPrimary;
  status_.primary_contact_ms_ago = 2'000;  // it may be restarting
  EXPECT_EQ(Shown().state, PackageState::kArriving);
  status_.primary_contact_ms_ago = 31'000;
  EXPECT_EQ(Shown().state, PackageState::kIncomplete);
  status_.state = LogState::kSolo;
  File("other");
  status_.history.Append({2 * kFirstEpoch, last_, false});
  EXPECT_EQ(Shown().state, PackageState::kIncomplete);
}

TEST_F(ArrivalsTest, AFileThatIsLostAgainIsAnotherGap) {
  Row("a");
  Report(0);
  const std::vector<NameId> first = Shown().lacks;
  ASSERT_EQ(first.size(), 1U);
  Row("a");
  EXPECT_EQ(Shown().lacks, first);
  File("a");
  File("a", RecordKind::kDelete);
  ASSERT_EQ(Shown().lacks.size(), 1U);
  EXPECT_NE(Shown().lacks, first);
}

}  // namespace
}  // namespace kembar

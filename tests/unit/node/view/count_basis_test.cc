// SPDX-License-Identifier: Apache-2.0
// count_basis_test.cc — when a count of packages is out of date, and when it cannot wait.
#include "node/view/count_basis.h"

#include <gtest/gtest.h>

#include <memory>
#include <set>
#include <string>

#include "replicator/health/evidence/reports.h"
#include "replicator/schema/items.h"

namespace kembar {
namespace {

class CountBasisTest : public ::testing::Test {
 protected:
  CountBasisTest() { Add("paket/1", "document/a"); }

  // Both sites get the record at once.
  void Add(const char* package, const char* item, const std::string& payload = {}) {
    RecordView record;
    record.index = now_.local_index = now_.scope.documents.checked_to = ++now_.scope.as_of;
    record.kind = RecordKind::kPut;
    record.package = package;
    record.item = item;
    record.payload = payload;
    now_.marks.Add(record);
    MirrorSays({.known_to = record.index});
  }
  void MirrorSays(const Holding& holding) {
    now_.scope.others.sites = {{now_.scope.as_of, std::make_shared<const Holding>(holding)}};
  }
  CountBasis Count(InitialSyncs unfinished = {}) const {
    return {now_, unfinished, now_.marks.package};
  }

  CountInputs now_;
};

TEST_F(CountBasisTest, AnIdleOfficeKeepsItsCountAndDailyWorkWaitsForThePause) {
  const CountBasis count = Count();
  Add(kNoPackage, "document/.kembar-canary");
  Add(kNoPackage, "row/kembar.canary/1");
  Add(kNoPackage, "transaction/postgres/db");
  EXPECT_FALSE(count.IsOutdated(now_));
  Add("paket/2", "row/s.t/2");
  EXPECT_TRUE(count.IsOutdated(now_));
  EXPECT_FALSE(count.IsOvertaken(now_));
}

TEST_F(CountBasisTest, OnlyTheEndOfACatchUpCannotWait) {
  Add("paket/2", "document/b");
  MirrorSays({.known_to = 2, .missing = {1, 2}});
  const CountBasis count = Count();
  EXPECT_FALSE(count.IsOutdated(now_));
  MirrorSays({.known_to = 2, .missing = {2}});
  EXPECT_TRUE(count.IsOutdated(now_));
  EXPECT_FALSE(count.IsOvertaken(now_));
  MirrorSays({.known_to = 2});
  EXPECT_TRUE(count.IsOvertaken(now_));
  EXPECT_FALSE(Count().IsOvertaken(now_));
}

TEST_F(CountBasisTest, ANewMirrorCatchesUpUntilItHasReadAllRecordsAndHasAllFiles) {
  now_.local_index = 50'000;
  const CountBasis count = Count();
  EXPECT_TRUE(count.IsOutdated(now_));
  EXPECT_FALSE(count.IsOvertaken(now_));
  now_.scope.as_of = 49'999;
  Add("paket/2", "document/b");
  now_.scope.documents.missing = std::make_shared<const PackedIndices>(std::set{now_.scope.as_of});
  EXPECT_FALSE(count.IsOvertaken(now_));
  now_.scope.documents.missing = nullptr;
  EXPECT_TRUE(count.IsOvertaken(now_));
}

TEST_F(CountBasisTest, TheEndOfAFirstCopyCannotWait) {
  const CountBasis rows = Count({.of_rows = true}), files = Count({.of_files = true});
  Add(kNoPackage, "progress/documents/d", EncodeCaptureReport({.copied = 1}));
  EXPECT_FALSE(rows.IsOvertaken(now_));
  Add(kNoPackage, "transaction/postgres/db");
  EXPECT_TRUE(rows.IsOvertaken(now_));
  EXPECT_FALSE(files.IsOvertaken(now_));
  Add(kNoPackage, "progress/documents/d", EncodeCaptureReport({.until_us = 1'000'000}));
  EXPECT_TRUE(files.IsOvertaken(now_));
}

TEST_F(CountBasisTest, ACatchUpDuringAnInitialSyncIsNotUrgent) {
  const CountBasis count = Count({.of_rows = true});
  Add("paket/2", "row/a");
  EXPECT_TRUE(count.IsOutdated(now_));
  EXPECT_FALSE(count.IsOvertaken(now_, /*fell_behind=*/true));
  Add(kNoPackage, "row/s.log/1");
  EXPECT_EQ(now_.marks.row, now_.scope.as_of);
  EXPECT_TRUE(count.SyncOfRowsGoesOn(now_.marks));
  Add("-", "transaction/postgres/db");
  EXPECT_FALSE(count.SyncOfRowsGoesOn(now_.marks));
  EXPECT_TRUE(count.IsOvertaken(now_));
}

TEST_F(CountBasisTest, AWholeCatchUpMayFallIntoOnePause) {
  const CountBasis count = Count();
  Add("paket/2", "document/b");
  MirrorSays({.known_to = 2, .missing = {2}});
  EXPECT_FALSE(now_.IsFarBehind());
  now_.scope.others.sites.clear();  // a failover has left the other site out
  EXPECT_TRUE(now_.IsFarBehind());
  EXPECT_FALSE(count.IsOvertaken(now_, /*fell_behind=*/true));
  MirrorSays({.known_to = 2});
  EXPECT_TRUE(count.IsOvertaken(now_, /*fell_behind=*/true));
}

}  // namespace
}  // namespace kembar

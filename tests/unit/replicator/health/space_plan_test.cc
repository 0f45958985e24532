// SPDX-License-Identifier: Apache-2.0
// space_plan_test.cc — whether what is still to be copied fits at the sites.
#include "replicator/health/space/space_plan.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/assert_ok.h"

namespace kembar {
namespace {

using ::testing::HasSubstr;

constexpr uint64_t kGB = 1'000'000'000;

// Tebo shares its disk with PostgreSQL. 100 GB of uploads wait for their initial sync.
SpaceFacts OfficeWithFree(uint64_t tebo_gb, uint64_t jambi_gb) {
  return {
      .sites =
          {{.name = "tebo", .disk = "a", .free_bytes = tebo_gb * kGB, .reserve_bytes = 4 * kGB},
           {.name = "jambi", .disk = "b", .free_bytes = jambi_gb * kGB, .reserve_bytes = 4 * kGB}},
      .postgres = PostgresSpace{.disk = "a", .wal_bytes = 2 * kGB, .slot_bytes = kGB},
      .file_bytes = 100 * kGB,
      .initial_sync_of_files = true};
}

TEST(PlanRoom, LeavesTheReserveAndTheWalFree) {
  EXPECT_OK(PlanSpace(OfficeWithFree(107, 104)).fault);
  const SpacePlan plan = PlanSpace(OfficeWithFree(106, 104));
  EXPECT_EQ(plan.fault.message(),
            "there is not enough disk space at tebo: the uploads need 100 GB, and 4 GB must stay "
            "free for "
            "the node and 3 GB for PostgreSQL's WAL, but only 106 GB are free");
  EXPECT_THAT(plan.fault.hint(), HasSubstr("that disk lacks 1 GB"));
  EXPECT_TRUE(plan.of_initial_sync);
  EXPECT_FALSE(plan.fault_at_postgres.ok());
  EXPECT_EQ(plan.beside_postgres_bytes, 100 * kGB);
}

TEST(PlanRoom, WalThatIsWrittenAlreadyDoesNotCountAgain) {
  SpaceFacts facts = OfficeWithFree(105, 500);
  facts.postgres->written_bytes = 2 * kGB;
  EXPECT_OK(PlanSpace(facts).fault);
  facts.postgres->written_bytes = kGB;
  EXPECT_FALSE(PlanSpace(facts).fault.ok());
}

TEST(PlanRoom, AFullMirrorDoesNotHarmPostgres) {
  const SpacePlan plan = PlanSpace(OfficeWithFree(500, 103));
  EXPECT_THAT(plan.fault.message(), HasSubstr("not enough disk space at jambi"));
  EXPECT_OK(plan.fault_at_postgres);
}

TEST(PlanRoom, ALargeLimitOfTheSlotIsNoNeed) {
  SpaceFacts facts = OfficeWithFree(108, 500);
  facts.postgres->slot_bytes = UINT64_MAX;
  EXPECT_OK(PlanSpace(facts).fault);
}

TEST(PlanRoom, TwoSitesOnOneDiskNeedItTwice) {
  SpaceFacts facts = OfficeWithFree(206, 206);
  EXPECT_OK(PlanSpace(facts).fault);
  facts.sites[1].disk = "a";
  EXPECT_THAT(PlanSpace(facts).fault.message(),
              HasSubstr("tebo and jambi: the uploads need 200 GB"));
  facts.sites[0].disk = facts.sites[1].disk = facts.postgres->disk = "";  // not known
  EXPECT_OK(PlanSpace(facts).fault);
  EXPECT_FALSE(SharesDiskWithPostgres(facts));
}

TEST(PlanRoom, WhatIsStoredDoesNotCountAgain) {
  // 30 GB are listed, and 20 GB of a large file are stored too. The mirror has 10 GB less.
  SpaceFacts facts = OfficeWithFree(57, 64);
  facts.file_bytes = 70 * kGB;
  facts.listed_bytes = 30 * kGB;
  facts.sites[0].chunk_bytes = 50 * kGB;
  facts.sites[1].chunk_bytes = 40 * kGB;
  EXPECT_OK(PlanSpace(facts).fault);
  --facts.sites[1].free_bytes;
  EXPECT_THAT(PlanSpace(facts).fault.message(), HasSubstr("jambi: the uploads need 60 GB"));
}

TEST(PlanRoom, OldVersionsMakeNoRoomForNewFiles) {
  SpaceFacts facts = OfficeWithFree(50, 500);
  facts.initial_sync_of_files = false;
  facts.sites[0].chunk_bytes = facts.sites[1].chunk_bytes = 900 * kGB;
  const SpacePlan plan = PlanSpace(facts);
  EXPECT_FALSE(plan.fault.ok());
  EXPECT_FALSE(plan.of_initial_sync);
}

TEST(PlanRoom, ATightDiskWithNothingToCopyIsOnlyAWarning) {
  SpaceFacts facts = OfficeWithFree(5, 5);
  facts.file_bytes = 1'000'000;
  const SpacePlan plan = PlanSpace(facts);
  EXPECT_OK(plan.fault);
  EXPECT_THAT(plan.warning.message(), HasSubstr("tebo shares its disk with PostgreSQL"));
}

TEST(PlanRoom, RowsTakeMoreThanInTheirTables) {
  SpaceFacts facts = OfficeWithFree(10, 500);
  facts.file_bytes = 0;
  facts.rows = 20'000'000;
  facts.table_bytes = 2 * kGB;
  EXPECT_THAT(PlanSpace(facts).fault.message(), HasSubstr("the database needs 5 GB"));
  facts.sites[0].record_bytes = 2 * kGB;  // an interrupted copy
  EXPECT_OK(PlanSpace(facts).fault);
}

TEST(PlanRoom, AHubNeedsItsQuotaButNoDiskForChunks) {
  SpaceFacts facts = OfficeWithFree(500, 5);
  facts.sites[1].has_bucket = true;
  EXPECT_OK(PlanSpace(facts).fault);
  facts.sites[1].quota_bytes = 80 * kGB;
  EXPECT_EQ(PlanSpace(facts).fault.hint(), "ask that site to raise the quota by 20 GB or more");
}

TEST(PlanRoom, PacksNeedInodes) {
  SpaceFacts facts = OfficeWithFree(500, 500);
  facts.sites[1].free_inodes = 1'000;
  EXPECT_THAT(PlanSpace(facts).fault.message(), HasSubstr("only 1,000 inodes are free"));
}

TEST(PlanRoom, WarnsOfLittleRoomAndOfASiteThatDoesNotSay) {
  EXPECT_OK(PlanSpace(OfficeWithFree(157, 154)).warning);
  EXPECT_THAT(PlanSpace(OfficeWithFree(156, 154)).warning.message(),
              HasSubstr("only 49 GB are free for new data"));
  SpaceFacts facts = OfficeWithFree(500, 0);
  facts.sites[1].known = false;
  EXPECT_OK(PlanSpace(facts).fault);
  EXPECT_THAT(PlanSpace(facts).warning.message(), HasSubstr("jambi has not reported"));
}

}  // namespace
}  // namespace kembar

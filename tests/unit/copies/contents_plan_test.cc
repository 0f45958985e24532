// SPDX-License-Identifier: Apache-2.0
// contents_plan_test.cc — what a site takes from a carried disk, and when such a disk is advised.
#include "tools/copies/contents_plan.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "replicator/schema/limits.h"
#include "tools/office/site/disk_advice.h"

namespace kembar::copies {
namespace {

using ::testing::HasSubstr;

TEST(NamedContents, AChunkCountsOnceAndIsReleasedOnlyIfNoOtherRecordNamesIt) {
  const Digest shared = Sha256({"shared"}), of_dump = Sha256({"dump"}), of_bid = Sha256({"bid"});
  NamedContents named;
  for (const bool erased : {true, false, false, true}) {
    named.Add({.size = kChunkBytesMax + 7, .chunks = {shared, erased ? of_dump : of_bid}}, erased);
  }
  EXPECT_EQ(named.lacking_bytes(), kChunkBytesMax + 7);
  EXPECT_EQ(named.UseOf(shared), ChunkUse::kLacking);
  EXPECT_EQ(named.UseOf(of_dump), ChunkUse::kErased);
  EXPECT_EQ(named.UseOf(Sha256({"foreign"})), ChunkUse::kUnnamed);
  named.NoteHeld(shared);
  named.NoteHeld(shared);
  EXPECT_EQ(named.lacking_bytes(), 7U);
  EXPECT_EQ(named.Lacking(), std::vector{of_bid});
}

TEST(AwaitsFirstCopyOfFiles, UntilEachDirectoryHasAMomentOrIsRetired) {
  v1::LogStatus log;
  log.add_sources()->set_source("postgres/epns");
  log.mutable_proof()->add_captures()->set_name("postgres/epns");
  EXPECT_TRUE(AwaitsInitialSyncOfFiles(log));
  log.add_sources()->set_source("documents/files");
  EXPECT_FALSE(AwaitsInitialSyncOfFiles(log));
  v1::LogProof::Part* const files = log.mutable_proof()->add_captures();
  files->set_name("documents/files");
  EXPECT_TRUE(AwaitsInitialSyncOfFiles(log));
  files->set_time_us(1);
  EXPECT_FALSE(AwaitsInitialSyncOfFiles(log));
}

TEST(RoomForUnnamed, LeavesATenthOfQuotaAndDisk) {
  v1::StatusResponse node;
  v1::LogStatus log;
  node.set_room_needed_bytes(50);
  node.mutable_disk()->set_used_bytes(600);
  node.mutable_disk()->set_free_bytes(400);
  log.set_quota_bytes(1'000);
  log.set_stored_bytes(200);
  EXPECT_EQ(SpaceForUnnamed(node, log), 250U);
  node.mutable_disk()->set_has_bucket(true);
  EXPECT_EQ(SpaceForUnnamed(node, log), 700U);
  log.set_chunk_bytes(950);
  EXPECT_EQ(SpaceForUnnamed(node, log), 0U);
}

TEST(DiskAdvice, ComesWhenTheLineNeedsMoreThanADay) {
  constexpr uint64_t kGigabyte = 1'000'000'000;
  EXPECT_FALSE(office::DiskAdviceForSize(54 * kGigabyte, {}, "x"));
  const std::vector<LinkLimit> by_day = {{6 * 60, 18 * 60, 1'000, 1'000}};
  EXPECT_FALSE(office::DiskAdviceForSize(27 * kGigabyte, by_day, "x"));
  EXPECT_THAT(office::DiskAdviceForSize(28 * kGigabyte, by_day, "x").value().English(),
              HasSubstr("link_limit"));
  v1::LogStatus log;
  log.set_log("tebo");
  log.set_chunk_bytes(216 * kGigabyte);
  const std::string text =
      office::DiskAdviceForInvite(log, "/nonexistent", "tebo").value().English();
  EXPECT_THAT(text, HasSubstr("need about 4 d"));
  EXPECT_THAT(text, HasSubstr("\n  kembarctl import contents DIR --at tebo --log tebo"));
  EXPECT_FALSE(office::DiskAdviceForPace(0.000'001, 1, 1'000));
  EXPECT_FALSE(office::DiskAdviceForPace(0.1, 0.9, 3'600'000));
  EXPECT_TRUE(office::DiskAdviceForPace(0.01, 0.9, 3'600'000));
}

}  // namespace
}  // namespace kembar::copies

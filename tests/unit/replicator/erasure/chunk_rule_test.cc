// SPDX-License-Identifier: Apache-2.0
// chunk_rule_test.cc — the bytes of a mark, and the cases that the simulation of weeks does not
// draw.
#include "replicator/content/chunk_rule.h"

#include <gtest/gtest.h>

#include "tests/erasure_site.h"
#include "tests/unit/assert_ok.h"

namespace kembar {
namespace {

TEST(ChunkMarks, AClaimEndsWhenAnOlderProgramChangesItsMark) {
  const ChunkMark mark{9, false, {1, 2, 3}};
  const std::string claim = EncodeClaimOfMark(mark);
  for (const ChunkMark& now : {mark, ChunkMark{10}, ChunkMark{9, true}}) {
    EXPECT_EQ(DecodeChunkMark(EncodeChunkMark(now), claim), now);
  }
}

TEST(ChunkMarks, OneThatCannotBeReadKeepsItsChunk) {
  using enum ChunkSweep::Cause;
  for (const ChunkSweep::Cause cause : {kWeek, kGivenUp, kNoSpace, kErasure, kErasureAgain}) {
    const ChunkSweep sweep{cause, INT64_MAX, {{"log", {1, 2, 3}}}};
    EXPECT_FALSE(sweep.MayGo({}, DecodeChunkMark("odd")));
  }
}

class GivenUpChunkTest : public ::testing::Test {
 protected:
  void Send(const blob::UploadClaim& claim) {
    site_.Ask(chunk_, claim);
    site_.Put(chunk_);
  }
  bool StaysAfter(const blob::UploadClaim& claim) {
    site_.uploads.Hear({"log", claim}, 0);
    const ChunkSweep sweep{ChunkSweep::Cause::kGivenUp, 0, site_.uploads.TakeDue({}, 60'000'000)};
    EXPECT_OK(SweepMarked(&site_, sweep, {}));
    return site_.chunks.contains(chunk_);
  }

  const Digest chunk_ = Sha256({"dump"});
  ErasureSite site_{"jambi", [] { return int64_t{0}; }};
};

TEST_F(GivenUpChunkTest, OnlyItsOwnOrALaterRunGivesItUp) {
  Send({7, 20, 5});
  EXPECT_TRUE(StaysAfter({8, 30, 1}));
  EXPECT_TRUE(StaysAfter({7, 10, 9}));
  EXPECT_FALSE(StaysAfter({7, 30, 1}));
}

TEST_F(GivenUpChunkTest, ARunWhoseClockWasSetBackKeepsTheWeek) {
  site_.uploads.Hear({"log", {7, 20, 1}}, 0);
  Send({7, 10, 0});
  EXPECT_TRUE(StaysAfter({7, 20, 1}));
}

TEST_F(GivenUpChunkTest, OneThatArrivesAfterTheSweepGoesToo) {
  site_.Ask(chunk_, {7, 1, 0});
  ASSERT_FALSE(StaysAfter({7, 1, 1}));
  site_.Put(chunk_);
  EXPECT_FALSE(StaysAfter({7, 1, 1}));
}

TEST_F(GivenUpChunkTest, OneThatWasLostAndCameAgainStaysOnlyForAnotherUploader) {
  Send({7, 1, 0});
  site_.chunks.erase(chunk_);
  site_.Put(chunk_);
  EXPECT_FALSE(StaysAfter({7, 1, 1}));
  Send({7, 1, 1});
  site_.chunks.erase(chunk_);
  Send({});
  EXPECT_TRUE(StaysAfter({7, 1, 2}));
}

TEST_F(GivenUpChunkTest, ASiteThatHasForgottenWhoAskedKeepsTheWeek) {
  site_.Ask(chunk_, {8, 1, 0});
  for (int i = 0; i < 20'000; ++i) site_.Ask(Sha256({std::to_string(i)}));
  Send({7, 1, 0});
  EXPECT_TRUE(StaysAfter({7, 1, 1}));
}

class CarriedChunkTest : public GivenUpChunkTest {
 protected:
  bool StaysWithoutRoom() {
    EXPECT_OK(SweepMarked(&site_, {ChunkSweep::Cause::kNoSpace}, {}));
    return site_.chunks.contains(chunk_);
  }
};

TEST_F(CarriedChunkTest, NobodyCanGiveItUpButItGivesWay) {
  Send({kCarrier});
  Send({kCarrier});
  EXPECT_TRUE(StaysAfter({kCarrier, 9, 9}));
  EXPECT_FALSE(StaysWithoutRoom());
}

TEST_F(CarriedChunkTest, ItStaysIfAnUploadHasAwaitedIt) {
  site_.Ask(chunk_, {kCarrier});
  EXPECT_FALSE(site_.uploads.awaits_needed());
  site_.Ask(chunk_, {7, 1, 0});
  EXPECT_TRUE(site_.uploads.awaits_needed());
  Send({kCarrier});
  EXPECT_FALSE(site_.uploads.awaits_needed());
  EXPECT_TRUE(StaysWithoutRoom());
}

TEST_F(CarriedChunkTest, ASecondImportDoesNotUndoTheQuestionOfAnUpload) {
  Send({kCarrier});
  site_.Ask(chunk_);
  Send({kCarrier});
  EXPECT_TRUE(StaysWithoutRoom());
}

TEST(CarriedChunks, GiveWayOnlyWhereThatHelpsSomebodyWhoWaits) {
  using Logs = std::set<std::string>;
  const auto giving = [](const SpaceOfLog& space) {
    return LogsThatGiveWay({{"own", space}, {"other", {}}});
  };
  EXPECT_EQ(giving({.waits = true}), Logs());
  EXPECT_EQ(giving({.over_quota = true}), Logs());
  EXPECT_EQ(giving({.disk_refuses = true}), Logs());
  EXPECT_EQ(giving({.over_quota = true, .disk_refuses = true, .waits = true}), Logs{"own"});
  EXPECT_EQ(giving({.disk_refuses = true, .waits = true}), (Logs{"other", "own"}));
}

TEST(FoundChunks, OnlyAnotherSiteProvesThatTheRecordsAreHere) {
  const RecordsHere here{.ledger_to = 9};
  ReplicaStatus status;
  status.directory = 5;
  status.commit_index = 9;
  using enum LogState;
  for (const LogState state : {kNoPrimary, kCatchingUp, kStalled, kSolo, kProtected}) {
    status.state = state;
    EXPECT_EQ(here.HasAllRecords(status), state == kProtected);
  }
  EXPECT_FALSE(RecordsHere{.ledger_to = 8}.HasAllRecords(status));
  EXPECT_FALSE((RecordsHere{.ledger_to = 9, .in_doubt = true}.HasAllRecords(status)));
  status.history.Append({.epoch = MakeEpoch(2, 4), .first_index = 3, .lossy = true});
  EXPECT_TRUE(here.HasAllRecords(status));
  status.history.Append({.epoch = MakeEpoch(3, 5), .first_index = 7, .lossy = true});
  EXPECT_FALSE(here.HasAllRecords(status));
}

TEST(FoundChunks, AReleaseTakesThemUnlessAnUploadHasAsked) {
  using enum ChunkSweep::Cause;
  for (const ChunkSweep::Cause cause : {kWeek, kGivenUp, kNoSpace, kErasure, kErasureAgain}) {
    const ChunkSweep sweep{cause, INT64_MAX, {{"log", {1, 2, 3}}}};
    EXPECT_EQ(sweep.MayGo({}, MarkOfFound({}, {.claim = {kCarrier}})),
              cause == kErasure || cause == kErasureAgain);
    EXPECT_FALSE(sweep.MayGo({}, MarkOfFound({}, {.asked = true})));
  }
}

}  // namespace
}  // namespace kembar

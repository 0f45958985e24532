// SPDX-License-Identifier: Apache-2.0
// A primary that runs ahead of its silent mirror: when it begins and ends, and who is answered.
#include "replicator/schema/protocols.h"
#include "tests/unit/replicator/core/replica_fixture.h"

namespace kembar {
namespace {

class RunningAhead : public ReplicaTest {
 protected:
  void SetUp() override {
    StartTebo(kNewestProtocol);
    Start("jambi");
    Create("tebo", MakeConfig({"tebo", "jambi"}));
    Pass(1'000);
  }
  void StartTebo(uint32_t protocol_of_jambi) {
    Start("tebo");
    Event("tebo", PeerProtocol{"jambi", protocol_of_jambi});
  }
  Ticket Record(uint64_t position, uint64_t epoch = 0) {
    Event("tebo", AppendRequest{.ticket = ++ticket_,
                                .source = "agent",
                                .position = position,
                                .drafts = {Draft{.package = "tender/1", .item = "bid"}},
                                .sight = Sight::kLocal,
                                .epoch = epoch});
    return ticket_;
  }
  bool GoesOnAfterRestart(uint32_t protocol_of_jambi, int64_t after_ms) {
    Kill("tebo");
    StartTebo(protocol_of_jambi);
    Pass(after_ms);
    Event("tebo", CallerWaits{});
    Pass(500);
    return Status_("tebo").role == Role::kPrimary;
  }
};

TEST_F(RunningAhead, BeginsAfterTenSecondsOfSilenceAndOnlyForThoseWhoAsk) {
  ASSERT_FALSE(replies_.at(Record(1)).uncommitted);
  const uint64_t committed = Status_("tebo").commit_index;
  Kill("jambi");
  const Ticket waiting = Append("tebo", 1), recorded = Record(2);
  Pass(9'000);
  EXPECT_FALSE(Acknowledged(recorded));
  Pass(1'500);
  ASSERT_TRUE(Acknowledged(recorded));
  EXPECT_TRUE(replies_.at(recorded).uncommitted);
  EXPECT_FALSE(Acknowledged(waiting));
  EXPECT_EQ(Status_("tebo").commit_index, committed);
  EXPECT_EQ(Status_("tebo").local_index(), committed + 2);
  EXPECT_EQ(Status_("tebo").state, LogState::kStalled);

  Start("jambi");
  Pass(1'000);
  EXPECT_TRUE(Acknowledged(waiting));
  EXPECT_FALSE(Status_("tebo").runs_ahead);
  EXPECT_FALSE(replies_.at(Record(3)).uncommitted);
}

TEST_F(RunningAhead, WaitsForAMirrorOfAnOlderRelease) {
  Event("tebo", PeerProtocol{"jambi", kOldestProtocol});
  Kill("jambi");
  const Ticket recorded = Record(1);
  Pass(30'000);
  EXPECT_FALSE(Acknowledged(recorded));
  EXPECT_FALSE(GoesOnAfterRestart(kOldestProtocol, 61'000));
}

TEST_F(RunningAhead, DoesNotPassAMirrorThatRefuses) {
  ASSERT_OK(Fence("jambi", EpochFor("jambi", 2), "jambi").status);
  const Ticket recorded = Record(1);
  Pass(30'000);
  EXPECT_FALSE(Acknowledged(recorded));
}

TEST_F(RunningAhead, GoesOnAMinuteAfterARestart) {
  Kill("jambi");
  Pass(11'000);
  const uint64_t index = replies_.at(Record(1)).index;
  EXPECT_FALSE(GoesOnAfterRestart(kNewestProtocol, 50'000));
  EXPECT_EQ(Status_("tebo").local_index(), index);
  Pass(20'000);
  EXPECT_EQ(Status_("tebo").role, Role::kMirror) << "nobody waits";
  EXPECT_TRUE(GoesOnAfterRestart(kNewestProtocol, 61'000));
  EXPECT_TRUE(Acknowledged(Record(2)));
}

TEST_F(RunningAhead, AnAppendForAnotherEpochIsRefused) {
  const uint64_t epoch = Status_("tebo").epoch;
  EXPECT_EQ(replies_.at(Record(1, epoch + 1)).status.code(), Code::kGap);
  EXPECT_TRUE(Acknowledged(Record(1, epoch)));
}

}  // namespace
}  // namespace kembar

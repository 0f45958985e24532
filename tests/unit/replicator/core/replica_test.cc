// SPDX-License-Identifier: Apache-2.0
// replica_test.cc — appends, mirrors, restarts and failovers of a few replicas.
#include "tests/unit/replicator/core/replica_fixture.h"

#include "tests/unit/assert_ok.h"

namespace kembar {
namespace {

TEST_F(ReplicaTest, AppendIsAcknowledgedWhenBothSitesHoldIt) {
  Start("tebo");
  Start("jambi");
  Create("tebo", MakeConfig({"tebo", "jambi"}));
  Pass(1'000);
  Ticket ticket = Append("tebo", 1);
  ASSERT_TRUE(Acknowledged(ticket));
  EXPECT_EQ(replies_[ticket].index, 2u);
  EXPECT_EQ(replies_[ticket].sites, 2u);
  Pass(500);
  EXPECT_EQ(Status_("tebo").state, LogState::kProtected);
  EXPECT_EQ(Status_("jambi").commit_index, 2u);
  EXPECT_EQ(Status_("jambi").durable_root, Status_("tebo").durable_root);
}

TEST_F(ReplicaTest, AppendsGatherWhileTheDiskIsBusyAndAGroupIsAcknowledgedOnce) {
  Start("tebo");
  Start("jambi");
  Create("tebo", MakeConfig({"tebo", "jambi"}));
  Pass(500);
  draining_ = true;  // from here on, this test delivers events and writes
  const auto deliver = [this] {
    for (auto& [to, event] : std::exchange(queue_, {})) {
      nodes_[to].pump_->Step(kLog, std::move(event), now_);
      nodes_[to].pump_->Finish(now_);
    }
  };
  const auto write = [this](ReplicaNode& node) {
    const std::vector<LogWrite> group = node.writes_.TakeGroup();
    node.pump_->Written(FinishGroup(*node.store_, group, node.store_->Write(group)), now_);
    node.pump_->Finish(now_);
    return group.size();
  };
  for (uint64_t position = 1; position <= 5; ++position) Append("tebo", position);
  deliver();
  EXPECT_EQ(write(nodes_["tebo"]), 1u) << "the first append";
  EXPECT_EQ(write(nodes_["tebo"]), 1u) << "the four others";
  deliver();
  EXPECT_EQ(write(nodes_["jambi"]), 2u);
  EXPECT_EQ(queue_.size(), 1u);
  deliver();
  EXPECT_TRUE(Acknowledged(ticket_));
}

TEST_F(ReplicaTest, TheTimesOfRecordsNeverGoBackWhateverTheClocksDo) {
  Start("tebo");
  Start("jambi");
  Create("tebo", MakeConfig({"tebo", "jambi"}));
  Pass(1'000);
  const int64_t right_us = now_.wall_us;
  now_.wall_us += 60'000'000;
  ASSERT_TRUE(Acknowledged(Append("tebo", 1)));
  now_.wall_us = right_us;  // somebody sets the clock right
  ASSERT_TRUE(Acknowledged(Append("tebo", 2)));
  Kill("tebo");
  Start("tebo");
  Pass(1'000);  // it begins a new epoch with record 4
  ASSERT_TRUE(Acknowledged(Append("tebo", 3)));
  const FrameBatch held = *nodes_["jambi"].store_->Read(kLog, 1, 5, SIZE_MAX);
  int64_t time_us = 0;
  for (const std::string& frame : held.frames) {
    const Record record = *DecodeRecord(frame);
    EXPECT_GE(record.time_us, time_us) << record.index;
    EXPECT_EQ(record.clock_us != 0, record.index > 2) << record.index;
    time_us = record.time_us;
  }
  EXPECT_EQ(DecodeRecord(held.frames[2])->clock_us, right_us);
}

TEST_F(ReplicaTest, AMirrorTakesNoNameThatAPrimaryMustNotTake) {
  Start("tebo");
  Start("jambi");
  Create("tebo", MakeConfig({"tebo", "jambi"}));
  Pass(1'000);
  AppendRequest request{.ticket = ++ticket_, .source = "spse", .position = 1};
  request.drafts = {Draft{.package = "tender/\xff", .item = "row"}};
  Event("tebo", request);  // a node checks this before; one that lies does not
  Pass(1'000);
  EXPECT_FALSE(Acknowledged(ticket_));
  EXPECT_EQ(Status_("jambi").last_index, 1u);
  EXPECT_NE(Status_("jambi").trouble.find("malformed record 2"), std::string::npos);
}

// Otherwise a primary that ignores its window could fill the mirror's memory.
TEST_F(ReplicaTest, AMirrorCountsReceivedRecordsUntilTheyAreDurable) {
  Start("tebo");
  Start("jambi");
  Create("tebo", MakeConfig({"tebo", "jambi"}));
  Pass(1'000);
  cut_.insert({"tebo", "jambi"});
  Append("tebo", 1);
  Entries entries{.epoch = Status_("tebo").epoch, .primary = "tebo", .log_uuid = "log-1"};
  entries.batch = std::make_shared<FrameBatch>(*nodes_["tebo"].store_->Read(kLog, 2, 2, SIZE_MAX));
  entries.claim = std::make_shared<int>();
  const std::weak_ptr<void> claim = entries.claim;
  Pump& mirror = *nodes_["jambi"].pump_;
  mirror.Step(kLog, Received{"tebo", std::move(entries)}, now_);
  mirror.Finish(now_);
  EXPECT_EQ(Status_("jambi").last_index, 2u);
  EXPECT_FALSE(claim.expired());
  Event("jambi", Tick{});  // the fixture writes what waits
  EXPECT_EQ(Status_("jambi").durable_index, 2u);
  EXPECT_TRUE(claim.expired());
}

TEST_F(ReplicaTest, WithoutItsMirrorNothingIsAcknowledgedAndNothingIsDoubled) {
  Start("tebo");
  Start("jambi");
  Create("tebo", MakeConfig({"tebo", "jambi"}));
  Pass(1'000);
  Kill("jambi");
  Ticket first = Append("tebo", 1);
  Ticket again = Append("tebo", 1);
  Pass(3'000);
  EXPECT_FALSE(replies_.contains(first));
  EXPECT_EQ(Status_("tebo").state, LogState::kStalled);
  Start("jambi");
  Pass(1'000);
  EXPECT_TRUE(Acknowledged(first));
  ASSERT_TRUE(Acknowledged(again));
  EXPECT_NE(replies_[again].repeated, nullptr);
  EXPECT_EQ(Status_("tebo").last_index, 2u);
}

TEST_F(ReplicaTest, FailoverFencesTheOldPrimaryAndItsTailGoesToQuarantine) {
  Start("tebo");
  Start("jambi");
  Create("tebo", MakeConfig({"tebo", "jambi"}));
  Pass(1'000);
  ASSERT_TRUE(Acknowledged(Append("tebo", 1)));
  cut_ = {{"tebo", "jambi"}, {"jambi", "tebo"}};
  Ticket lost = Append("tebo", 2);
  const uint64_t epoch = EpochFor("jambi", 2);
  ASSERT_OK(Fence("jambi", epoch, "jambi").status);
  Config alone = MakeConfig({"jambi"});
  alone.left_out = {{"tebo", "tebo:7401"}};
  ASSERT_OK(Promote("jambi", epoch, alone).status);
  ASSERT_TRUE(Acknowledged(Append("jambi", 2, "other")));
  EXPECT_EQ(Status_("jambi").state, LogState::kSolo);
  EXPECT_FALSE(replies_.contains(lost));
  cut_.clear();
  Pass(3'000);
  EXPECT_FALSE(Status_("tebo").role == Role::kPrimary);
  ASSERT_TRUE(replies_.contains(lost));
  EXPECT_FALSE(replies_[lost].status.ok());
  EXPECT_EQ(Status_("tebo").durable_root, Status_("jambi").durable_root);
  EXPECT_EQ(Status_("jambi").state, LogState::kProtected);  // tebo is a member again
  auto quarantines = nodes_["tebo"].store_->Quarantines("tebo");
  ASSERT_OK(quarantines);
  ASSERT_EQ(quarantines->size(), 1u);
  EXPECT_EQ((*quarantines)[0].first_index, 3u);
  EXPECT_EQ((*quarantines)[0].acknowledged_to, 0u);
  EXPECT_TRUE(Acknowledged(Append("jambi", 3)));
}

TEST_F(ReplicaTest, WipedNodeComesBackAsMirror) {
  Start("tebo");
  Start("jambi");
  Create("tebo", MakeConfig({"tebo", "jambi"}));
  Pass(1'000);
  for (uint64_t p = 1; p <= 50; ++p) ASSERT_TRUE(Acknowledged(Append("tebo", p)));
  Kill("tebo");
  const uint64_t epoch = EpochFor("jambi", 2);
  ASSERT_OK(Fence("jambi", epoch, "jambi").status);
  Config alone = MakeConfig({"jambi"});
  alone.left_out = {{"tebo", "tebo:7401"}};
  ASSERT_OK(Promote("jambi", epoch, alone).status);
  nodes_["tebo"].store_->Wipe();
  Start("tebo");
  Pass(3'000);
  EXPECT_EQ(Status_("tebo").durable_index, Status_("jambi").last_index);
  EXPECT_EQ(Status_("jambi").state, LogState::kProtected);
  EXPECT_TRUE(Acknowledged(Append("jambi", 51)));
}

TEST_F(ReplicaTest, RestartedPrimaryGoesOnInANewEpoch) {
  Start("tebo");
  Start("jambi");
  Create("tebo", MakeConfig({"tebo", "jambi"}));
  Pass(1'000);
  ASSERT_TRUE(Acknowledged(Append("tebo", 1)));
  Kill("tebo");
  Start("tebo");
  Pass(2'000);
  EXPECT_EQ(Status_("tebo").role, Role::kPrimary);
  EXPECT_EQ(EpochNumber(Status_("tebo").epoch), 1u);
  EXPECT_EQ(EpochCount(Status_("tebo").epoch), 1u);
  EXPECT_TRUE(Acknowledged(Append("tebo", 2)));
  Ticket again = Append("tebo", 1);
  ASSERT_TRUE(Acknowledged(again));
  EXPECT_NE(replies_[again].repeated, nullptr);
}

TEST_F(ReplicaTest, RestartedOldPrimaryDoesNotOutbidTheNewOne) {
  Start("tebo");
  Start("jambi");
  Create("tebo", MakeConfig({"tebo", "jambi"}));
  Pass(1'000);
  ASSERT_TRUE(Acknowledged(Append("tebo", 1)));
  Kill("tebo");
  const uint64_t epoch = EpochFor("jambi", 2);
  ASSERT_OK(Fence("jambi", epoch, "jambi").status);
  Config alone = MakeConfig({"jambi"});
  alone.left_out = {{"tebo", "tebo:7401"}};
  ASSERT_OK(Promote("jambi", epoch, alone).status);
  cut_ = {{"tebo", "jambi"}, {"jambi", "tebo"}};
  for (int i = 0; i < 3; ++i) {
    Start("tebo");
    Pass(1'000);
    EXPECT_EQ(Status_("tebo").role, Role::kMirror);  // it asks its mirror first
    EXPECT_FALSE(Acknowledged(Append("tebo", 2 + static_cast<uint64_t>(i))));
    Kill("tebo");
  }
  cut_.clear();
  Start("tebo");
  Pass(3'000);
  EXPECT_EQ(Status_("jambi").role, Role::kPrimary);
  EXPECT_EQ(Status_("tebo").role, Role::kMirror);
  EXPECT_EQ(Status_("tebo").durable_root, Status_("jambi").durable_root);
}

TEST_F(ReplicaTest, PromiseGivenOnceIsRefusedToAnother) {
  Start("tebo");
  Start("jambi");
  Create("tebo", MakeConfig({"tebo", "jambi"}));
  Pass(500);
  const uint64_t epoch = EpochFor("jambi", 2);
  ASSERT_OK(Fence("jambi", epoch, "jambi").status);
  EXPECT_EQ(Fence("jambi", epoch, "tebo").status.code(), Code::kFenced);
  EXPECT_OK(Fence("jambi", epoch, "jambi").status);
  EXPECT_EQ(Fence("jambi", epoch + 1, "jambi").status.code(), Code::kInvalid);
  EXPECT_EQ(Promote("tebo", epoch, MakeConfig({"tebo", "jambi"})).status.code(), Code::kFenced);
}

TEST_F(ReplicaTest, GapInASourceIsRefused) {
  Start("tebo");
  Create("tebo", MakeConfig({"tebo"}));
  ASSERT_TRUE(Acknowledged(Append("tebo", 5)));
  AppendRequest request;
  request.ticket = ++ticket_;
  request.source = "spse";
  request.position = 7;
  request.after_position = 6;
  request.drafts = {Draft{.package = "p", .item = "i"}};
  Event("tebo", request);
  EXPECT_EQ(replies_.at(ticket_).status.code(), Code::kGap);
}

TEST_F(ReplicaTest, MaxAvailabilityGoesSoloWithAnAlarmAndComesBack) {
  Start("tebo");
  Start("jambi");
  Config config = MakeConfig({"tebo", "jambi"}, Mode::kMaxAvailability);
  config.solo_after_ms = 5'000;
  Create("tebo", config);
  Pass(1'000);
  Kill("jambi");
  Ticket waiting = Append("tebo", 1);
  Pass(3'000);
  EXPECT_FALSE(replies_.contains(waiting));
  Pass(6'000);
  EXPECT_TRUE(Acknowledged(waiting));
  EXPECT_EQ(Status_("tebo").state, LogState::kSolo);
  EXPECT_EQ(Status_("tebo").control.config.members.size(), 1u);
  Start("jambi");
  Pass(3'000);
  EXPECT_EQ(Status_("tebo").state, LogState::kProtected);
  EXPECT_EQ(Status_("tebo").control.config.members.size(), 2u);
}

TEST_F(ReplicaTest, ARestartedPrimaryFetchesWhatItsDiskHasLost) {
  Start("tebo");
  Start("jambi");
  Create("tebo", MakeConfig({"tebo", "jambi"}));
  Pass(1'000);
  ASSERT_TRUE(Acknowledged(Append("tebo", 1)));
  const auto old = nodes_["tebo"].store_->Save();
  for (uint64_t p = 2; p <= 10; ++p) ASSERT_TRUE(Acknowledged(Append("tebo", p)));
  Kill("tebo");
  nodes_["tebo"].store_->Restore(*old);
  Start("tebo");
  Pass(2'000);
  EXPECT_EQ(Status_("tebo").state, LogState::kProtected);
  EXPECT_EQ(Status_("tebo").commit_index, 12u);  // all, and the first record of the new epoch
  EXPECT_TRUE(nodes_["jambi"].store_->Quarantines("tebo")->empty());
  EXPECT_TRUE(Status_("jambi").hard.alarm.empty());
}

TEST_F(ReplicaTest, LagIsExactInBytesWhileItIsInMemory) {
  Start("tebo");
  Start("jambi");
  Create("tebo", MakeConfig({"tebo", "jambi"}));
  Pass(1'000);
  ASSERT_EQ(Status_("tebo").peers[0].lag_bytes, 0u);
  cut_.insert({"tebo", "jambi"});
  Append("tebo", 1, std::string(1'000, 'x'));
  Append("tebo", 2, std::string(50, 'x'));
  const FrameBatch behind = *nodes_["tebo"].store_->Read("tebo", 2, 3, 1 << 20);
  EXPECT_EQ(Status_("tebo").peers[0].lag_bytes, behind.bytes);
}

TEST(Invariants, APromiseThatGoesBackEndsTheProcess) {
  MemoryStore store("uuid");
  const auto with_promise = [&](uint64_t epoch) {
    return Replica({.log = kLog, .self = "tebo"}, &store, {.hard = {.promised_epoch = epoch}}, {});
  };
  Invariants invariants;
  invariants.Check(with_promise(kFirstEpoch));
  invariants.Check(with_promise(2 * kFirstEpoch));
  EXPECT_DEATH(invariants.Check(with_promise(kFirstEpoch)), "promised_epoch >= promised_epoch_");
}

TEST_F(ReplicaTest, OnlyALongLineMayBeSilentForLonger) {
  Start("tebo");
  Start("jambi");
  Create("tebo", MakeConfig({"tebo", "jambi"}));
  for (const int64_t late_ms : {6'000, 0}) {
    late_ms_ = late_ms;
    cut_.clear();
    Pass(1'000);
    cut_ = {{"tebo", "jambi"}, {"jambi", "tebo"}};
    Pass(kDefaultSilenceMs + late_ms - kDefaultHeartbeatMs);
    EXPECT_EQ(Status_("tebo").state, LogState::kProtected);
    EXPECT_EQ(Status_("jambi").state, LogState::kProtected);
    Pass(2 * kDefaultHeartbeatMs);
    EXPECT_EQ(Status_("tebo").state, LogState::kStalled);
    EXPECT_EQ(Status_("jambi").state, LogState::kNoPrimary);
  }
}

class BusyLineTest : public ReplicaTest {
 protected:
  void SetUp() override {
    Start("tebo");
    Start("jambi");
    Create("tebo", MakeConfig({"tebo", "jambi"}));
    Pass(1'000);
    cut_ = {{"tebo", "jambi"}, {"jambi", "tebo"}};
  }
  // No message of the log arrives, but other bytes do. They have waited for `queue_ms` at most.
  void PassWithBytes(int64_t ms, int64_t queue_ms) {
    const int64_t began_ms = now_.mono_ms;
    while (now_.mono_ms < began_ms + ms) {
      Pass(kDefaultHeartbeatMs);
      const int64_t queued_ms = std::max(began_ms, now_.mono_ms - queue_ms);
      Event("tebo", LinkBusy{"jambi", queued_ms, now_.mono_ms});
      Event("jambi", LinkBusy{"tebo", queued_ms, now_.mono_ms});
    }
  }
  void ExpectStates(LogState tebo, LogState jambi) {
    EXPECT_EQ(Status_("tebo").state, tebo);
    EXPECT_EQ(Status_("jambi").state, jambi);
  }
};

TEST_F(BusyLineTest, AQueueIsNoSilenceUntilItsBytesEnd) {
  PassWithBytes(20'000, 20'000);
  ExpectStates(LogState::kCatchingUp, LogState::kCatchingUp);
  EXPECT_EQ(Status_("tebo").peers[0].contact_ms_ago, 0);
  EXPECT_EQ(Status_("jambi").primary_contact_ms_ago, 0);
  EXPECT_TRUE(Status_("jambi").news_wait);
  Pass(kDefaultSilenceMs + kDefaultHeartbeatMs);
  ExpectStates(LogState::kStalled, LogState::kNoPrimary);
}

TEST_F(BusyLineTest, FreshBytesHideNoSilentReplica) {
  PassWithBytes(kDefaultSilenceMs + 1'000, 500);
  ExpectStates(LogState::kStalled, LogState::kNoPrimary);
}

TEST_F(ReplicaTest, ALinkThatHasEndedExcusesNoSilence) {
  late_ms_ = 6'000;
  Start("tebo");
  Start("jambi");
  Create("tebo", MakeConfig({"tebo", "jambi"}));
  Pass(1'000);
  Kill("tebo");
  Pass(kDefaultSilenceMs + kDefaultHeartbeatMs);
  EXPECT_EQ(Status_("jambi").state, LogState::kNoPrimary);
}

}  // namespace
}  // namespace kembar

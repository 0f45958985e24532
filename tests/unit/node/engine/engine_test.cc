// SPDX-License-Identifier: Apache-2.0
// engine_test.cc — the engine's promises, with two engines joined in memory.
#include "node/engine/engine.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <thread>

#include "node/engine/engine_disk.h"
#include "tests/unit/assert_ok.h"
#include "tests/unit/node/engine_fixture.h"
#include "tests/unit/node/store/store_test_log.h"

namespace kembar {
namespace {

using fixture::MakeAppend;
using fixture::MakeControl;
using fixture::MakeDraft;
using fixture::Nodes;
using fixture::TestNode;
using fixture::WaitUntil;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

constexpr auto kSoon = std::chrono::seconds(10);

class EngineTest : public ::testing::Test {
 protected:
  void Create(const std::string& log = "tebo", Mode mode = Mode::kMaxProtection) {
    const Reply reply = tebo_.Order(log, CreateLog{.state = MakeControl({"tebo", "jambi"}, mode)});
    ASSERT_OK(reply.status);
  }

  Nodes nodes_;
  TestNode& tebo_ = nodes_.Add("tebo");
  TestNode& jambi_ = nodes_.Add("jambi");
};

TEST_F(EngineTest, AppendIsAcknowledgedWhenBothSitesHoldIt) {
  Create();
  nodes_.Link("tebo", "jambi", true);
  const Reply reply = tebo_.Append("tebo", MakeAppend(1)).get();
  ASSERT_OK(reply.status);
  EXPECT_EQ(reply.index, 2u);
  EXPECT_EQ(reply.sites, 2u);
  EXPECT_EQ(jambi_.StatusOf("tebo").durable_index, 2u);
  EXPECT_TRUE(WaitUntil([&] { return jambi_.engine->CommitIndex("tebo") == 2; }));
  EXPECT_EQ(tebo_.engine->stats().appended_records, 1u);
  EXPECT_EQ(tebo_.engine->stats().append_seconds.histogram.sample_count, 1u);
  EXPECT_GT(tebo_.engine->stats().write_seconds.histogram.sample_count, 0u);
  EXPECT_THAT(jambi_.engine->Logs(), ElementsAre("tebo"));
}

TEST_F(EngineTest, BadAppendsAreRefusedAtOnce) {
  Create();
  AppendRequest none;
  none.source = "uji";
  none.position = 1;
  EXPECT_EQ(tebo_.Append("tebo", none).get().status.code(), Code::kInvalid);
  AppendRequest bad = MakeAppend(1);
  bad.drafts.push_back(MakeDraft("x"));
  bad.drafts.back().kind = RecordKind::kEpochStart;
  const Reply reply = tebo_.Append("tebo", bad).get();
  EXPECT_EQ(reply.status.code(), Code::kInvalid);
  EXPECT_THAT(reply.status.message(), HasSubstr("drafts[1]"));
  AppendRequest big = MakeAppend(1);
  for (int i = 0; i < 3; ++i) big.drafts.push_back(MakeDraft("big", std::string(16 << 20, 'x')));
  EXPECT_EQ(tebo_.Append("tebo", big).get().status.code(), Code::kInvalid);
  EXPECT_EQ(tebo_.Append("no-such-log", MakeAppend(1)).get().status.code(), Code::kNotFound);
  EXPECT_EQ(tebo_.engine->stats().refused_appends, 4u);
}

TEST_F(EngineTest, MirrorRefusesAppends) {
  Create();
  nodes_.Link("tebo", "jambi", true);
  ASSERT_TRUE(WaitUntil([&] { return jambi_.StatusOf("tebo").durable_index == 1; }));
  EXPECT_EQ(jambi_.Append("tebo", MakeAppend(1)).get().status.code(), Code::kNotPrimary);
}

TEST_F(EngineTest, GivingUpSaysWhatIsMissingAndARetryDoesNotDouble) {
  Create();
  Ticket ticket = 0;
  auto waiting = tebo_.Append("tebo", MakeAppend(1), &ticket);
  ASSERT_TRUE(WaitUntil([&] { return tebo_.StatusOf("tebo").durable_index == 2; }));
  tebo_.engine->GiveUp("tebo", ticket);
  const Reply given_up = waiting.get();
  EXPECT_EQ(given_up.status.code(), Code::kTimeout);
  EXPECT_THAT(given_up.status.message(), HasSubstr("at index 2"));
  EXPECT_THAT(given_up.status.message(), HasSubstr("mirror jambi (no link)"));
  tebo_.engine->GiveUp("tebo", ticket);  // once more does no harm

  auto again = tebo_.Append("tebo", MakeAppend(1), &ticket);
  tebo_.engine->GiveUp("tebo", ticket);
  EXPECT_THAT(again.get().status.message(), HasSubstr("at index 2"));

  auto retry = tebo_.Append("tebo", MakeAppend(1));
  nodes_.Link("tebo", "jambi", true);
  const Reply reply = retry.get();
  ASSERT_OK(reply.status);
  EXPECT_NE(reply.repeated, nullptr);
  EXPECT_EQ(tebo_.StatusOf("tebo").last_index, 2u);
}

TEST_F(EngineTest, WaitCommitWakesOnceTheIndexIsExceeded) {
  Create();
  std::promise<void> woken;
  auto future = woken.get_future();
  tebo_.engine->WaitCommit("tebo", 1, [&] { woken.set_value(); });
  const uint64_t cancelled = tebo_.engine->WaitCommit("tebo", 1, [] { FAIL() << "was cancelled"; });
  tebo_.engine->CancelWait(cancelled);
  auto append = tebo_.Append("tebo", MakeAppend(1));
  EXPECT_EQ(future.wait_for(std::chrono::milliseconds(50)), std::future_status::timeout);
  nodes_.Link("tebo", "jambi", true);
  EXPECT_EQ(future.wait_for(kSoon), std::future_status::ready);
  EXPECT_OK(append.get().status);
  bool at_once = false;
  EXPECT_EQ(tebo_.engine->WaitCommit("tebo", 0, [&] { at_once = true; }), 0u);
  EXPECT_TRUE(at_once);
}

TEST_F(EngineTest, StopAnswersEveryoneAndRefusesNewWork) {
  Create();
  auto waiting = tebo_.Append("tebo", MakeAppend(1));
  std::promise<void> woken;
  tebo_.engine->WaitCommit("tebo", 100, [&] { woken.set_value(); });
  tebo_.engine->Stop();
  EXPECT_EQ(waiting.get().status.code(), Code::kCancelled);
  EXPECT_EQ(woken.get_future().wait_for(kSoon), std::future_status::ready);
  EXPECT_EQ(tebo_.Append("tebo", MakeAppend(2)).get().status.code(), Code::kCancelled);
  EXPECT_EQ(tebo_.Order("tebo", PauseAppends{}).status.code(), Code::kCancelled);
  EXPECT_EQ(tebo_.engine->ReadStatus("").status().code(), Code::kCancelled);
  tebo_.engine->Stop();
}

TEST_F(EngineTest, AFailedWriteClosesTheStore) {
  Create("tebo", Mode::kMaxPerformance);
  ASSERT_OK(tebo_.Append("tebo", MakeAppend(1)).get().status);
  tebo_.store.FailWrites(Status(Code::kIo, Msg("fsync: input/output error")));
  const Reply reply = tebo_.Append("tebo", MakeAppend(2)).get();
  EXPECT_EQ(reply.status.code(), Code::kIo);
  EXPECT_THAT(reply.status.message(), HasSubstr("input/output error"));
  EXPECT_THAT(tebo_.engine->stats().store_error, HasSubstr("input/output error"));
  EXPECT_EQ(tebo_.Append("tebo", MakeAppend(3)).get().status.code(), Code::kIo);
  EXPECT_THAT(tebo_.StatusOf("tebo").trouble, HasSubstr("closed for writing"));
}

TEST_F(EngineTest, ARefusedCreationLeavesNothing) {
  const Reply reply = tebo_.Order("tebo", CreateLog{.state = MakeControl({"jambi", "muaro"})});
  EXPECT_EQ(reply.status.code(), Code::kInvalid);
  EXPECT_TRUE(WaitUntil([&] { return tebo_.engine->Logs().empty(); }));
  EXPECT_EQ(tebo_.engine->ReadStatus("tebo").status().code(), Code::kNotFound);
  EXPECT_EQ(tebo_.Order("te/bo", CreateLog{.state = MakeControl({"tebo"})}).status.code(),
            Code::kInvalid);
  Create();
  EXPECT_EQ(tebo_.Order("tebo", CreateLog{.state = MakeControl({"tebo"})}).status.code(),
            Code::kExists);
  EXPECT_THAT(tebo_.engine->Logs(), ElementsAre("tebo"));
}

TEST_F(EngineTest, ALogThatMayNotBeMirroredHereIsNot) {
  jambi_.accepts_logs = false;
  Create();
  nodes_.Link("tebo", "jambi", true);
  Ticket ticket = 0;
  auto waiting = tebo_.Append("tebo", MakeAppend(1), &ticket);
  EXPECT_EQ(waiting.wait_for(std::chrono::milliseconds(100)), std::future_status::timeout);
  EXPECT_THAT(jambi_.engine->Logs(), IsEmpty());
}

TEST(EngineLimits, OnePeerCannotBringMoreLogsThanItsShare) {
  MemoryStore store("uuid-hub");
  Engine hub(
      {.node = "hub", .accept_log = [](auto&, auto&) { return true; }, .logs_per_peer_max = 2},
      &store, [](const std::string&, const std::string&, const Message&) {});
  ASSERT_OK(hub.Start());
  const auto offer = [&](const std::string& peer, const std::string& log) {
    hub.PeerMessage(peer, log, Heartbeat{.epoch = kFirstEpoch, .primary = peer, .log_uuid = log});
  };
  for (const char* log : {"a", "b", "c"}) offer("bungo", log);
  offer("tebo", "tebo");
  ASSERT_TRUE(WaitUntil([&] { return hub.Holds("tebo"); }));
  EXPECT_THAT(hub.Logs(), ElementsAre("a", "b", "tebo"));
}

TEST(EngineLimits, ThePeersShareHoldsAfterARestart) {
  MemoryStore store("uuid-hub");
  LogWrite write = TestLog("a").Append({Control(RecordKind::kEpochStart, Reign("bungo"))});
  write.hard = HardState{.promised_epoch = kFirstEpoch, .promised_to = "bungo"};
  ASSERT_OK(store.Write({&write, 1}));
  Engine hub(
      {.node = "hub", .accept_log = [](auto&, auto&) { return true; }, .logs_per_peer_max = 1},
      &store, [](const std::string&, const std::string&, const Message&) {});
  ASSERT_OK(hub.Start());
  for (const std::string peer : {"bungo", "tebo"}) {
    hub.PeerMessage(peer, peer, Heartbeat{.epoch = kFirstEpoch, .primary = peer, .log_uuid = peer});
  }
  ASSERT_TRUE(WaitUntil([&] { return hub.Holds("tebo"); }));
  EXPECT_THAT(hub.Logs(), ElementsAre("a", "tebo"));
}

TEST_F(EngineTest, OfManyReadsThatAPeerAsksForOnlyTheNewestWaits) {
  Create();
  std::promise<void> busy, asked, finished;
  const auto all_asked = asked.get_future();
  std::vector<uint64_t> sessions;
  CatchUpReader reader(
      &tebo_.store, [](const std::string&, const std::string&, const Message&) {},
      [&](const std::string& /*log*/, const ReadDone& done) {
        sessions.push_back(done.session);
        if (done.session == 100) finished.set_value();
        if (done.session != 1) return;
        busy.set_value();
        all_asked.wait();
      });
  const auto finish = finished.get_future();
  const auto first = busy.get_future();
  for (uint64_t session = 1; session <= 100; ++session) {
    reader.Submit("tebo", {.peer = "jambi", .session = session, .first_index = 1, .last_index = 1});
    first.wait();
  }
  asked.set_value();
  finish.wait();
  EXPECT_THAT(sessions, ElementsAre(1, 100));
}

TEST_F(EngineTest, AMirrorCatchesUpFromDiskWhatIsNoLongerInMemory) {
  Create("tebo", Mode::kMaxPerformance);
  constexpr uint64_t kCount = 60;  // 30 MiB, more than the tail kept in memory
  for (uint64_t i = 1; i <= kCount; ++i) {
    ASSERT_OK(tebo_.Append("tebo", MakeAppend(i, std::string(512 << 10, 'a'))).get().status);
  }
  nodes_.Link("tebo", "jambi", true);
  EXPECT_TRUE(WaitUntil([&] { return jambi_.StatusOf("tebo").durable_index == kCount + 1; }));
  EXPECT_GT(tebo_.engine->stats().catch_up_bytes, size_t{10} << 20);
  EXPECT_EQ(*jambi_.store.RootAt("tebo", kCount + 1), *tebo_.store.RootAt("tebo", kCount + 1));
}

TEST_F(EngineTest, TheOldPrimaryRejoinsAndItsTailIsKeptAside) {
  Create();
  nodes_.Link("tebo", "jambi", true);
  ASSERT_OK(tebo_.Append("tebo", MakeAppend(1)).get().status);
  nodes_.Link("tebo", "jambi", false);
  auto lost = tebo_.Append("tebo", MakeAppend(2));  // held at tebo only
  ASSERT_TRUE(WaitUntil([&] { return tebo_.StatusOf("tebo").durable_index == 3; }));

  const uint64_t epoch = MakeEpoch(2, DirectoryOf(jambi_.store.node_uuid()));
  const Reply fenced = jambi_.Order("tebo", FenceRequest{.epoch = epoch, .candidate = "jambi"});
  ASSERT_OK(fenced.status);
  ASSERT_TRUE(fenced.fence);
  EXPECT_EQ(fenced.fence->held.durable_index, 2u);
  const Reply promoted =
      jambi_.Order("tebo", PromoteRequest{.epoch = epoch, .state = MakeControl({"jambi", "tebo"})});
  ASSERT_OK(promoted.status);
  auto append = jambi_.Append("tebo", MakeAppend(7));

  nodes_.Link("tebo", "jambi", true);
  EXPECT_OK(append.get().status);
  EXPECT_FALSE(lost.get().status.ok());
  EXPECT_TRUE(WaitUntil([&] {
    return tebo_.StatusOf("tebo").durable_index == jambi_.StatusOf("tebo").durable_index;
  }));
  auto quarantines = tebo_.store.Quarantines("tebo");
  ASSERT_OK(quarantines);
  ASSERT_EQ(quarantines->size(), 1u);
  EXPECT_EQ(quarantines->front().first_index, 3u);
  EXPECT_EQ(tebo_.StatusOf("tebo").role, Role::kMirror);
}

TEST_F(EngineTest, ManyLogsAndAppendersAtOnce) {
  constexpr int kLogs = 20, kThreads = 4;
  constexpr uint64_t kEach = 50;
  for (int i = 0; i < kLogs; ++i) Create("log-" + std::to_string(i));
  nodes_.Link("tebo", "jambi", true);
  std::vector<std::thread> threads;
  std::atomic<uint64_t> good{0};
  for (int t = 0; t < kThreads; ++t) {
    threads.emplace_back([&, t] {
      std::vector<std::future<Reply>> replies;
      for (uint64_t n = 1; n <= kEach; ++n) {
        for (int i = t; i < kLogs; i += kThreads) {
          replies.push_back(tebo_.Append("log-" + std::to_string(i), MakeAppend(n)));
        }
      }
      for (auto& reply : replies) good += reply.get().status.ok() ? 1 : 0;
    });
  }
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(good, kEach * kLogs);
  for (int i = 0; i < kLogs; ++i) {
    const std::string log = "log-" + std::to_string(i);
    EXPECT_EQ(*tebo_.store.RootAt(log, kEach + 1), *jambi_.store.RootAt(log, kEach + 1));
  }
  const Engine::Stats stats = tebo_.engine->stats();
  EXPECT_LT(stats.write_seconds.histogram.sample_count,
            stats.appended_records);  // groups were formed
}

TEST(EngineRestart, LogsAreRecoveredAndThePrimaryGoesOn) {
  Nodes nodes;
  TestNode& tebo = nodes.Add("tebo");
  ASSERT_OK(tebo.Order("tebo", CreateLog{.state = MakeControl({"tebo"})}).status);
  ASSERT_OK(tebo.Append("tebo", MakeAppend(1)).get().status);
  tebo.engine->Stop();
  EngineOptions options;
  options.node = "tebo";
  options.heartbeat_ms = 20;
  Engine again(options, &tebo.store, [](const std::string&, const std::string&, Message) {});
  ASSERT_OK(again.Start());
  EXPECT_THAT(again.Logs(), ElementsAre("tebo"));
  std::atomic<uint64_t> index{0};
  EXPECT_TRUE(WaitUntil([&] {
    auto status = again.ReadStatus("tebo");
    return status.ok() && status->at("tebo").role == Role::kPrimary;
  }));
  again.Append("tebo", MakeAppend(2), [&](const Reply& reply) {
    EXPECT_OK(reply.status);
    index = reply.index;
  });
  EXPECT_TRUE(WaitUntil([&] { return index == 4; }));  // after a new EpochStart
  again.Stop();
}

TEST_F(EngineTest, ALogLeavesANodeOnWhichNobodyCounts) {
  Create();
  Create("bungo");
  nodes_.Link("tebo", "jambi", true);
  ASSERT_OK(tebo_.Append("tebo", MakeAppend(1)).get().status);
  ASSERT_TRUE(WaitUntil([&] { return jambi_.engine->CommitIndex("tebo") == 2; }));
  EXPECT_THAT(tebo_.Remove("tebo").message(),
              HasSubstr("is the primary of log tebo for other nodes"));
  EXPECT_THAT(jambi_.Remove("tebo").message(), HasSubstr("lets tebo bring log tebo back"));
  jambi_.accepts_logs = false;
  EXPECT_THAT(jambi_.Remove("tebo", 0, {}).message(),
              HasSubstr("tebo still sends log tebo to jambi"));

  Reply reply = tebo_.Order("tebo", ChangeConfig{.config = MakeControl({"tebo"}).config});
  ASSERT_OK(reply.status);
  const ReplicaStatus held = jambi_.StatusOf("tebo");
  ASSERT_TRUE(WaitUntil([&] {
    const Status refused = jambi_.Remove("tebo", held.durable_index - 1, held.durable_root);
    return refused.message().find("is not equal to log tebo here") != std::string::npos;
  }));
  const Status removed = jambi_.Remove("tebo");
  EXPECT_OK(removed);
  EXPECT_THAT(jambi_.engine->Logs(), ElementsAre("bungo"));
  EXPECT_EQ(jambi_.engine->ReadStatus("tebo").status().code(), Code::kNotFound);
  EXPECT_EQ(jambi_.Remove("tebo", 0, {}).code(), Code::kNotFound);
  EXPECT_OK(tebo_.Append("bungo", MakeAppend(1)).get().status);

  // It comes back only when both want that.
  ASSERT_OK(jambi_.store.FinishRemoval("tebo"));
  Config both = MakeControl({"tebo", "jambi"}).config;
  ASSERT_OK(tebo_.Order("tebo", ChangeConfig{.config = both}).status);
  ASSERT_OK(tebo_.Append("bungo", MakeAppend(2)).get().status);
  EXPECT_THAT(jambi_.engine->Logs(), ElementsAre("bungo"));
  jambi_.accepts_logs = true;
  EXPECT_TRUE(WaitUntil([&] { return jambi_.engine->CommitIndex("tebo") >= 2; }));
}

}  // namespace
}  // namespace kembar

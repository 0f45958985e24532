// SPDX-License-Identifier: Apache-2.0
// Progress: how one peer's state changes, as a table of steps and what comes of them.
#include "replicator/core/progress.h"

#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <string>
#include <vector>

namespace kembar {
namespace {

using State = Progress::State;

constexpr int64_t kHeartbeatMs = 200;
constexpr int64_t kResendMs = 5'000;
constexpr size_t kWindow = 100;
constexpr uint64_t kLast = 50;  // the primary's last index

Progress::Snapshot At(int64_t now_ms, uint64_t next_seq = 1, uint64_t last_index = kLast) {
  return {.now_ms = now_ms, .next_seq = next_seq, .last_index = last_index};
}

using ProgressStep = std::function<void(Progress*)>;

ProgressStep EqualTo(uint64_t match) {
  return [=](Progress* p) { p->BecomeReplicating(match, At(1)); };
}
ProgressStep SendTo(uint64_t last, size_t bytes) {
  return [=](Progress* p) { p->Sent(last, bytes, 2); };
}
ProgressStep AckTo(uint64_t index) {
  return [=](Progress* p) { p->Acknowledged(index, At(3)); };
}
const ProgressStep kRead = [](Progress* p) { p->BeginRead(2); };
const ProgressStep kReadToTheEnd = [](Progress* p) { EXPECT_TRUE(p->EndRead(p->BeginRead(2))); };
const ProgressStep kProbe = [](Progress* p) { p->BecomeProbing(At(3)); };
const ProgressStep kDiverge = [](Progress* p) { p->BecomeDiverged(At(3)); };
const ProgressStep kForget = [](Progress* p) { p->ForgetMatch(); };

// State, match, next, and "+" when more may be sent.
std::string Describe(const Progress& progress) {
  static const std::map<State, std::string> names = {{State::kProbing, "probing"},
                                                     {State::kReplicating, "replicating"},
                                                     {State::kDiverged, "diverged"}};
  return names.at(progress.state()) + " " + std::to_string(progress.match()) + " " +
         std::to_string(progress.next()) + (progress.MaySend(kWindow) ? " +" : "");
}

struct Row {
  std::string what;
  std::vector<ProgressStep> steps;
  std::string result;
};

TEST(Progress, Table) {
  const std::vector<Row> rows = {
      {"a new peer is asked first", {}, "probing 0 1"},
      {"its log is equal up to 10", {EqualTo(10)}, "replicating 10 11 +"},
      {"records go out without waiting",
       {EqualTo(10), SendTo(12, 40), SendTo(15, 40)},
       "replicating 10 16 +"},
      {"until the window is full",
       {EqualTo(10), SendTo(12, 60), SendTo(15, 40)},
       "replicating 10 16"},
      {"an acknowledgement makes room",
       {EqualTo(10), SendTo(12, 60), SendTo(15, 40), AckTo(12)},
       "replicating 12 16 +"},
      {"what the peer holds is not sent", {EqualTo(10), AckTo(20)}, "replicating 20 21 +"},
      {"a read holds up what follows", {EqualTo(10), kRead}, "replicating 10 11"},
      {"until it ends", {EqualTo(10), kReadToTheEnd}, "replicating 10 11 +"},
      {"probing keeps what was acknowledged",
       {EqualTo(10), SendTo(12, 10), kProbe},
       "probing 10 13"},
      {"a peer with a new disk holds nothing", {EqualTo(10), kProbe, kForget}, "probing 0 1"},
      {"a diverged peer gets nothing", {EqualTo(10), SendTo(12, 10), kDiverge}, "diverged 10 13"},
  };
  for (const Row& row : rows) {
    Progress progress(kHeartbeatMs, kResendMs, At(0));
    for (const ProgressStep& step : row.steps) step(&progress);
    progress.CheckInvariants(kLast);
    EXPECT_EQ(Describe(progress), row.result) << row.what;
  }
}

TEST(Progress, AReadFromBeforeANewStartDoesNotCount) {
  Progress progress(kHeartbeatMs, kResendMs, At(0));
  progress.BecomeReplicating(10, At(1));
  const uint64_t old = progress.BeginRead(2);
  progress.BecomeReplicating(5, At(3));
  const uint64_t now = progress.BeginRead(4);
  EXPECT_FALSE(progress.EndRead(old));
  EXPECT_TRUE(progress.EndRead(now));
}

TEST(Progress, TheSearchEndsAtTheFirstRecordThatDiffers) {
  constexpr uint64_t kFirst = 23;
  Progress progress(kHeartbeatMs, kResendMs, At(0));
  uint64_t seq = 1;
  progress.BeginSearch(kLast);
  for (int steps = 0; !progress.found(); ++steps) {
    ASSERT_LT(steps, 7);
    progress.Probe(progress.middle(), ++seq);
    const uint64_t asked = progress.probe_index();
    Position answer{
        .seq = seq, .durable_index = kLast, .probe_index = asked, .probe_match = asked < kFirst};
    Position old = answer;
    --old.seq;
    EXPECT_FALSE(progress.Narrow(old));
    Position other = answer;
    ++other.probe_index;
    EXPECT_FALSE(progress.Narrow(other));
    EXPECT_TRUE(progress.Narrow(answer));
    progress.CheckInvariants(kLast);
  }
  EXPECT_EQ(progress.differs_at(), kFirst);
}

TEST(Progress, WhatHasNotArrivedIsSentAgainAfterAWhile) {
  Progress progress(kHeartbeatMs, kResendMs, At(0));
  progress.BecomeReplicating(10, At(0));
  progress.Sent(15, 10, 0);
  progress.SentHeartbeat(7);
  const Position position{.seq = 7, .durable_index = 10};
  EXPECT_FALSE(progress.MustResend(position, 10, kResendMs - 1));  // it may be on its way
  EXPECT_FALSE(progress.MustResend(position, 15, kResendMs));      // it has arrived
  Position overtook = position;
  overtook.overtook = true;
  EXPECT_FALSE(progress.MustResend(overtook, 10, kResendMs));  // the link still has it
  EXPECT_TRUE(progress.MustResend(position, 10, kResendMs));
  progress.BecomeReplicating(10, At(kResendMs));
  progress.Sent(15, 10, kResendMs);
  progress.SentHeartbeat(8);
  const Position next{.seq = 8, .durable_index = 10};
  EXPECT_FALSE(progress.MustResend(next, 10, 3 * kResendMs - 1));  // the wait has doubled
  EXPECT_TRUE(progress.MustResend(next, 10, 3 * kResendMs));
}

TEST(Progress, APeerThatAsksIsServedOnceAHeartbeat) {
  Progress progress(kHeartbeatMs, kResendMs, At(0));
  progress.BecomeReplicating(10, At(0));
  progress.Sent(15, 10, 0);
  const Position asks{.seq = 0, .durable_index = 10};
  EXPECT_TRUE(progress.MustResend(asks, 10, 1));
  progress.BecomeReplicating(10, At(1));
  progress.Sent(15, 10, 1);
  EXPECT_FALSE(progress.MustResend(asks, 10, kHeartbeatMs));
  EXPECT_TRUE(progress.MustResend(asks, 10, kHeartbeatMs + 1));
}

TEST(Progress, ALostDiskShowsInTheAnswerToAHeartbeat) {
  Progress progress(kHeartbeatMs, kResendMs, At(0));
  progress.BecomeReplicating(10, At(0));
  progress.SentHeartbeat(3);
  progress.Acknowledged(12, At(1));
  EXPECT_FALSE(progress.HasLostRecords({.seq = 3, .durable_index = 10}));
  EXPECT_FALSE(progress.HasLostRecords({.seq = 2, .durable_index = 9}));
  EXPECT_TRUE(progress.HasLostRecords({.seq = 3, .durable_index = 9}));
}

TEST(Progress, APeerIsInSyncWhenItHoldsWhatThePrimaryHadAtTheLastTime) {
  Progress progress(kHeartbeatMs, kResendMs, At(0, 1, 10));
  progress.BecomeReplicating(5, At(0, 1, 10));
  EXPECT_EQ(progress.in_sync_ms(), -1);
  progress.Acknowledged(9, At(1, 1, 12));
  EXPECT_EQ(progress.in_sync_ms(), -1);
  progress.Acknowledged(10, At(2, 1, 14));
  EXPECT_EQ(progress.in_sync_ms(), 0);
  progress.Acknowledged(13, At(3, 1, 15));  // 14 was there when it was last level
  EXPECT_EQ(progress.in_sync_ms(), 0);
}

TEST(Progress, APeerThatHasLostRecordsIsNotInSyncAnyMore) {
  Progress progress(kHeartbeatMs, kResendMs, At(0));
  progress.BecomeReplicating(kLast, At(1));
  progress.Acknowledged(kLast, At(2));
  ASSERT_EQ(progress.in_sync_ms(), 2);
  progress.ForgetMatch();
  EXPECT_EQ(progress.in_sync_ms(), -1);
}

}  // namespace
}  // namespace kembar

// SPDX-License-Identifier: Apache-2.0
// The scheduler of a link and its window, on a simulated link; and what a receiver refuses.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "replicator/base/bytes.h"
#include "tests/unit/assert_ok.h"
#include "tests/unit/replicator/link/simulated_link.h"

namespace kembar::link {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

constexpr int64_t kOneSecondUs = 1'000'000;
constexpr size_t kOneMiB = size_t{1} << 20;

std::vector<std::string> NamesAt(const SimulatedLink::End& end) {
  std::vector<std::string> names;
  for (const auto& arrival : end.arrived) {
    if (arrival.name != "piece") names.push_back(arrival.name);
  }
  return names;
}

struct Beside {
  double use = 0;  // of the link
  int64_t median_us = 0, most_us = 0;
};

// Sends a small new record every 100 ms. Returns how much later than on an idle link they arrive.
Beside NewRecordsBeside(SimulatedLink* network, int64_t count) {
  const size_t bytes_before = network->far.arrived_bytes;
  const int64_t began_us = network->now_us;
  network->far.arrived.clear();
  for (int64_t i = 1; i <= count; ++i) {
    network->Send(&network->near, SendKind::kEntries, "live", static_cast<uint64_t>(i), "new", 200);
    network->Run(100'000);
  }
  std::vector<int64_t> added;
  for (const auto& arrival : network->far.arrived) {
    const int64_t sent_us = began_us + static_cast<int64_t>(added.size()) * 100'000;
    if (arrival.name == "new")
      added.push_back(arrival.at_us - sent_us - 500 * network->shape.trip_ms);
  }
  EXPECT_GE(static_cast<int64_t>(added.size()), count - 6);
  std::ranges::sort(added);
  return {network->Use(network->far.arrived_bytes - bytes_before, network->now_us - began_us),
          added.at(added.size() / 2), added.back()};
}

TEST(LinkWindow, FillsEachLineAndKeepsItsQueueShort) {
  const struct {
    LinkShape shape;
    double use;
    int64_t median_ms;
  } cases[] = {{{5, 30}, 0.97, 15},       {{5, 2}, 0.97, 20},         {{1, 30}, 0.97, 50},
               {{20, 2}, 0.97, 15},       {{100, 40}, 0.97, 20},      {{10, 40, 20}, 0.93, 55},
               {{100, 40, 20}, 0.93, 55}, {{1, 40, 10, 2}, 0.85, 70}, {{2, 600, 20}, 0.85, 150}};
  for (const auto& [shape, use, median_ms] : cases) {
    for (uint64_t seed = 1; seed <= (shape.mbit < 100 ? 4U : 1U); ++seed) {
      SCOPED_TRACE(::testing::Message() << shape.mbit << " Mbit/s, " << shape.trip_ms << " ms, "
                                        << shape.jitter_ms << " ms of jitter, seed " << seed);
      SimulatedLink network(shape, seed);
      network.Upload(&network.near);
      network.Run(std::max(3 * kOneSecondUs, 30'000 * shape.trip_ms));
      const Beside beside = NewRecordsBeside(&network, shape.mbit < 100 ? 200 : 50);
      EXPECT_GE(beside.use, use);
      EXPECT_LE(beside.median_us, median_ms * 1'000);
    }
  }
}

TEST(LinkWindow, FollowsALineThatChanges) {
  SimulatedLink network({20, 30}, 1);
  network.Upload(&network.near);
  network.Run(3 * kOneSecondUs);
  for (const LinkShape& shape : {LinkShape{2, 30}, {20, 30}, {20, 120}, {5, 10}}) {
    SCOPED_TRACE(::testing::Message() << shape.mbit << " Mbit/s, " << shape.trip_ms << " ms");
    network.shape = shape;
    network.Run(10 * kOneSecondUs);
    const Beside beside = NewRecordsBeside(&network, 40);
    EXPECT_GE(beside.use, 0.93);
    // For a minute, a link that has become longer is taken for one with jitter.
    EXPECT_LE(beside.median_us, shape.trip_ms == 120 ? 70'000 : 30'000);
  }
}

TEST(LinkWindow, TheQueueDoesNotCreepUp) {
  SimulatedLink network({5, 30}, 1);
  network.Upload(&network.near);
  network.Run(200 * kOneSecondUs);
  EXPECT_LE(NewRecordsBeside(&network, 100).most_us, 25'000);
}

TEST(LinkWindow, NeitherDirectionStopsTheOther) {
  SimulatedLink network({5, 30}, 1);
  network.Upload(&network.near);
  network.Upload(&network.far);
  const Beside beside = NewRecordsBeside(&network, 200);
  EXPECT_GE(beside.use, 0.65);
  EXPECT_GE(network.Use(network.near.arrived_bytes, 20 * kOneSecondUs), 0.65);
  EXPECT_LE(beside.median_us, 40'000);
}

TEST(LinkWindow, OnlyALineAboveOneGigabitIsTooFastForCompression) {
  for (const int64_t mbit : {900, 5'000}) {
    SimulatedLink network({mbit, 1}, 1);
    network.Upload(&network.near);
    network.Run(60'000);
    EXPECT_EQ(network.near.endpoint->sender().window().IsFast(network.now_us), mbit > 1'000);
  }
}

TEST(LinkSender, SmallMessagesPassLargeOnesButNotThoseOfTheirOwnLog) {
  SimulatedLink network({5, 30}, 1);
  network.Send(&network.near, SendKind::kChunkContent, "", 0, "chunk", 500'000);
  network.Send(&network.near, SendKind::kCatchUp, "a", 1, "a1", 500'000);
  network.Send(&network.near, SendKind::kEntries, "a", 2, "a2", 100);
  network.Run(200'000);
  network.Send(&network.near, SendKind::kEntries, "b", 1, "b1", 100'000);
  network.Send(&network.near, SendKind::kEntries, "b", 2, "b2", 100);
  network.Send(&network.near, SendKind::kEntries, "c", 1, "c1", 100);
  network.Send(&network.near, SendKind::kSmall, "a", 0, "ack", 50);
  network.Run(5 * kOneSecondUs);
  EXPECT_THAT(NamesAt(network.far), ElementsAre("c1", "ack", "b1", "b2", "a1", "a2", "chunk"));
}

TEST(LinkSender, TheLogsOfAHubTakeTurns) {
  SimulatedLink network({10, 30}, 1);
  network.Send(&network.near, SendKind::kCatchUp, "huge", 1, "huge", 16 * kOneMiB);
  network.Run(kOneSecondUs);
  for (int log = 0; log < 20; ++log) {
    for (uint64_t index = 1; index <= 3; ++index) {
      const std::string name = std::to_string(index);
      network.Send(&network.near, SendKind::kCatchUp, "log" + std::to_string(log), index, name,
                   50'000);
    }
  }
  network.Run(5 * kOneSecondUs);
  // Every log has had its first turn before any has its second one.
  const std::vector<std::string> names = NamesAt(network.far);
  EXPECT_EQ(names.size(), 60U);
  EXPECT_TRUE(std::ranges::is_sorted(names));
  EXPECT_GT(network.far.endpoint->receiver().parts_bytes(), 2 * kOneMiB);
}

TEST(LinkSender, NothingStarves) {
  SimulatedLink network({5, 30}, 1);
  network.Upload(&network.near);
  for (uint64_t index = 1; index <= 2'000; ++index) {
    network.Send(&network.near, SendKind::kEntries, "busy", index, "new", 4'000);
    network.Send(&network.near, SendKind::kSmall, "busy", 0, "ack", 4'000);
    if (index <= 200) network.Send(&network.near, SendKind::kCatchUp, "late", index, "old", 40'000);
  }
  network.Run(10 * kOneSecondUs);
  std::map<std::string, size_t> bytes;
  for (const auto& arrival : network.far.arrived) bytes[arrival.name] += arrival.bytes;
  for (const char* name : {"ack", "new", "old", "piece"}) {
    EXPECT_GT(network.Use(bytes[name], 10 * kOneSecondUs), 0.05) << name;
  }
}

TEST(LinkSender, ABacklogOfSmallBatchesDoesNotDelayAnotherLog) {
  SimulatedLink network({5, 30}, 1);
  for (uint64_t index = 1; index <= 8'000; ++index) {
    network.Send(&network.near, SendKind::kEntries, "late", index, "old", 1'000);
  }
  network.Run(2 * kOneSecondUs);
  const Beside beside = NewRecordsBeside(&network, 80);
  EXPECT_GE(beside.use, 0.95);
  EXPECT_LE(beside.median_us, 20'000);
}

TEST(LinkSender, AFewSmallMessagesCauseNoPacketInAnswer) {
  SimulatedLink network({5, 30}, 1);
  network.Send(&network.near, SendKind::kSmall, "a", 0, "first", 50);
  network.Run(kOneSecondUs);
  const size_t answers = network.near.arrived_bytes;
  network.Send(&network.near, SendKind::kEntries, "a", 1, "a1", 1'000);
  network.Run(kOneSecondUs);
  EXPECT_THAT(NamesAt(network.far), ElementsAre("first", "a1"));
  EXPECT_EQ(network.near.arrived_bytes, answers);
}

TEST(LinkSender, KnowsWhenAHeartbeatOvertakesRecords) {
  SimulatedLink network({5, 30}, 1);
  network.Send(&network.near, SendKind::kEntries, "a", 1, "a1", kOneMiB);
  for (const bool overtakes : {true, true, false}) {
    for (const char* log : {"a", "b"})
      network.Send(&network.near, SendKind::kHeartbeat, log, 0, "h", 9);
    EXPECT_EQ(network.near.endpoint->sender().Overtook("a"), overtakes);
    EXPECT_FALSE(network.near.endpoint->sender().Overtook("b"));
    network.Run(kOneSecondUs);
  }
}

// After each cut the replica sends what has not been acknowledged once more.
TEST(LinkSender, WhatHasArrivedIsNotSentAgain) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    SCOPED_TRACE(seed);
    SimulatedLink network({1, 40, 10, 2}, seed);
    const size_t sizes[] = {300'000, 100, kOneMiB, 70'000};
    size_t cuts = 0;
    while (network.far.arrived.size() < std::size(sizes) && ++cuts < 200) {
      network.Cut();
      network.Run(network.random.Between(0, 300'000));
      if (network.random.Percent(20)) continue;
      network.Run(300'000);
      for (size_t i = network.far.arrived.size(); i < std::size(sizes); ++i) {
        network.Send(&network.near, SendKind::kEntries, "a", i + 1, std::to_string(i), sizes[i]);
      }
      network.Run(network.random.Between(0, 1'000'000));
    }
    EXPECT_GT(cuts, 8U);
    EXPECT_THAT(NamesAt(network.far), ElementsAre("0", "1", "2", "3"));
    EXPECT_LT(network.far.arrived_bytes, (370'100 + kOneMiB) * 102 / 100);
  }
}

TEST(LinkSender, RecordsGoAgainIfThePeerHasRefusedTheResumedOnes) {
  SimulatedLink network({5, 30}, 1);
  for (int time = 0; time < 3; ++time) {
    network.Send(&network.near, SendKind::kEntries, "a", 1, "a1", kOneMiB);
    network.Run(kOneSecondUs);
    if (time == 0) network.Cut();
    network.Run(3 * kOneSecondUs);
  }
  EXPECT_THAT(NamesAt(network.far), ElementsAre("a1", "a1"));
}

TEST(LinkSender, RecordsThatAreFetchedAgainOnTheirWayTravelOnce) {
  SimulatedLink network({5, 30}, 1);
  for (int time = 0; time < 5; ++time) {
    network.Send(&network.near, SendKind::kCatchUp, "a", 1, "a1", kOneMiB);
    network.Run(200'000);
  }
  network.Run(5 * kOneSecondUs);
  EXPECT_THAT(NamesAt(network.far), ElementsAre("a1"));
}

TEST(LinkSender, BeginsAgainIfOneEndHasForgotten) {
  for (const bool sender_forgets : {true, false}) {
    SimulatedLink network({5, 30}, 1);
    network.Send(&network.near, SendKind::kEntries, "a", 1, "old", kOneMiB);
    network.Run(kOneSecondUs);
    network.Restart(sender_forgets ? &network.near : &network.far);
    network.Cut();
    network.Run(kOneSecondUs);
    EXPECT_EQ(network.far.endpoint->receiver().parts_bytes(), 0U);
    network.Send(&network.near, SendKind::kEntries, "a", 1, "new", kOneMiB);
    network.Run(3 * kOneSecondUs);
    EXPECT_THAT(NamesAt(network.far), ElementsAre("new"));
  }
}

TEST(LinkSender, CompressesNewRecordsExceptAFewOnAShortLine) {
  const auto body_of = [](int64_t trip_ms, SendKind kind, size_t bytes) {
    SimulatedLink network({100, trip_ms}, 1);
    network.Send(&network.near, SendKind::kChunkContent, "", 0, "acknowledged", 100);
    network.Run(kOneSecondUs);
    const uint64_t index = kind == SendKind::kEntries ? 1 : 0;
    network.near.endpoint->Add(
        {.kind = kind, .log = "a", .records = {index, index, 1}, .what = [bytes] {
           return std::string(bytes, 'x');
         }});
    const std::string packet = network.near.endpoint->NextPacket(network.now_us, true);
    std::string_view rest = packet;
    return ReadHead(&rest)->body;
  };
  EXPECT_EQ(body_of(30, SendKind::kEntries, 1'000), Body::kStream);
  EXPECT_EQ(body_of(0, SendKind::kEntries, 1'000), Body::kMessages);
  EXPECT_EQ(body_of(0, SendKind::kEntries, 4'000), Body::kStream);
  // An end that has sent no records, and few other messages, needs no compressor yet.
  EXPECT_EQ(body_of(30, SendKind::kSmall, 1'000), Body::kMessages);
}

TEST(LinkSender, CompressesTheHeartbeatsOfAnIdleLogOnAShortLineToo) {
  SimulatedLink network({100, 0}, 1);
  network.Send(&network.near, SendKind::kChunkContent, "", 0, "acknowledged", 100);
  network.Send(&network.near, SendKind::kEntries, "a", 1, "record", 100);
  network.Run(kOneSecondUs);
  const auto heartbeat_at = [&network](int64_t now_us) {
    network.near.endpoint->Add(
        {.kind = SendKind::kHeartbeat, .log = "a", .what = [] { return std::string(120, 'x'); }});
    const std::string packet = network.near.endpoint->NextPacket(now_us, true);
    std::string_view rest = packet;
    return ReadHead(&rest)->body;
  };
  EXPECT_EQ(heartbeat_at(network.now_us), Body::kStream);
  EXPECT_EQ(heartbeat_at(network.now_us + 1'000), Body::kMessages) << "the link is busy";
}

std::string PacketOf(const Head& head, const std::vector<Piece>& pieces = {}) {
  std::string packet;
  AppendHead(head, &packet);
  for (const Piece& piece : pieces) AppendPiece(piece, &packet);
  return packet;
}

// These bytes are protocol 3. Other bytes need another protocol.
TEST(LinkPacket, HasTheseBytes) {
  const Head head{300, true, Parts{{1, 2}}, Parts{{3, 4}}, Body::kPieces};
  EXPECT_EQ(ToHex(PacketOf(head, {{7, 5, 9, "ab"}, {7, 0, 0, "c"}})),
            "3fac02010102010304"
            "070509026162"
            "07000163");
}

TEST(LinkPacket, IsRefusedIfItBreaksARule) {
  const Head first{.kept = Parts(), .resumed = Parts()}, pieces{.body = Body::kPieces};
  std::vector<Piece> many;
  for (uint64_t i = 0; i <= kOpenParcelsMax; ++i) many.push_back({i, 2, 0, "x"});
  const std::pair<std::string, const char*> cases[] = {
      {"", "its head is malformed"},
      {"\x80", "its head is malformed"},
      {"\x10\x7f", "its head is malformed"},
      {PacketOf(pieces), "its body does not fit"},
      {PacketOf(first), "out of order"},
      {PacketOf({.resumed = Parts()}), "out of order"},
      {PacketOf({.acknowledged = 1}), "more than was sent"},
      {PacketOf({.body = Body::kMessages}) + "\x05x", "a message is cut short"},
      {PacketOf({.body = Body::kMessages}) + std::string(1'001, '\0'), "too many messages"},
      {PacketOf(pieces, {{1, 0, 0, "x"}}), "has no beginning"},
      {PacketOf(pieces, {{1, 9, 0, "x"}, {1, 9, 0, "x"}}), "begins twice"},
      {PacketOf(pieces, {{1, 1, 0, "xx"}}), "longer than it said"},
      {PacketOf(pieces, {{1, 1, 0, ""}}), "a piece is empty"},
      {PacketOf(pieces, {{1, kParcelBytesMax + 1, 0, "x"}}), "too large"},
      {PacketOf(pieces, {{1, 1, kParcelBytesMax + 1, "x"}}), "too large"},
      {PacketOf(pieces, many), "too much is under way"}};
  for (const auto& [packet, why] : cases) {
    Endpoint endpoint(std::make_unique<PlainCodec>(), 1);
    ASSERT_OK(endpoint.Receive(PacketOf(first), 1));
    EXPECT_THAT(endpoint.Receive(packet, 1).message(), HasSubstr(why)) << ToHex(packet);
  }
  Endpoint endpoint(std::make_unique<PlainCodec>(), 1);
  EXPECT_THAT(endpoint.Receive(PacketOf({.kept = Parts(), .resumed = Parts{{1, 1}}}), 1).message(),
              HasSubstr("was not kept"));
}

}  // namespace
}  // namespace kembar::link

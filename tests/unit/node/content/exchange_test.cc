// SPDX-License-Identifier: Apache-2.0
// exchange_test.cc — the exchange of chunks between nodes in memory, over a network that loses,
// repeats and reorders messages and cuts links; and how long a record would wait behind it. Like
// the links of nodes, the network keeps the order of pieces and offers.
#include "replicator/content/exchange.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>

#include "replicator/base/cause.h"
#include "replicator/schema/limits.h"
#include "tests/unit/node/chunks/noise.h"
#include "tests/unit/node/content/exchange_world.h"

namespace kembar::blob {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

class ExchangeTest : public ::testing::Test {
 protected:
  // Gives a node `count` new chunks of up to `bytes_max`.
  std::vector<Digest> Give(const std::string& name, size_t count, size_t bytes_max = 90'000) {
    std::vector<Digest> digests;
    for (size_t i = 0; i < count; ++i) {
      std::string chunk = Noise(++made_, 1 + world_.random() % bytes_max);
      digests.push_back(Sha256({chunk}));
      world_.nodes.at(name).held[digests.back()] = std::move(chunk);
    }
    return digests;
  }
  bool HoldsAll(const std::string& name, const std::vector<Digest>& digests) {
    for (const Digest& digest : digests) {
      if (!world_.nodes.at(name).held.contains(digest)) return false;
    }
    return true;
  }
  World world_;
  uint64_t made_ = 0;
};

TEST_F(ExchangeTest, EnsureBringsWhatAMirrorLacksAndOnlyThat) {
  World::Node& tebo = world_.Add("tebo");
  World::Node& jambi = world_.Add("jambi");
  world_.Link("tebo", "jambi", true);
  std::vector<Digest> digests = Give("tebo", 20);
  for (size_t i = 0; i < 10; ++i) jambi.held[digests[i]] = tebo.held[digests[i]];
  uint64_t lacking = 0;
  for (size_t i = 10; i < 20; ++i) lacking += tebo.held[digests[i]].size();
  world_.Do("tebo", Ensure{7, "log", digests, {"jambi"}, 1});
  ASSERT_TRUE(world_.Run([&] { return tebo.ensured.contains(7); }));
  EXPECT_EQ(tebo.ensured[7], 2u);
  EXPECT_TRUE(HoldsAll("jambi", digests));
  EXPECT_EQ(world_.piece_bytes, lacking);
  // Once more: nothing travels.
  world_.Do("tebo", Ensure{8, "log", digests, {"jambi"}, 1});
  ASSERT_TRUE(world_.Run([&] { return tebo.ensured.contains(8); }));
  EXPECT_EQ(world_.piece_bytes, lacking);
}

TEST_F(ExchangeTest, EnsureWithoutAMirrorIsDoneAtOnce) {
  World::Node& tebo = world_.Add("tebo");
  world_.Do("tebo", Ensure{1, "log", Give("tebo", 3), {"jambi"}, 0});
  EXPECT_EQ(tebo.ensured[1], 1u);
}

TEST_F(ExchangeTest, GivingUpNamesTheNodeAndHowManyItLacks) {
  World::Node& tebo = world_.Add("tebo");
  world_.Do("tebo", Ensure{1, "log", Give("tebo", 3), {"jambi"}, 1});
  EXPECT_FALSE(world_.Run([&] { return tebo.ensured.contains(1); }, 20'000'000));
  world_.Do("tebo", GiveUp{1});
  EXPECT_EQ(tebo.gave_up[1], "node jambi lacks 3 of 3 chunks and is not linked");
}

TEST_F(ExchangeTest, AChangeOfMirrorsEndsTheWait) {
  World::Node& tebo = world_.Add("tebo");
  world_.Do("tebo", Ensure{1, "log", Give("tebo", 3), {"jambi"}, 1});
  world_.Do("tebo", EnsureChanged{1, {}, 0});
  EXPECT_EQ(tebo.ensured[1], 1u);
}

TEST_F(ExchangeTest, AChunkThatTwoEnsuresNeedTravelsOnce) {
  World::Node& tebo = world_.Add("tebo");
  World::Node& jambi = world_.Add("jambi");
  world_.Link("tebo", "jambi", true);
  const auto digests = Give("tebo", 5);
  world_.Do("tebo", Ensure{1, "log", digests, {"jambi"}, 1});
  world_.Do("tebo", Ensure{2, "log", digests, {"jambi"}, 1});
  ASSERT_TRUE(world_.Run([&] { return tebo.ensured.contains(1) && tebo.ensured.contains(2); }));
  EXPECT_EQ(jambi.saves, 5u);
}

TEST_F(ExchangeTest, FetchAsksOneNodeAfterTheOther) {
  for (const char* name : {"tebo", "jambi", "bungo", "gone"}) world_.Add(name);
  world_.Link("bungo", "tebo", true);
  world_.Link("bungo", "jambi", true);
  const auto at_jambi = Give("jambi", 4);
  world_.Do("bungo", Fetch{"log", at_jambi, {"gone", "tebo", "jambi"}});
  ASSERT_TRUE(world_.Run([&] { return HoldsAll("bungo", at_jambi); }, 5'000'000));
  EXPECT_EQ(world_.nodes.at("bungo").exchange.counters().wanted, 0u);
}

TEST_F(ExchangeTest, TheSameChunkOfTwoLogsIsTwoChunks) {
  world_.Add("tebo");
  World::Node& jambi = world_.Add("jambi");
  world_.Link("tebo", "jambi", true);
  const auto digests = Give("tebo", 3);
  std::set<std::string> logs;
  world_.seen = [&](const Message& message) {
    if (const auto* piece = std::get_if<Piece>(&message)) logs.insert(piece->id.log);
  };
  world_.Do("jambi", Fetch{"a", digests, {"tebo"}});
  world_.Do("jambi", Fetch{"b", digests, {"tebo"}});
  EXPECT_EQ(jambi.exchange.counters().wanted, 6u);
  world_.Do("jambi", Stored{"b", {digests[0]}});
  EXPECT_EQ(jambi.exchange.counters().wanted, 5u);
  ASSERT_TRUE(world_.Run([&] { return jambi.exchange.counters().wanted == 0; }, 5'000'000));
  EXPECT_EQ(jambi.saves, 5u);
  EXPECT_EQ(logs, (std::set<std::string>{"a", "b"}));
}

TEST_F(ExchangeTest, WhatNobodyHasIsForgotten) {
  for (const char* name : {"tebo", "jambi"}) world_.Add(name);
  world_.Link("jambi", "tebo", true);
  world_.Do("jambi", Fetch{"log", {Sha256({"nowhere"})}, {"tebo"}});
  Exchange& exchange = world_.nodes.at("jambi").exchange;
  EXPECT_TRUE(world_.Run([&] { return exchange.counters().wanted == 0; }, 5'000'000));
}

TEST_F(ExchangeTest, BytesThatAreNotWhatTheirNameSaysAreNotSavedButAskedElsewhere) {
  for (const char* name : {"tebo", "jambi", "bungo"}) world_.Add(name);
  world_.Link("bungo", "tebo", true);
  world_.Link("bungo", "jambi", true);
  const auto digests = Give("tebo", 1);
  world_.nodes.at("jambi").held = world_.nodes.at("tebo").held;
  world_.nodes.at("tebo").lies = 1;
  world_.Do("bungo", Fetch{"log", digests, {"tebo", "jambi"}});
  ASSERT_TRUE(world_.Run([&] { return HoldsAll("bungo", digests); }, 5'000'000));
  EXPECT_EQ(world_.nodes.at("bungo").exchange.counters().bad_chunks, 1u);
}

TEST_F(ExchangeTest, ANodeThatIsSilentIsGivenUpForAnother) {
  for (const char* name : {"tebo", "jambi", "bungo"}) world_.Add(name);
  world_.Link("bungo", "jambi", true);
  world_.Do("bungo", PeerUp{"tebo"});  // linked, but nothing arrives there
  const auto digests = Give("jambi", 3);
  world_.Do("bungo", Fetch{"log", digests, {"tebo", "jambi"}});
  EXPECT_FALSE(world_.Run([&] { return HoldsAll("bungo", digests); }, 20'000'000));
  EXPECT_TRUE(world_.Run([&] { return HoldsAll("bungo", digests); }, 20'000'000));
}

TEST_F(ExchangeTest, AFullDiskIsTriedAgainLater) {
  World::Node& tebo = world_.Add("tebo");
  World::Node& jambi = world_.Add("jambi");
  world_.Link("tebo", "jambi", true);
  jambi.disk_full = true;
  const auto digests = Give("tebo", 30);
  world_.Do("tebo", Ensure{1, "log", digests, {"jambi"}, 1});
  EXPECT_FALSE(world_.Run([&] { return tebo.ensured.contains(1); }, 60'000'000));
  EXPECT_LT(jambi.saves, 100u);  // not in a tight loop
  world_.Do("tebo", GiveUp{1});
  EXPECT_THAT(tebo.gave_up[1], HasSubstr("node jambi lacks 30 of 30 chunks and refuses"));
  EXPECT_THAT(tebo.gave_up[1], HasSubstr("its disk is nearly full"));
  world_.Do("tebo", Ensure{1, "log", digests, {"jambi"}, 1});
  jambi.disk_full = false;
  EXPECT_TRUE(world_.Run([&] { return tebo.ensured.contains(1); }, 60'000'000));
}

TEST_F(ExchangeTest, ALackOfSpaceReachesThePrimaryWhateverItsWordsAre) {
  World::Node& tebo = world_.Add("tebo");
  World::Node& jambi = world_.Add("jambi");
  world_.Link("tebo", "jambi", true);
  jambi.disk_full = true;
  jambi.why_full = Status(Code::kFull, Msg::Plain("other words")).Because(Cause::kNoSpace);
  world_.Do("tebo", Ensure{1, "log", Give("tebo", 3), {"jambi"}, 1});
  EXPECT_FALSE(world_.Run([&] { return tebo.ensured.contains(1); }, 5'000'000));
  world_.Do("tebo", GiveUp{1});
  EXPECT_THAT(tebo.gave_up[1], HasSubstr("for them: other words"));
  EXPECT_EQ(tebo.gave_up_for, Cause::kNoSpace);
}

TEST_F(ExchangeTest, ACutLosesAtMostTheChunksUnderWay) {
  World::Node& tebo = world_.Add("tebo");
  World::Node& jambi = world_.Add("jambi");
  world_.link_bytes_per_s = 5e6;
  world_.Link("tebo", "jambi", true);
  const auto digests = Give("tebo", 60, kChunkBytesMax);
  uint64_t all = 0;
  for (const auto& [digest, chunk] : tebo.held) all += chunk.size();
  world_.Do("tebo", Ensure{1, "log", digests, {"jambi"}, 1});
  for (int cut = 0; cut < 5; ++cut) {
    const size_t before = jambi.held.size();
    ASSERT_TRUE(world_.Run([&] { return jambi.held.size() >= before + 7; }));
    world_.Link("tebo", "jambi", false);
    EXPECT_FALSE(world_.Run([] { return false; }, 3'000'000));
    EXPECT_EQ(jambi.exchange.counters().wanted, 0u);
    world_.Link("tebo", "jambi", true);
  }
  ASSERT_TRUE(world_.Run([&] { return tebo.ensured.contains(1); }));
  EXPECT_LE(world_.piece_bytes,
            all + 5 * (kChunkBytesMax + (1 << 20)));  // with the supply of the link
}

TEST_F(ExchangeTest, OnlyTheRestOfAChunkIsRequestedAfterACut) {
  World::Node& tebo = world_.Add("tebo");
  World::Node& jambi = world_.Add("jambi");
  world_.link_bytes_per_s = 125'000;
  const std::string chunk = Noise(1, kChunkBytesMax);
  tebo.held[Sha256({chunk})] = chunk;
  world_.Do("tebo", Ensure{1, "log", {Sha256({chunk})}, {"jambi"}, 1});
  for (int cut = 0; cut < 12 && !tebo.ensured.contains(1); ++cut) {
    world_.Link("tebo", "jambi", true);
    world_.Run([&] { return tebo.ensured.contains(1); }, 1'000'000);
    world_.Link("tebo", "jambi", false);
    world_.Run([] { return false; }, 60'000'000);
  }
  EXPECT_TRUE(tebo.ensured.contains(1));
  EXPECT_EQ(jambi.exchange.counters().received_bytes, kChunkBytesMax);
}

TEST_F(ExchangeTest, ChunksThatKeepArrivingDoNotHideOneThatWasDroppedHalfway) {
  World::Node& tebo = world_.Add("tebo");
  World::Node& jambi = world_.Add("jambi");
  world_.link_bytes_per_s = 30'000;
  world_.Link("tebo", "jambi", true);
  const std::string chunk = Noise(1'000, kChunkBytesMax);
  tebo.held[Sha256({chunk})] = chunk;
  world_.Do("tebo", Ensure{1, "log", {Sha256({chunk})}, {"jambi"}, 1});
  ASSERT_TRUE(world_.Run([&] { return jambi.exchange.counters().received_bytes > 0; }));
  // The mirror drops its part, and asks again while the primary still sends the rest.
  world_.Do("jambi", Saved{{"log", Sha256({chunk})}, Status(Code::kFull, Msg("full"))});
  world_.Do("tebo", Ensure{2, "log", {Sha256({chunk})}, {"jambi"}, 1});
  for (uint64_t id = 3; id < 100 && !tebo.ensured.contains(1); ++id) {
    world_.Do("tebo", Ensure{id, "log", Give("tebo", 1, 1'000), {"jambi"}, 1, id});
    world_.Run([] { return false; }, 2'000'000);
  }
  EXPECT_TRUE(tebo.ensured.contains(1));
}

TEST_F(ExchangeTest, TheLogsOfOnePeerTakeTurns) {
  World::Node& tebo = world_.Add("tebo");
  World::Node& jambi = world_.Add("jambi");
  world_.link_bytes_per_s = 1e6;
  world_.Link("tebo", "jambi", true);
  world_.Do("tebo", Ensure{1, "large", Give("tebo", 80, kChunkBytesMax), {"jambi"}, 1});
  ASSERT_TRUE(world_.Run([&] { return jambi.saves == 30; }));
  world_.Do("tebo", Ensure{2, "small", Give("tebo", 1), {"jambi"}, 1});
  ASSERT_TRUE(world_.Run([&] { return tebo.ensured.contains(2); }));
  EXPECT_LE(jambi.saves, 42u);
}

TEST_F(ExchangeTest, AnUrgentChunkPassesABacklogInTheMiddleOfAChunk) {
  World::Node& tebo = world_.Add("tebo");
  World::Node& jambi = world_.Add("jambi");
  world_.link_bytes_per_s = 125'000;
  world_.Link("tebo", "jambi", true);
  std::vector<Digest> large;
  for (uint64_t i = 0; i < 40; ++i) {
    const std::string chunk = Noise(1'000 + i, kChunkBytesMax);
    tebo.held[large.emplace_back(Sha256({chunk}))] = chunk;
  }
  world_.Do("tebo", Ensure{1, "log", large, {"jambi"}, 1, 7});
  ASSERT_TRUE(world_.Run([&] { return jambi.saves == 1; }));
  world_.Do("tebo", Ensure{2, "log", Give("tebo", 1), {"jambi"}, 1, 8});
  ASSERT_TRUE(world_.Run([&] { return tebo.ensured.contains(2); }));
  EXPECT_EQ(jambi.saves, 2u);
  world_.link_bytes_per_s = 5e6;
  ASSERT_TRUE(world_.Run([&] { return tebo.ensured.contains(1); }));
  EXPECT_TRUE(HoldsAll("jambi", large));
  EXPECT_LT(world_.piece_bytes, 41 * kChunkBytesMax) << "nothing has travelled twice";
}

TEST_F(ExchangeTest, ALostLastPieceIsAskedForAgain) {
  World::Node& tebo = world_.Add("tebo");
  world_.Add("jambi");
  world_.Link("tebo", "jambi", true);
  const auto digests = Give("tebo", 1);
  int lost = 0;
  world_.lose = [&lost](const Message& message) {
    const auto* piece = std::get_if<Piece>(&message);
    const bool last = piece != nullptr && !piece->data.empty() &&
                      piece->offset + piece->data.size() == piece->total;
    return last && ++lost <= 2;
  };
  world_.Do("tebo", Ensure{1, "log", digests, {"jambi"}, 1});
  EXPECT_TRUE(world_.Run([&] { return tebo.ensured.contains(1); }));
  EXPECT_EQ(lost, 3);
}

TEST_F(ExchangeTest, LostRepeatedAndReorderedMessagesAndCutsAreBorne) {
  for (uint64_t seed = 1; seed <= 60; ++seed) {
    SCOPED_TRACE(seed);
    world_ = World(seed);
    world_.lose_percent = static_cast<int>(seed % 7);
    world_.repeat_percent = static_cast<int>(seed % 5) * 3;
    world_.jitter_us = seed % 3 == 0 ? 3'000 : 0;
    World::Node& tebo = world_.Add("tebo");
    for (const char* name : {"jambi", "bungo"}) world_.Add(name);
    world_.Link("tebo", "jambi", true);
    world_.Link("tebo", "bungo", true);
    world_.Link("jambi", "bungo", true);
    const auto pushed = Give("tebo", 40, 50'000);
    const auto pulled = Give("jambi", 10, 50'000);
    world_.Do("tebo", Ensure{1, "log", pushed, {"jambi", "bungo"}, 2});
    for (int step = 0; step < 400 && !(tebo.ensured.contains(1) && HoldsAll("bungo", pulled));
         ++step) {
      // As a node does: what is still missing is asked for again.
      std::vector<Digest> missing;
      for (const Digest& digest : pulled) {
        if (!world_.nodes.at("bungo").held.contains(digest)) missing.push_back(digest);
      }
      world_.Do("bungo", Fetch{"log", missing, {"tebo", "jambi"}});
      world_.Run([] { return false; }, static_cast<int64_t>(world_.random() % 2'000'000));
      if (step < 20 && world_.random() % 3 == 0) {
        const bool first = world_.random() % 2 == 0;
        world_.Link("tebo", first ? "jambi" : "bungo", false);
        world_.Run([] { return false; }, static_cast<int64_t>(world_.random() % 300'000));
        world_.Link("tebo", first ? "jambi" : "bungo", true);
      }
    }
    EXPECT_TRUE(tebo.ensured.contains(1));
    EXPECT_TRUE(HoldsAll("jambi", pushed) && HoldsAll("bungo", pushed));
    EXPECT_TRUE(HoldsAll("bungo", pulled));
  }
}

// ---- Peers that hang, flood or come back ----

TEST_F(ExchangeTest, WhatAPeerOffersTooMuchIsRefusedToItAlone) {
  world_.options.wanted_max = 4;
  for (const char* name : {"tebo", "jambi"}) world_.Add(name);
  Exchange& exchange = world_.nodes.at("jambi").exchange;
  world_.Link("jambi", "tebo", true);
  world_.Do("jambi", PeerUp{"flood"});
  std::vector<Digest> offered;
  for (uint64_t i = 0; i < 100; ++i) offered.push_back(Sha256({Noise(i, 9)}));
  world_.Do("jambi", LookupDone{.peer = "flood", .log = "log", .missing = offered});
  EXPECT_EQ(exchange.wanted_of(), (std::map<std::string, size_t>{{"flood", 4}, {"tebo", 0}}));
  const auto digests = Give("tebo", 4);
  world_.Do("jambi", Fetch{"log", digests, {"flood", "tebo"}});
  EXPECT_TRUE(world_.Run([&] { return HoldsAll("jambi", digests); }, 5'000'000));
  EXPECT_EQ(exchange.wanted_of(), (std::map<std::string, size_t>{{"flood", 4}, {"tebo", 0}}));
  world_.Do("jambi", PeerDown{"flood"});
  EXPECT_EQ(exchange.counters().wanted, 0u);
}

TEST_F(ExchangeTest, OffersAreLookedUpOneAtATimeAndNoMoreThanAMessageOfThemWaits) {
  Exchange exchange;
  exchange.Step(PeerUp{"flood"}, 1);
  std::vector<Digest> digests;
  for (uint64_t i = 0; i < 3'000; ++i) digests.push_back(Sha256({Noise(i, 9)}));
  EXPECT_EQ(exchange.Step(Received{"flood", Offer{"log", digests}}, 1).size(), 1u);
  for (int i = 0; i < 10; ++i) {
    EXPECT_THAT(exchange.Step(Received{"flood", Offer{"log", digests}}, 1), IsEmpty());
  }
  std::vector<size_t> lookup_done;
  for (int i = 0; i < 3; ++i) {
    for (const Action& action : exchange.Step(LookupDone{.peer = "flood"}, 1)) {
      lookup_done.push_back(std::get<Lookup>(action).digests.size());
    }
  }
  EXPECT_THAT(lookup_done, ElementsAre(3'000u, kDigestsInMessageMax - 3'000));
  EXPECT_EQ(exchange.Step(Received{"flood", Offer{"log", digests}}, 1).size(), 1u);
}

TEST_F(ExchangeTest, AMirrorThatComesBackWithoutItsChunksDoesNotCount) {
  World::Node& tebo = world_.Add("tebo");
  World::Node& jambi = world_.Add("jambi");
  world_.Add("bungo");
  world_.Link("tebo", "jambi", true);
  const auto digests = Give("tebo", 5);
  world_.Do("tebo", Ensure{1, "log", digests, {"jambi", "bungo"}, 2});
  EXPECT_FALSE(world_.Run([&] { return tebo.ensured.contains(1); }, 5'000'000));
  EXPECT_TRUE(HoldsAll("jambi", digests));
  world_.Link("tebo", "jambi", false);
  jambi.held.clear();
  world_.Link("tebo", "bungo", true);
  world_.Link("tebo", "jambi", true);
  ASSERT_TRUE(world_.Run([&] { return tebo.ensured.contains(1); }, 5'000'000));
  EXPECT_TRUE(HoldsAll("jambi", digests));
  EXPECT_TRUE(HoldsAll("bungo", digests));
}

TEST_F(ExchangeTest, UnknownPeersAndNonsenseChangeNothing) {
  World::Node& tebo = world_.Add("tebo");
  world_.Do("tebo", Received{"stranger", Request{"log", Give("tebo", 1)}});
  world_.Do("tebo", PeerUp{"jambi"});
  const Digest digest = Sha256({"x"});
  world_.Do("tebo", Received{"jambi", PieceAck{1'000'000}});
  world_.Do("tebo",
            Received{"jambi", Piece{{"log", digest}, UINT64_MAX, UINT64_MAX, "x", UINT64_MAX}});
  world_.Do("tebo", Received{"jambi", Piece{{"log", digest}, 0, 1, "x", 1}});
  world_.Do("tebo", Received{"jambi", Held{"log", {digest}}});
  world_.Do("tebo", Received{"jambi", NotHeld{"log", {digest}}});
  world_.Do("tebo", Loaded{"jambi", {"log", digest}, nullptr});
  world_.Do("tebo", Saved{{"log", digest}, Status()});
  world_.Do("tebo", GiveUp{99});
  EXPECT_EQ(tebo.saves, 0u);
  EXPECT_EQ(tebo.exchange.counters().wanted, 0u);
}

// ---- In the way of records ----

TEST_F(ExchangeTest, ARateIsKept) {
  World::Node& tebo = world_.Add("tebo");
  world_.Add("jambi");
  world_.rate = 500'000;
  world_.Do("tebo", Tick{world_.rate});
  world_.Link("tebo", "jambi", true);
  const auto digests = Give("tebo", 10, kChunkBytesMax);
  world_.Do("tebo", Ensure{1, "log", digests, {"jambi"}, 1});
  const int64_t begun = world_.now_us;
  world_.Run([&] { return tebo.ensured.contains(1); });
  ASSERT_TRUE(tebo.ensured.contains(1));
  const double seconds = static_cast<double>(world_.now_us - begun) / 1e6;
  const double rate = static_cast<double>(world_.piece_bytes) / seconds;
  EXPECT_LT(rate, 550'000);
  EXPECT_GT(rate, 300'000);
}

TEST_F(ExchangeTest, UnderARateEveryMirrorHasItsShare) {
  World::Node& tebo = world_.Add("tebo");
  for (const char* name : {"bungo", "jambi"}) {
    world_.Add(name);
    world_.Link("tebo", name, true);
  }
  world_.rate = 500'000;
  world_.Do("tebo", Tick{world_.rate});
  const auto digests = Give("tebo", 40, 50'000);
  world_.Do("tebo", Ensure{1, "log", digests, {"bungo", "jambi"}, 1});
  ASSERT_TRUE(world_.Run([&] { return tebo.ensured.contains(1); }));
  const size_t bungo = world_.nodes.at("bungo").held.size();
  const size_t jambi = world_.nodes.at("jambi").held.size();
  EXPECT_GT(std::min(bungo, jambi), 30u);
}

}  // namespace
}  // namespace kembar::blob

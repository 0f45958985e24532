// SPDX-License-Identifier: Apache-2.0
// pack_room_test.cc — which packs a hub seals early, and when its local space is full.
#include "node/chunks/pack_room.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace kembar {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

constexpr RoomLimits kRoomOf100{.bytes = 100, .open_ms = 1'000};

TEST(PackRoomTest, SealsTheLargestPacksUntilOpenOnesTakeHalfOfTheRoom) {
  PackRoom room(kRoomOf100, {{{"a", 1}, 10}, {{"b", 1}, 25}, {{"c", 1}, 15}}, 0);
  EXPECT_THAT(room.ToSeal(0), IsEmpty());
  const PackId grown{"c", 1};
  room.Begin(1);
  room.End(1, &grown, 5);
  EXPECT_THAT(room.ToSeal(5), ElementsAre(PackId{"b", 1}));
  room.Seal({"b", 1});
  EXPECT_THAT(room.ToSeal(999), IsEmpty());
  EXPECT_THAT(room.ToSeal(1'000), ElementsAre(PackId{"a", 1}, grown));
}

TEST(PackRoomTest, IdleLogsMakeRoomForABusyOne) {
  PackRoom room(kRoomOf100, {{{"a", 1}, 16}, {{"b", 1}, 15}}, 0);
  const PackId busy{"c", 1};
  room.Begin(30);
  room.End(30, &busy, 500);
  EXPECT_THAT(room.ToSeal(510), ElementsAre(PackId{"a", 1}));
}

TEST(PackRoomTest, CountsWhatIsBeingWritten) {
  PackRoom room(kRoomOf100, {{{"a", 1}, 60, true}, {{"a", 2}, 10}, {{"ab", 1}, 5}}, 0);
  room.Begin(20);
  EXPECT_TRUE(room.Fits(5));
  EXPECT_FALSE(room.Fits(6));
  room.End(20, nullptr, 0);
  room.RemoveLog("a");
  EXPECT_EQ(room.used(), 5u);
}

TEST(PackRoomTest, ANodeWithMorePacksThanRoomTakesNewChunksWhileTheyLeave) {
  PackRoom room(kRoomOf100, {{{"a", 1}, 500, true}, {{"a", 2}, 500, true}}, 0);
  for (const uint64_t number : {1u, 2u}) {
    EXPECT_TRUE(room.Fits(50));
    EXPECT_FALSE(room.Fits(51));
    room.Remove({"a", number});
  }
  EXPECT_TRUE(room.Fits(100));
  EXPECT_FALSE(room.Fits(101));
}

}  // namespace
}  // namespace kembar

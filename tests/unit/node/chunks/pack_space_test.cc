// SPDX-License-Identifier: Apache-2.0
// pack_space_test.cc — which packs a hub seals early, and when its local space is full.
#include "node/chunks/pack_space.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace kembar {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

constexpr PackSpaceLimits kSpaceOf100{.bytes = 100, .open_ms = 1'000};

TEST(PackRoomTest, SealsTheLargestPacksUntilOpenOnesTakeHalfOfTheRoom) {
  PackSpace space(kSpaceOf100, {{{"a", 1}, 10}, {{"b", 1}, 25}, {{"c", 1}, 15}}, 0);
  EXPECT_THAT(space.ToSeal(0), IsEmpty());
  const PackId grown{"c", 1};
  space.Begin(1);
  space.End(1, &grown, 5);
  EXPECT_THAT(space.ToSeal(5), ElementsAre(PackId{"b", 1}));
  space.Seal({"b", 1});
  EXPECT_THAT(space.ToSeal(999), IsEmpty());
  EXPECT_THAT(space.ToSeal(1'000), ElementsAre(PackId{"a", 1}, grown));
}

TEST(PackRoomTest, IdleLogsMakeRoomForABusyOne) {
  PackSpace space(kSpaceOf100, {{{"a", 1}, 16}, {{"b", 1}, 15}}, 0);
  const PackId busy{"c", 1};
  space.Begin(30);
  space.End(30, &busy, 500);
  EXPECT_THAT(space.ToSeal(510), ElementsAre(PackId{"a", 1}));
}

TEST(PackRoomTest, CountsWhatIsBeingWritten) {
  PackSpace space(kSpaceOf100, {{{"a", 1}, 60, true}, {{"a", 2}, 10}, {{"ab", 1}, 5}}, 0);
  space.Begin(20);
  EXPECT_TRUE(space.Fits(5));
  EXPECT_FALSE(space.Fits(6));
  space.End(20, nullptr, 0);
  space.RemoveLog("a");
  EXPECT_EQ(space.used(), 5u);
}

TEST(PackRoomTest, ANodeWithMorePacksThanRoomTakesNewChunksWhileTheyLeave) {
  PackSpace space(kSpaceOf100, {{{"a", 1}, 500, true}, {{"a", 2}, 500, true}}, 0);
  for (const uint64_t number : {1u, 2u}) {
    EXPECT_TRUE(space.Fits(50));
    EXPECT_FALSE(space.Fits(51));
    space.Remove({"a", number});
  }
  EXPECT_TRUE(space.Fits(100));
  EXPECT_FALSE(space.Fits(101));
}

}  // namespace
}  // namespace kembar

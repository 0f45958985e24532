// SPDX-License-Identifier: Apache-2.0
// lost_agents_test.cc — tools/office/switching/lost_agents: which changes of a log leave an agent
// behind.
#include "tools/office/switching/lost_agents.h"

#include <gtest/gtest.h>

#include <utility>

#include "replicator/base/join.h"
#include "replicator/failover/plan.h"

namespace kembar::office {
namespace {

class LostAgentsTest : public ::testing::Test {
 protected:
  // The first member is the primary.
  static ControlState Led(std::vector<Member> members, std::vector<Member> left_out = {}) {
    ControlState state;
    state.primary = members.front().name;
    state.config = {std::move(members), std::move(left_out)};
    return state;
  }
  // The hub becomes the primary, and Tebo stays a member.
  ControlState HubLeads(bool tebo_answers, uint64_t tebo_holds) const {
    std::vector<failover::NodeFact> nodes(2);
    nodes[0].name = "tebo";
    nodes[0].reachable = tebo_answers;
    nodes[0].held.durable_index = tebo_holds;
    nodes[1].name = "hub";
    ControlState state = Led({hub_, old_});
    state.known = kembar::Join(failover::AccountLines(nodes, {.to = "hub"}, {}), "\n");
    return state;
  }

  const Member old_{"tebo", "", 1}, hub_{"hub", "", 2}, new_{"tebo", "", 3};
  const ControlState office_ = Led({old_, hub_}), alone_ = Led({hub_}, {old_}),
                     filled_ = Led({hub_, new_});
};

TEST_F(LostAgentsTest, AFailoverLeavesItBehindWhateverFollows) {
  EXPECT_TRUE(WasLostWithItsSite({office_, alone_}));
  EXPECT_TRUE(WasLostWithItsSite({office_, office_, alone_, filled_}));
  EXPECT_TRUE(WasLostWithItsSite({office_, alone_, filled_, Led({new_, hub_})}));
  EXPECT_TRUE(WasSiteLeftOutSince({office_, alone_, alone_}));
}

TEST_F(LostAgentsTest, OneThatHasReportedSinceIsNotLost) {
  EXPECT_FALSE(WasLostWithItsSite({}));
  EXPECT_FALSE(WasLostWithItsSite({alone_, filled_}));
  EXPECT_FALSE(WasLostWithItsSite({alone_, filled_, Led({new_, hub_})}));
  EXPECT_FALSE(WasSiteLeftOutSince({alone_, alone_}));
}

TEST_F(LostAgentsTest, AServerThatHasComeBackIsNotLost) {
  EXPECT_FALSE(WasLostWithItsSite({office_, alone_, Led({hub_, old_})}));
  EXPECT_FALSE(WasLostWithItsSite({office_, alone_, Led({hub_, old_}), alone_, filled_}));
}

TEST_F(LostAgentsTest, APlannedMoveLosesNoAgent) {
  EXPECT_FALSE(WasLostWithItsSite({office_, HubLeads(true, 9), alone_, filled_}));
}

TEST_F(LostAgentsTest, ASiteThatWasNotLeftOutIsLostWhenItsDiskIsReplaced) {
  EXPECT_TRUE(WasLostWithItsSite({office_, HubLeads(true, 0), filled_}));
  EXPECT_TRUE(WasLostWithItsSite({office_, HubLeads(false, 0), filled_}));
  EXPECT_FALSE(WasLostWithItsSite({office_, HubLeads(false, 0)}));
}

}  // namespace
}  // namespace kembar::office

// SPDX-License-Identifier: Apache-2.0
// split_brain_test.cc — tools/office/switching/split_brain: when a split brain is over.
#include "tools/office/switching/split_brain.h"

#include <gtest/gtest.h>

namespace kembar::office {
namespace {

v1::LogStatus PrimaryAfterRepair(v1::LogState state, uint64_t jambi_has_acknowledged) {
  v1::LogStatus log;
  log.set_role(v1::ROLE_PRIMARY);
  log.set_state(state);
  log.set_durable_index(20);
  v1::PeerStatus* const peer = log.add_peers();
  peer->set_name("jambi");
  peer->set_durable_index(jambi_has_acknowledged);
  return log;
}

TEST(SplitBrainEnd, NeedsAPrimaryThatIsNotStalled) {
  EXPECT_FALSE(AcceptsRecords(PrimaryAfterRepair(v1::LOG_STATE_STALLED, 20)));
  v1::LogStatus log = PrimaryAfterRepair(v1::LOG_STATE_SOLO, 0);
  EXPECT_TRUE(AcceptsRecords(log));
  log.set_role(v1::ROLE_MIRROR);
  EXPECT_FALSE(AcceptsRecords(log));
  EXPECT_FALSE(AcceptsRecords({})) << "it does not answer";
}

TEST(SplitBrainEnd, NeedsAnAcknowledgementFromAfterTheRepair) {
  EXPECT_FALSE(FollowsAgain(PrimaryAfterRepair(v1::LOG_STATE_SOLO, 9), {"jambi", 10}));
  EXPECT_TRUE(FollowsAgain(PrimaryAfterRepair(v1::LOG_STATE_SOLO, 10), {"jambi", 10}));
  EXPECT_FALSE(FollowsAgain(PrimaryAfterRepair(v1::LOG_STATE_SOLO, 10), {"pusat", 10}));
  EXPECT_TRUE(FollowsAgain(PrimaryAfterRepair(v1::LOG_STATE_SOLO, 20), {"jambi", 21}))
      << "its log was only longer";
}

}  // namespace
}  // namespace kembar::office

// SPDX-License-Identifier: Apache-2.0
// open_alarms_test.cc — which alarms of a node are open, and in which order they come.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/replicator/health/well_node.h"

namespace kembar {
namespace {

using ::testing::SizeIs;

TEST(Alarms, EndWhenAPersonOfTheSiteHasAcknowledgedThemButNotWhatFollows) {
  NodeSnapshot node = WellNode();
  node.logs[kLogId].quarantines = 1;
  node.logs[kLogId].history.Append({2 * kFirstEpoch, 1, true});
  const std::vector<Alarm> alarms = NodeAlarms(node);
  ASSERT_THAT(alarms, SizeIs(2));
  for (const Alarm& alarm : alarms) node.logs[kLogId].acknowledged.insert(alarm.key);
  EXPECT_THAT(NodeAlarms(node), SizeIs(0));
  node.logs[kLogId].history.Append({3 * kFirstEpoch, 2, true});
  node.logs[kLogId].quarantines = 2;
  EXPECT_THAT(NodeAlarms(node), SizeIs(2));
  node.logs[kLogId].quarantines = 1;
  node.node_uuid = "a new disk";  // where the sets are counted from 1 again
  EXPECT_THAT(NodeAlarms(node), SizeIs(2));
}

TEST(Alarms, NameOnlyTheLatestOfManyLosses) {
  NodeSnapshot node = WellNode();
  for (uint64_t i = 1; i <= 1'000; ++i)
    node.logs[kLogId].history.Append({i * kFirstEpoch, i, true});
  const std::vector<Alarm> alarms = NodeAlarms(node);
  ASSERT_THAT(alarms, SizeIs(10));
  EXPECT_EQ(alarms.back().values.at(0), "1000");
}

TEST(Alarms, ComeWithTheWorstFirst) {
  const std::vector<Alarm> alarms = WorstFirst({{Condition::kPaused},
                                                {Condition::kModeUnknown},
                                                {Condition::kCatchingUp},
                                                {Condition::kSolo}});
  EXPECT_EQ(alarms[0].condition, Condition::kSolo);
  EXPECT_EQ(alarms[1].condition, Condition::kModeUnknown);
  EXPECT_EQ(alarms[2].condition, Condition::kPaused);
  EXPECT_EQ(WorstOf(alarms), Severity::kCritical);
  EXPECT_EQ(WorstOf({}), Severity::kOk);
}

}  // namespace
}  // namespace kembar

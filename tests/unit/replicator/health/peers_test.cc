// SPDX-License-Identifier: Apache-2.0
// peers_test.cc — the trouble of one office counts only for that office, at the node and in the
// tools.
#include "replicator/health/alarms/peers.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "proto/wire/convert.h"
#include "tests/unit/replicator/health/well_node.h"
#include "tools/common/status/log_view.h"

namespace kembar {
namespace {

NodeSnapshot NodeWithTroubledPeer(const std::string& peer) {
  NodeSnapshot node = WellNode();
  node.logs["other"] = node.logs[kLogId];
  node.logs["other"].control.config.members.back().name = "bungo";
  node.clocks_apart_ms[peer] = 180'000;
  node.refused_links[peer] = "an old directory came back";
  node.foreign_peers[peer] = peer + ".go.id";
  node.ends.ca_certificates[peer + ".go.id"] = node.wall_us;
  return node;
}

common::LogView ViewWithAlarmsOf(const NodeFacts& facts) {
  client::NodeView tebo = common::View("tebo", v1::ROLE_PRIMARY);
  for (const Alarm& alarm : NodeAlarms(facts)) ToProto(alarm, "tebo", tebo.status.add_alarms());
  return common::MakeLogView({tebo, common::View("jambi", v1::ROLE_MIRROR)}, kLogId);
}

TEST(PeerAlarmsTest, CountOnlyForTheLogsOfThatPeer) {
  NodeSnapshot node = NodeWithTroubledPeer("bungo");
  node.logs["other"].undelivered = "e-mail to kepala";
  const std::vector<Alarm> alarms = NodeAlarms(node);
  EXPECT_THAT(alarms, testing::Each(testing::Field(&Alarm::log, "")));
  EXPECT_EQ(VerdictOf(node, "other", alarms).reasons.size(), 4U);
  EXPECT_TRUE(VerdictOf(node, kLogId, alarms).safe);
  EXPECT_TRUE(ViewWithAlarmsOf(node).verdict.safe);
  EXPECT_TRUE(ViewWithAlarmsOf(node).notes.empty());
  node.ends.ca_certificates["own.go.id"] = node.wall_us;
  EXPECT_FALSE(VerdictOf(node, kLogId, NodeAlarms(node)).safe);
}

TEST(PeerAlarmsTest, APeerWithoutALogStillRaisesThem) {
  const NodeSnapshot node = NodeWithTroubledPeer("kerinci");
  EXPECT_EQ(NodeAlarms(node).size(), 3U);
  EXPECT_TRUE(ViewWithAlarmsOf(node).verdict.safe);
  EXPECT_EQ(ViewWithAlarmsOf(node).notes.size(), 3U);
}

TEST(PeerAlarmsTest, CountAlsoIfTheNodeHasLostTheLog) {
  NodeSnapshot node = NodeWithTroubledPeer("jambi");
  node.logs.clear();
  EXPECT_EQ(ViewWithAlarmsOf(node).alarms.size(), 3U);
}

TEST(PeerAlarmsTest, AreHiddenFromOtherOffices) {
  NodeSnapshot node = NodeWithTroubledPeer("bungo");
  node.logs.erase("other");
  HideOtherPeers({"bungo"}, &node);
  EXPECT_EQ(NodeAlarms(node).size(), 3U);
  HideOtherPeers({"jambi"}, &node);
  EXPECT_EQ(NodeAlarms(node).size(), 0U);
}

}  // namespace
}  // namespace kembar

// SPDX-License-Identifier: Apache-2.0
// stale_recovery_point_test.cc — when a package is complete only up to an old recovery point.
#include <gtest/gtest.h>

#include "replicator/health/alarms/verdict.h"
#include "tests/unit/replicator/health/well_node.h"

namespace kembar {
namespace {

TEST(StaleMomentTest, OnlyCapturesAndSitesMakeTheMomentOld) {
  LogFacts log = WellNode().logs.at(kLogId);
  log.control.config.sync_mirrors = 1;
  log.peers = {{.name = "jambi", .member = true, .connected = true}};
  const auto without = [&log](const char* name, bool captures_nothing) {
    LogVerdict verdict{.safe_until_us = 7, .captures_nothing = captures_nothing};
    verdict.evidence.push_back({name, false, 0, {}});
    return StaleRecoveryPoint(log, verdict).value_or(-1);
  };
  EXPECT_EQ(without("capture/postgres/epns", false), 7);
  EXPECT_EQ(without("sites", false), 7);
  EXPECT_EQ(without("sites", true), -1);
  EXPECT_EQ(without("drill", false), -1);
  EXPECT_EQ(without("notify/tebo", false), -1);
}

TEST(StaleMomentTest, EnoughSitesMustAnswer) {
  LogFacts log = WellNode().logs.at(kLogId);
  log.control.config.sync_mirrors = 1;
  log.peers = {{.name = "jambi", .member = true, .connected = true}};
  for (PeerStatus& peer : log.peers) peer.connected = false;
  EXPECT_TRUE(StaleRecoveryPoint(log, {}).has_value());
  log.role = Role::kMirror;
  EXPECT_FALSE(StaleRecoveryPoint(log, {}).has_value());
  log.state = LogState::kNoPrimary;
  EXPECT_TRUE(StaleRecoveryPoint(log, {}).has_value());
}

}  // namespace
}  // namespace kembar

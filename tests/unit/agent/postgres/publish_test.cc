// SPDX-License-Identifier: Apache-2.0
// publish_test.cc — which servers need a lock when a table joins the publication.
#include "tools/agent/postgres/server/publish.h"

#include <gtest/gtest.h>

namespace kembar::agent {
namespace {

TEST(PublishTest, OnlyServersWithoutTheRepairNeedALock) {
  for (const int version : {100'006, 100'023, 120'022, 130'020, 140'017, 150'012, 170'004}) {
    EXPECT_TRUE(LosesTablesInUse(version)) << version;
  }
  for (const int version : {130'021, 140'018, 150'013, 160'009, 170'005, 180'000, 190'001}) {
    EXPECT_FALSE(LosesTablesInUse(version)) << version;
  }
}

}  // namespace
}  // namespace kembar::agent

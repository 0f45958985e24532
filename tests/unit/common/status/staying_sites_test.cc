// SPDX-License-Identifier: Apache-2.0
// staying_sites_test.cc — tools/common/status/staying_sites: when `member remove` warns.
#include "tools/common/status/staying_sites.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/common/node_views.h"

namespace kembar::common {
namespace {

TEST(StayingSites, OnlyAProvenCopyHasNoLack) {
  using ::testing::HasSubstr;
  client::NodeView site = View("jambi", v1::ROLE_MIRROR);
  v1::LogStatus* const log = LogOf(&site);
  const auto lack = [&site] { return LackOfStayingSite(site, "lpse", 100).English(); };
  log->mutable_documents()->set_checked_to(100);
  EXPECT_EQ(lack(), "");
  log->mutable_control()->mutable_config()->mutable_members()->RemoveLast();
  EXPECT_THAT(lack(), HasSubstr("does not count"));
  log->mutable_documents()->set_checked_to(99);
  EXPECT_THAT(lack(), HasSubstr("has not checked"));
  site.status.add_alarms()->set_id("bucket-away");
  EXPECT_THAT(lack(), HasSubstr("an alarm"));
  site.status.clear_alarms();
  log->mutable_damage()->set_records(1);
  EXPECT_THAT(lack(), HasSubstr("an alarm"));
  log->mutable_documents()->set_missing(2);
  EXPECT_EQ(lack(), "Jambi lacks the contents of 2 documents");
  log->set_commit_index(7);
  EXPECT_EQ(lack(), "Jambi has 7 of 100 records");
  site.status.clear_logs();
  EXPECT_THAT(lack(), HasSubstr("does not hold"));
  site = Silent("jambi");
  EXPECT_EQ(lack(), "Jambi is not responding");
}

}  // namespace
}  // namespace kembar::common

// SPDX-License-Identifier: Apache-2.0
// access_entries_test.cc — tools/common/settings/site_edits: the rights that `init` and `invite`
// write.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tools/common/settings/site_edits.h"

namespace kembar::office {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

TEST(AccessEntriesTest, AHubAndItsDrillOnlyReport) {
  const std::string text = common::WithAccess("", "prov.go.id", "tebo", /*administer=*/false);
  const std::string reports = "\"\nmay = [\"status\", \"read\", \"report\"]\n";
  EXPECT_THAT(text, HasSubstr("prov.go.id/person/*" + reports));
  EXPECT_THAT(text, HasSubstr("prov.go.id/agent/drill" + reports));
  EXPECT_LT(text.find("agent/drill"), text.find("agent/*"));
  EXPECT_THAT(text, Not(HasSubstr("\"append\"")));
}

// An entry below one that decides otherwise would raise the alarm access-mistaken.
TEST(AccessEntriesTest, WhatAPersonHasDecidedGetsNoSecondEntry) {
  const std::string own = "[[caller]]\nwho = \"spiffe://prov.go.id/agent/*\"\nmay = [\"append\"]\n";
  const std::string added = common::WithAccess(own, "prov.go.id", "tebo", true).substr(own.size());
  EXPECT_THAT(added, Not(HasSubstr("/agent/")));
  EXPECT_THAT(added, HasSubstr("prov.go.id/node/*"));
}

TEST(AccessEntriesTest, AThirdSiteGetsItsRightsWhenItSaysWhatItIs) {
  const std::string for_now = common::WithAccessForNow("", "prov.go.id", "tebo");
  EXPECT_THAT(for_now, Not(HasSubstr("administer")));
  for (const bool administer : {false, true}) {
    const std::string settled = common::WithAccess(for_now, "prov.go.id", "tebo", administer);
    EXPECT_EQ(settled, common::WithAccess("", "prov.go.id", "tebo", administer));
    EXPECT_EQ(common::WithAccess(settled, "prov.go.id", "tebo", !administer), settled);
    EXPECT_EQ(common::WithAccessForNow(settled, "prov.go.id", "tebo"), settled);
  }
}

}  // namespace
}  // namespace kembar::office

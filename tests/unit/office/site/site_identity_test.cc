// SPDX-License-Identifier: Apache-2.0
// site_identity_test.cc — whose a site is, and which invitation may replace one.
#include "tools/office/site/site_identity.h"

#include <gtest/gtest.h>

#include "tests/unit/assert_ok.h"
#include "tools/office/site/shared_trust.h"

namespace kembar::office {
namespace {

TEST(SiteLook, OnlyKeysAndDataProveASite) {
  EXPECT_EQ(JudgeSite({}), common::Occupant::kNone);
  const SiteFacts itself{
      .taken = true, .works = true, .same_names = true, .same_keys = true, .continues = true};
  EXPECT_EQ(JudgeSite(itself), common::Occupant::kNone);
  for (const auto proof : {&SiteFacts::same_names, &SiteFacts::same_keys, &SiteFacts::continues}) {
    SiteFacts facts = itself;
    facts.*proof = false;
    EXPECT_EQ(JudgeSite(facts), common::Occupant::kInUse);
    facts.works = false;
    EXPECT_EQ(JudgeSite(facts),
              facts.same_names ? common::Occupant::kEarlier : common::Occupant::kForeign);
    facts.other_log = true;
    EXPECT_EQ(JudgeSite(facts), common::Occupant::kForeign);
  }
}

TEST(SiteLook, AnOrderReplacesOnlyTheKeysOfTheSameStoppedSite) {
  NewSite site;
  site.site = "tebo";
  site.institution = "tebo.go.id";
  LocalSite found;
  found.owners = {{"/etc/kembar", "tebo.go.id", "tebo"}};
  EXPECT_OK(CheckThisServer(found, site, "", {}));
  found.keeps_keys = false;
  EXPECT_FALSE(CheckThisServer(found, site, "", {}).ok());
  EXPECT_OK(CheckThisServer(found, site, "", {.replace = true}));
  found.in_use = "/data";
  EXPECT_FALSE(CheckThisServer(found, site, "", {.replace = true}).ok());
  found.in_use.clear();
  found.owners.push_back({"/data", "", "bungo"});
  EXPECT_FALSE(CheckThisServer(found, site, "", {.replace = true}).ok());
}

TEST(SiteLook, AJoinTakesALimitedNumberOfRevocations) {
  std::string brought;
  for (int i = 1; i <= 5'000; ++i)
    brought += "revoked spiffe://tebo.go.id/person/siti " + std::to_string(i) + "\n";
  EXPECT_TRUE(RevocationsLeftOut(brought).empty());
  brought += "revoked spiffe://tebo.go.id/person/budi 12\n";
  EXPECT_TRUE(Status(Code::kInvalid, RevocationsLeftOut(brought)).message().ends_with("/budi 12"));
}

TEST(SiteLook, OnlyAnInvitationForThatSiteReplacesIt) {
  v1::StatusResponse hub;
  for (const char* office : {"tebo", "bungo"}) {
    v1::LogStatus* const log = hub.add_logs();
    log->set_log(office);
    log->mutable_control()->mutable_config()->add_members()->set_name(office);
  }
  EXPECT_TRUE(PlanInvitation(hub, {.name = "Tebo", .at_hub = true})->replaces);
  EXPECT_TRUE(PlanInvitation(hub, {.name = "tebo", .log = "tebo"})->replaces);
  EXPECT_FALSE(PlanInvitation(hub, {.name = "Tebo", .office = true})->replaces);
  EXPECT_FALSE(PlanInvitation(hub, {.name = "tebo", .log = "bungo"})->replaces);
  EXPECT_FALSE(PlanInvitation(hub, {.name = "kerinci", .office = true})->replaces);
}

}  // namespace
}  // namespace kembar::office

// SPDX-License-Identifier: Apache-2.0
// hub_files_test.cc — the role of a hub and the receivers of its offices, in files that people have
// edited.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "node/config/role.h"
#include "tests/unit/assert_ok.h"
#include "tools/common/settings/site_edits.h"
#include "tools/office/site/receivers.h"

namespace kembar::office {
namespace {

TEST(HubFiles, TheRoleNamesLogsAndEndsTheGuess) {
  for (const char* mirror :
       {"", "[ mirror ] # ours\nlogs_per_peer = 2", "[mirror]\nhub_for = []"}) {
    const std::string text = common::WithHubFor(
        common::WithHubFor(std::string("[node]\nname = 'a'\ndata = 'd'\n") + mirror, "bungo"),
        "kerinci");
    EXPECT_EQ(common::WithHubFor(text, "bungo"), text);
    Result<NodeConfig> config = kembar::ParseConfig(text, "kembard.toml");
    ASSERT_OK(config) << text;
    EXPECT_TRUE(IsHubFor(*config, "bungo") && IsHubFor(*config, "kerinci"));
    EXPECT_FALSE(IsHubFor(*config, "tebo") || IsHubFor(*config, kEveryLog));
  }
}

TEST(HubFiles, WithoutTheKeyOtherSignsTellOfAHub) {
  NodeConfig config;
  config.peers.emplace_back().name = "tebo";
  const HubSigns mirror{.logs = 1, .asks_other_sites = true};
  EXPECT_FALSE(IsHubOfPeer(config, mirror, "tebo", {"tebo"}));
  EXPECT_TRUE(IsHubOfPeer(config, {.logs = 1}, "tebo", {"tebo"}));
  EXPECT_FALSE(IsHubOfPeer(config, {.logs = 1}, "bungo", {}));
  EXPECT_FALSE(IsHubOfPeer(config, {.logs = 1, .prepared_for_spse = true}, "tebo", {"tebo"}));
  EXPECT_TRUE(IsHubOfPeer(config, {.logs = 2, .prepared_for_spse = true}, "tebo", {"tebo"}));
  EXPECT_FALSE(IsOnlyHub(config, {.logs = 1}));
  EXPECT_TRUE(IsOnlyHub(config, {.logs = 2}));
  EXPECT_FALSE(IsOnlyHub(config, {.logs = 2, .prepared_for_spse = true}));

  config.hub_for = {kEveryLog};
  EXPECT_TRUE(IsOnlyHub(config, mirror) && IsHubOfPeer(config, mirror, "bungo", {}));

  config.hub_for = {"bungo"};
  EXPECT_FALSE(IsOnlyHub(config, {.logs = 2}));
  EXPECT_TRUE(IsHubOfPeer(config, mirror, "bungo", {"bungo"}));
  EXPECT_FALSE(IsHubOfPeer(config, mirror, "tebo", {"tebo"}));
}

TEST(HubFiles, TheListOfNodesMustLeaveNoneUnwatched) {
  const auto fault = [](const std::string& list) {
    const std::string node = "[node]\nname = 'hub1'\ndata = 'd'\n[mirror]\nhub_nodes = [";
    return ParseConfig(node + list + "]\n", "kembard.toml").status().ToString();
  };
  EXPECT_EQ(fault("'hub2=b:1', 'hub1=[::1]:1'"), "ok");
  EXPECT_THAT(fault("'hub2=b:1'"), testing::HasSubstr("lacks this node"));
  EXPECT_THAT(fault("'hub1=a:1', 'hub2=a:1'"), testing::HasSubstr("named twice"));
  EXPECT_THAT(fault("'hub1=a:1', 'hub1=b:1'"), testing::HasSubstr("named twice"));
  EXPECT_THAT(fault("'hub1=a:1', 'b:1'"), testing::HasSubstr("is not NAME=HOST:PORT"));
}

TEST(HubFiles, ANewOfficeIsAddedToNoReceiver) {
  const std::string receiver = "[[mail]]\nlogs = [\"tebo\"]\n";
  EXPECT_EQ(common::WithWatchedLog(receiver, "bungo"), receiver);
  EXPECT_EQ(common::WithWatchedLog("logs = ['tebo']\n" + receiver, "bungo"),
            "logs = [\"bungo\", 'tebo']\n" + receiver);
}

TEST(HubFiles, AReceiverIsEnteredOnce) {
  const MailReceivers mail{.to = {"a@x.id, b@x.id"}};
  const std::string own = "[[mail]]\nto = 'a@x.id'";
  const std::string text = *WithReceiversOfLog(own, mail, "tebo", "hub.id");
  EXPECT_EQ(text, own + "\n[[mail]]\nlogs = [\"tebo\"]\nto = [\"a@x.id\", \"b@x.id\"]\n");
  EXPECT_EQ(*WithReceiversOfLog(text, mail, "tebo", "hub.id"), text);
  EXPECT_THAT(*WithReceiversOfLog("[[webhook]]\n", mail, "tebo", "hub.id"),
              testing::HasSubstr("from = \"kembar@hub.id\""));
}

TEST(HubFiles, OnlyTheEntryOfAHubTellsOfOne) {
  const std::string of_hub = common::WithAccess("", "hub.id", "tebo", /*administer=*/false);
  EXPECT_TRUE(common::HasEntryOfHub(of_hub, "hub.id"));
  EXPECT_FALSE(common::HasEntryOfHub(of_hub, "jambi.id"));
  EXPECT_FALSE(common::HasEntryOfHub(common::WithAccess("", "hub.id", "tebo", /*administer=*/true),
                                     "hub.id"));
  EXPECT_FALSE(common::HasEntryOfHub(common::WithAccessForNow("", "hub.id", "tebo"), "hub.id"));
}

}  // namespace
}  // namespace kembar::office

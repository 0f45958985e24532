// SPDX-License-Identifier: Apache-2.0
// release_test.cc — how releases recognise each other, and which features are on between them.
#include "proto/wire/release.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "replicator/base/bytes.h"
#include "replicator/base/cause.h"
#include "replicator/schema/released_phrases.h"
#include "tests/unit/assert_ok.h"
#include "tests/unit/common/node_views.h"
#include "tools/common/status/log_view.h"
#include "tools/kembarctl/status/status_text.h"

namespace kembar {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;

TEST(Releases, WorkTogetherIfTheyShareAProtocol) {
  const Release ours{"0.2.0", 1, 2};
  EXPECT_OK(CheckTogether(Msg("a"), ours, Msg("b"), {"0.1.0", 1, 1}));
  EXPECT_OK(CheckTogether(Msg("a"), ours, Msg("b"), {"0.7.0", 2, 9}));
  const Status newer = CheckTogether(Msg("node a"), ours, Msg("node b"), {"1.0\n", 3, 3});
  EXPECT_EQ(newer.cause(), Cause::kVersionsDiffer);
  EXPECT_EQ(
      VersionsNamedIn(newer.message()),
      "node a has version 0.2.0 (protocols 1 to 2), and node b has version 1.0? (protocol 3)");
  EXPECT_EQ(newer.hint(), "upgrade node a");
  EXPECT_THAT(CheckTogether(Msg("node a"), ours, Msg("node b"), ReleaseOfFormat1("0.1.0")).hint(),
              HasSubstr("upgrade node b, and convert"));
}

TEST(Releases, TheTwoCommitsOfVersion010AreToldApart) {
  v1::LinkHello hello;
  hello.set_program_version("0.1.0");
  hello.set_protocol(1);
  EXPECT_EQ(ReleaseOf(hello), ReleaseOfFormat1("0.1.0"));
  hello.set_run("r");
  EXPECT_EQ(ReleaseOf(hello), (Release{"0.1.0", 1, 1}));
  ToProto(ThisRelease(), &hello);
  EXPECT_EQ(hello.protocol(), 1U);  // nothing else is accepted by a node of protocol 1
  EXPECT_EQ(ReleaseOf(hello), ThisRelease());

  v1::StatusResponse status;
  const std::string version = *FromHex("1a05302e312e30");
  ASSERT_TRUE(status.ParseFromString(version));
  EXPECT_EQ(ReleaseOf(status), (Release{"0.1.0", 1, 1}));
  ASSERT_TRUE(status.ParseFromString(version + *FromHex("4807")));  // 7 bytes are free
  EXPECT_EQ(ReleaseOf(status), ReleaseOfFormat1("0.1.0"));
}

TEST(Releases, AFeatureWaitsForOlderAndUnknownMembers) {
  const Releases members = {{"a", Release{"", 1, 2}}, {"b", Release{"", 1, 1}}, {"c", {}}};
  EXPECT_THAT(MembersWithout({"x", 2}, members), ElementsAre("b", "c"));
  EXPECT_THAT(MembersWithout({"x", 1}, members), ElementsAre("c"));
}

TEST(Releases, StatusNamesAnOlderSiteWithoutAnAlarm) {
  std::vector<client::NodeView> nodes = common::Both();
  nodes.at(0).status.set_version("0.1.0");
  nodes.at(0).status.clear_release();
  const common::LogView view = common::MakeLogView(nodes, "lpse");
  EXPECT_EQ(common::WorstOf(view), Severity::kOk);
  EXPECT_THAT(ctl::StatusText(view), HasSubstr("Jambi has the older version 0.1.0.\nUntil it is"));
  EXPECT_EQ(common::StatusJson(view)["features"][0].dump(),
            R"({"name":"kept-keys","on":false,"waits_for":["jambi"]})");
}

TEST(Releases, StatusAdvisesNoFailoverForAPrimaryOfAnotherVersion) {
  std::vector<client::NodeView> nodes = common::Both();
  common::LogOf(&nodes.at(0))->set_state(v1::LOG_STATE_NO_PRIMARY);
  nodes.at(1) = common::Silent("tebo");
  nodes.at(1).error =
      CheckTogether(Msg("node tebo"), ReleaseOfFormat1("0.1.0"), Msg("me"), ThisRelease());
  const std::string text = ctl::StatusText(common::MakeLogView(nodes, "lpse"));
  EXPECT_THAT(text, HasSubstr("Critical: the versions cannot work together: node tebo has"));
  EXPECT_THAT(text, Not(HasSubstr("failover")));
  EXPECT_THAT(text, Not(testing::ContainsRegex("not respond")));
}

}  // namespace
}  // namespace kembar

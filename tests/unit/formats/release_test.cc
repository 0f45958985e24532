// SPDX-License-Identifier: Apache-2.0
// release_test.cc — how releases recognise each other, and which features are on between them.
#include "proto/wire/release.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "replicator/base/bytes.h"
#include "replicator/base/cause.h"
#include "tests/unit/assert_ok.h"
#include "tests/unit/common/node_views.h"
#include "tools/common/status/log_view.h"
#include "tools/kembarctl/status/status_text.h"

namespace kembar {
namespace {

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
}

TEST(Releases, ThisOneWorksWith090AndWithNoOlderOne) {
  EXPECT_OK(CheckTogether(Msg("a"), ThisRelease(), Msg("b"), {"0.9.0", 1, 6}));
  EXPECT_EQ(CheckTogether(Msg("a"), ThisRelease(), Msg("b"), {"0.8.0", 1, 5}).cause(),
            Cause::kVersionsDiffer);
  v1::LinkHello hello;
  ToProto(ThisRelease(), &hello);
  EXPECT_EQ(ReleaseOf(hello), ThisRelease());
}

TEST(Releases, StatusAdvisesNoFailoverForAPrimaryOfAnotherVersion) {
  std::vector<client::NodeView> nodes = common::Both();
  common::LogOf(&nodes.at(0))->set_state(v1::LOG_STATE_NO_PRIMARY);
  nodes.at(1) = common::Silent("tebo");
  nodes.at(1).error = CheckTogether(Msg("node tebo"), {"0.8.0", 1, 5}, Msg("me"), ThisRelease());
  const std::string text = ctl::StatusText(common::MakeLogView(nodes, "lpse"));
  EXPECT_THAT(text, HasSubstr("Critical: the versions cannot work together: node tebo has"));
  EXPECT_THAT(text, Not(HasSubstr("failover")));
  EXPECT_THAT(text, Not(testing::ContainsRegex("not respond")));
}

}  // namespace
}  // namespace kembar

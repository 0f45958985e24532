// SPDX-License-Identifier: Apache-2.0
// join_test.cc — two sites exchange who they are.
#include "tools/office/site/join.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <future>

#include "node/service/listener.h"
#include "tests/unit/assert_ok.h"

namespace kembar::office {
namespace {

constexpr char kCode[] = "7KQP-2MXD-9RTE";

v1::Site SiteCalled(const std::string& name) {
  v1::Site site;
  site.set_name(name);
  site.set_address(name + ":7401");
  return site;
}

// Asks until the first site listens.
Result<JoinResult> Join(const std::string& address, const std::string& name,
                        const Status& verdict = {}) {
  JoinGuest guest{.self = SiteCalled(name), .code = kCode};
  guest.agree = [&verdict](const JoinResult&) { return verdict; };
  while (true) {
    Result<JoinResult> joined = JoinSite(address, &guest);
    if (joined.status().code() != Code::kUnavailable) return joined;
  }
}

// Servers often have the same host name, which is what `init` proposes.
TEST(Join, RefusesASecondSiteOfTheSameNameAndWaitsOn) {
  const std::string address = ListeningSocket::Open("127.0.0.1:0")->address();
  auto other = std::async(std::launch::async, [&address] {
    JoinHost host{.self = SiteCalled("lpse"), .code = kCode};
    host.admit = [](const auto&, const auto&, bool, auto*) { return std::string("lpse"); };
    return WaitForSite(address, host, std::chrono::minutes(1));
  });
  EXPECT_THAT(Join(address, "LPSE").status().message(),
              ::testing::HasSubstr("both sites are called lpse"));
  const Result<JoinResult> joined = Join(address, "jambi");
  ASSERT_OK(joined);
  EXPECT_EQ(joined->site.name(), "lpse");
  const Result<v1::Site> joiner = other.get();
  ASSERT_OK(joiner);
  EXPECT_EQ(joiner->name(), "jambi");
}

TEST(Join, TakesNobodyInWhoRefusesTheAnswer) {
  const std::string address = ListeningSocket::Open("127.0.0.1:0")->address();
  std::vector<std::string> taken;
  auto other = std::async(std::launch::async, [&] {
    JoinHost host{.self = SiteCalled("hub"), .code = kCode};
    host.admit = [&taken](const v1::Site& site, const auto&, bool binding, auto*) {
      if (binding) taken.push_back(site.name());
      return site.name();
    };
    return WaitForSite(address, host, std::chrono::minutes(1));
  });
  EXPECT_EQ(Join(address, "bungo", {Code::kExists, Msg::Plain("no")}).status().code(),
            Code::kExists);
  EXPECT_OK(Join(address, "tebo"));
  EXPECT_OK(other.get());
  EXPECT_THAT(taken, ::testing::ElementsAre("tebo"));
}

}  // namespace
}  // namespace kembar::office

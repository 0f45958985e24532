// SPDX-License-Identifier: Apache-2.0
// join_test.cc — two sites exchange who they are.
#include "tools/site/join.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <future>

#include "node/service/listener.h"

namespace kembar::admin {
namespace {

constexpr char kCode[] = "7KQP-2MXD-9RTE";

v1::Site SiteCalled(const std::string& name) {
  v1::Site site;
  site.set_name(name);
  site.set_address(name + ":7401");
  return site;
}

// Asks until the first site listens.
Result<Joined> Join(const std::string& address, const std::string& name) {
  while (true) {
    Result<Joined> joined = JoinSite(address, kCode, SiteCalled(name));
    if (joined.status().code() != Code::kUnavailable) return joined;
  }
}

// Servers often have the same host name, which is what `init` proposes.
TEST(Join, RefusesASecondSiteOfTheSameNameAndWaitsOn) {
  const std::string address = ListeningSocket::Open("127.0.0.1:0")->address();
  auto other = std::async(std::launch::async, [&address] {
    JoinHost host{.self = SiteCalled("lpse"), .code = kCode};
    host.admit = [](const auto&, const auto&, auto*) { return std::string("lpse"); };
    return WaitForSite(address, host, std::chrono::minutes(1));
  });
  EXPECT_THAT(Join(address, "LPSE").status().message(),
              ::testing::HasSubstr("both sites are called lpse"));
  const Result<Joined> joined = Join(address, "jambi");
  ASSERT_TRUE(joined.ok()) << joined.status().ToString();
  EXPECT_EQ(joined->site.name(), "lpse");
  const Result<v1::Site> joiner = other.get();
  ASSERT_TRUE(joiner.ok()) << joiner.status().ToString();
  EXPECT_EQ(joiner->name(), "jambi");
}

}  // namespace
}  // namespace kembar::admin

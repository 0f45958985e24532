// SPDX-License-Identifier: Apache-2.0
// addresses_test.cc — tools/office/site/addresses: the addresses that the files of a server have.
#include "tools/office/site/addresses.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "node/service/own_address.h"

namespace kembar::office {
namespace {

TEST(SiteAddressesTest, EachKindOfFileNamesItsNodes) {
  for (const char* text :
       {"[sites]\nnode = \"a:1,[::1]:2\"\nhere = \"b:3\"\n",
        "nodes = \"a:1, [::1]:2\"\n[[mail]]\nserver = \"b:25\"\n",
        "[agent]\n# nodes = \"b:3\"\nnodes = [\n'a:1',\n\"[::1]:2\"]\n[tls]\n"}) {
    EXPECT_THAT(NodeAddressesIn(text), ::testing::ElementsAre("a:1", "[::1]:2")) << text;
  }
  EXPECT_TRUE(NodeAddressesIn("[node]\nlisten = \"a:1\"\n").empty());
  EXPECT_TRUE(NodeAddressesIn("nodes = \"a:1").empty());
}

TEST(SiteAddressesTest, ANodeOnAllAddressesIsAskedOnLoopback) {
  EXPECT_EQ(LocalAddressOf("0.0.0.0:7401"), "127.0.0.1:7401");
  EXPECT_EQ(LocalAddressOf("[::]:7401"), "[::1]:7401");
  EXPECT_EQ(LocalAddressOf("10.1.0.5:7401"), "10.1.0.5:7401");
}

TEST(SiteAddressesTest, ANameWithoutAnAddressIsNoChangedAddress) {
  EXPECT_TRUE(CheckOwnAddress("kembard.toml", "127.0.0.1:7401").ok());
  EXPECT_EQ(CheckOwnAddress("kembard.toml", "203.0.113.7:7401").code(), Code::kNotFound);
  // This label is too long for DNS, so no server is asked.
  const Status unresolved = CheckOwnAddress("kembard.toml", std::string(70, 'a') + ".invalid:7401");
  EXPECT_EQ(unresolved.code(), Code::kIo);
  EXPECT_THAT(unresolved.hint(), ::testing::HasSubstr("cannot be resolved"));
}

}  // namespace
}  // namespace kembar::office

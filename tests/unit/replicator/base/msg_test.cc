// SPDX-License-Identifier: Apache-2.0
// msg_test.cc — a message keeps its pattern and its values apart.
#include "replicator/base/msg.h"

#include <gtest/gtest.h>

#include <cerrno>

namespace kembar {
namespace {

TEST(Msg, AValueIsNeverReadAsAPattern) {
  EXPECT_EQ(Msg("{} lacks {}", {"{} {a|b}", 3}).English(), "{} {a|b} lacks 3");
  EXPECT_EQ(Msg("a {x} b }{").English(), "a {x} b }{");
}

TEST(Msg, OnlyOneHasTheSingular) {
  const auto count = [](int number) {
    return Msg("{} {package is|packages are} here", {number}).English();
  };
  EXPECT_EQ(count(0), "0 packages are here");
  EXPECT_EQ(count(1), "1 package is here");
  EXPECT_EQ(count(11), "11 packages are here");
  EXPECT_EQ(Msg("{} {row|rows}, {} {file|files}", {1, 2}).English(), "1 row, 2 files");
}

TEST(Msg, ATranslationMayHaveAnotherOrder) { EXPECT_EQ(Fill("{2} of {1}", {"a", "b"}), "b of a"); }

TEST(Msg, MessagesArePutTogether) {
  EXPECT_EQ((Capitalised(Msg("open")) + ": " + ErrnoMsg(ENOENT)).English(),
            "Open: No such file or directory");
  EXPECT_EQ(AndMsg({"a", "b", "c"}).English(), "a and b and c");
  EXPECT_TRUE(Msg::Join({}, ", ").empty());
}

TEST(Msg, ComesBackFromItsBytes) {
  const std::string bytes = Msg("{}: {}", {Msg("log {}", {"tebo"}), 7}).Encode();
  const std::optional<Msg> back = Msg::Decode(bytes);
  ASSERT_TRUE(back.has_value());
  EXPECT_EQ(back->English(), "log tebo: 7");
  EXPECT_EQ(back->values().at(0).text(), "log {}");
  for (size_t size = 0; size < bytes.size(); ++size)
    EXPECT_FALSE(Msg::Decode(bytes.substr(0, size))) << size;
  EXPECT_FALSE(Msg::Decode(bytes + "x"));
}

TEST(Msg, FewBytesCannotStandForAHugeText) {
  EXPECT_FALSE(Msg::Decode(Msg("{1}{1}", {"x"}).Encode()));
  Msg deep = Msg("x");
  for (int depth = 0; depth < 100; ++depth) deep = Msg("{}", {deep});
  EXPECT_FALSE(Msg::Decode(deep.Encode()));
}

}  // namespace
}  // namespace kembar

// SPDX-License-Identifier: Apache-2.0
// Each outlet's function keeps a hostile name as text, and leaves an ordinary one alone.
#include "replicator/base/escape.h"

#include <gtest/gtest.h>

namespace kembar {
namespace {

TEST(Escape, APlainLineHasNoControlCharacter) {
  EXPECT_EQ(PlainLine("Jalan – 5 km"), "Jalan – 5 km");
  EXPECT_EQ(PlainLine("a\r\nb\tc\x1b[2J\xff"), "a  b c\ufffd[2J\ufffd");
  EXPECT_EQ(PlainLine("a\u0085b\u2028c"), "a\ufffdb\ufffdc");
}

TEST(Escape, AChatLineCallsNobody) {
  EXPECT_EQ(ChatLine("5 < 6, 2 @ Rp 500"), "5 < 6, 2 @ Rp 500");
  EXPECT_EQ(ChatLine("@channel\n<!here> [a](b)"), "\uff20channel \uff1c!here> [a] (b)");
}

TEST(Escape, AnSqlCommentIsOneLine) {
  EXPECT_EQ(SqlComment("t\nSELECT 1;\r--"), "-- t SELECT 1; --");
}

TEST(Escape, AShellWordExpandsNothing) {
  EXPECT_EQ(ShellWord("tender/100-1.a_b"), "tender/100-1.a_b");
  EXPECT_EQ(ShellWord(""), "''");
  EXPECT_EQ(ShellWord("~*"), "'~*'");
  EXPECT_EQ(ShellWord("it's $(x)"), R"x('it'\''s $(x)')x");
  EXPECT_EQ(ShellWord("a\n'\\\xff"), R"($'a\012\047\134\377')");
}

}  // namespace
}  // namespace kembar

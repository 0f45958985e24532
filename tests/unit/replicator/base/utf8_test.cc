// SPDX-License-Identifier: Apache-2.0
// utf8_test.cc — what is a character, and which ones may not stand in a name.
#include "replicator/base/utf8.h"

#include <gtest/gtest.h>

namespace kembar {
namespace {

TEST(Utf8, IsCheckedStrictly) {
  EXPECT_TRUE(IsUtf8("\xf0\x9f\x98\x80 \xed\x9f\xbf"));
  for (const char* bad : {"\x80", "\xc0\xaf", "\xe0\x80\xaf", "\xed\xa0\x80", "\xf4\x90\x80\x80",
                          "\xc3", "\xf5\x80\x80\x80"}) {
    EXPECT_FALSE(IsUtf8(bad));
  }
}

TEST(Utf8, GivesTheFirstCharacter) {
  const Utf8Character e = FirstCharacter("\xc3\xa9x");
  EXPECT_TRUE(e.valid);
  EXPECT_EQ(e.code, U'\u00e9');
  EXPECT_EQ(e.bytes, 2u);
  const Utf8Character odd = FirstCharacter("\xe2\x82");
  EXPECT_FALSE(odd.valid);
  EXPECT_EQ(odd.bytes, 1u);
}

TEST(Utf8, FindsControlCharacters) {
  for (const char* text : {"a\nb", "\x7f", "a\xc2\x9bZ"}) EXPECT_TRUE(HasControlCharacter(text));
  for (const char* text : {"", "a b", "\xc2\xa0", "\xe2\x80\xa6"}) {
    EXPECT_FALSE(HasControlCharacter(text));
  }
}

}  // namespace
}  // namespace kembar

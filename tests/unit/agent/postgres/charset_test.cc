// SPDX-License-Identifier: Apache-2.0
// charset_test.cc — every byte of a database comes back unchanged, also one without a meaning.
#include "tools/common/postgres/charset.h"

#include <gtest/gtest.h>

#include "replicator/base/utf8.h"

namespace kembar::postgres {
namespace {

TEST(CharsetTest, ConvertsEveryByteAndRefusesOtherCharacters) {
  Charset::Forms forms;
  forms[0] = "€";
  const Charset charset(forms);
  EXPECT_EQ(charset.ToUtf8("a\x80\x9d"), "a€\xc2\x9d");
  std::string all;
  for (int byte = 1; byte < 256; ++byte) all += static_cast<char>(byte);
  EXPECT_TRUE(IsUtf8(charset.ToUtf8(all)));
  EXPECT_EQ(charset.FromUtf8(charset.ToUtf8(all)).value_or(""), all);
  EXPECT_FALSE(charset.FromUtf8("日").has_value());
  EXPECT_FALSE(charset.FromUtf8("\x9d").has_value());
}

}  // namespace
}  // namespace kembar::postgres

// SPDX-License-Identifier: Apache-2.0
// percent_test.cc — paths of documents: one encoding, and no way out of the directory.
#include "replicator/schema/percent.h"

#include <gtest/gtest.h>

namespace kembar {
namespace {

TEST(Path, Plain) {
  for (const char* good : {"a", "a/b", "...", ".x", "a/..b", " "})
    EXPECT_TRUE(IsPlainPath(good)) << good;
  for (const char* bad : {"", "/", "/a", "a/", "a//b", ".", "..", "a/..", "../a", "a/./b"}) {
    EXPECT_FALSE(IsPlainPath(bad)) << bad;
  }
  EXPECT_FALSE(IsPlainPath(std::string("a\0b", 3)));
  EXPECT_FALSE(IsPlainPath(std::string(4'097, 'a')));
}

TEST(Path, EncodesAndDecodes) {
  EXPECT_EQ(EncodePath("paket/1/BA Hasil.pdf"), "paket/1/BA%20Hasil.pdf");
  EXPECT_EQ(EncodePath("sur\xc3\xa9t%"), "sur\xc3\xa9t%25");
  EXPECT_EQ(EncodePath("\xff\xfe"), "%FF%FE");
  EXPECT_EQ(EncodePath("\xc2\x85"), "%C2%85") << "a control character";
  for (int byte = 1; byte < 256; ++byte) {
    std::string path(1, static_cast<char>(byte));
    if (path == "/" || path == ".") continue;
    path += "x";
    EXPECT_EQ(DecodePath(EncodePath(path)), path) << byte;
  }
}

TEST(Path, DecodesOnlyTheOneSpelling) {
  for (const char* bad : {"", "%", "%2", "%2f", "%2F", "a%41", " ", "%2E", "%2E%2E", "..", "a/../b",
                          "/a", "\xff", "a%00"}) {
    EXPECT_EQ(DecodePath(bad), std::nullopt) << bad;
  }
}

}  // namespace
}  // namespace kembar

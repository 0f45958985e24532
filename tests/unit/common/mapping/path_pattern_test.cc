// SPDX-License-Identifier: Apache-2.0
// path_pattern_test.cc — paths as databases write them, and the patterns of a mapping.
#include "tools/common/mapping/path_pattern.h"

#include <gtest/gtest.h>

#include "tests/unit/assert_ok.h"

namespace kembar::mapping {
namespace {

TEST(Path, CleansWhatDatabasesHold) {
  EXPECT_EQ(CleanPath("/home/file_prod/paket/1/x.pdf", "/home/file_prod/"), "paket/1/x.pdf");
  EXPECT_EQ(CleanPath("/home/file_prod/paket//1/./x.pdf", "/home/file_prod"), "paket/1/x.pdf");
  EXPECT_EQ(CleanPath("paket/x", "/home/file_prod/"), "paket/x");
  EXPECT_EQ(CleanPath("../etc/passwd", ""), std::nullopt);
  EXPECT_EQ(CleanPath("/", ""), std::nullopt);
  EXPECT_EQ(CleanPath("", "x"), std::nullopt);
}

std::string Match(std::string_view pattern, std::string_view path) {
  const Result<PathPattern> parsed = PathPattern::Parse(pattern);
  EXPECT_OK(parsed) << pattern << ": " << parsed.status().ToString();
  std::string key;
  if (!parsed.ok() || !parsed->Matches(path, &key)) return "no";
  return "yes:" + key;
}

TEST(PathPattern, Matches) {
  EXPECT_EQ(Match("file_prod/paket/{key}/**", "file_prod/paket/12/a/b.pdf"), "yes:12");
  EXPECT_EQ(Match("file_prod/paket/{key}/**", "file_prod/paket/12"), "no");
  EXPECT_EQ(Match("file_prod/paket/{key}/**", "file_prod/lain/12/a"), "no");
  EXPECT_EQ(Match("{key}/*.pdf", "7/a.pdf"), "yes:7");
  EXPECT_EQ(Match("{key}/*.pdf", "7/a.pdf.exe"), "no");
  EXPECT_EQ(Match("{key}/*.pdf", "7/b/a.pdf"), "no");
  EXPECT_EQ(Match("**/paket/{key}/*", "a/b/paket/9/x"), "yes:9");
  EXPECT_EQ(Match("**/paket/{key}/*", "paket/9/x"), "yes:9");
  EXPECT_EQ(Match("**/paket/{key}/*", "paket/1/paket/9/x"), "yes:9");
  EXPECT_EQ(Match("a/**/b/**/c", "a/b/c"), "yes:");
  EXPECT_EQ(Match("a/**/b/**/c", "a/x/b/y/z/c"), "yes:");
  EXPECT_EQ(Match("a/**/b/**/c", "a/x/c"), "no");
  EXPECT_EQ(Match("**", "a"), "yes:");
  EXPECT_EQ(Match("*", "a/b"), "no");
  EXPECT_EQ(Match("a*c*e", "abcde"), "yes:");
  EXPECT_EQ(Match("a*c*e", "abcdef"), "no");
}

TEST(Exclusion, CoversAFolderWithAllThatIsInIt) {
  const Exclusion exclusion = *Exclusion::Parse({"lama", "**/*.log"});
  for (const char* path : {"lama", "lama/2019/a.pdf", "a.log", "paket/1/a.log"})
    EXPECT_TRUE(exclusion.Covers(path)) << path;
  for (const char* path : {"", "lamaran/a.pdf", "paket/lama", "a.log.pdf"})
    EXPECT_FALSE(exclusion.Covers(path)) << path;
  EXPECT_FALSE(Exclusion::Parse({"a", "../b"}).ok());
}

TEST(PathPattern, RefusesWhatIsUnclear) {
  for (const char* bad :
       {"", "/a", "a//b", "../a", "a**", "x{key}", "{name}", "{key}/{key}", "a/}"}) {
    EXPECT_FALSE(PathPattern::Parse(bad).ok()) << bad;
  }
}

TEST(PathPattern, TakesNoLongerThanTheProductOfTheLengths) {
  std::string pattern;
  for (int i = 0; i < 100; ++i) pattern += "**/a*a*/";
  pattern += "b";
  std::string path;
  for (int i = 0; i < 1'000; ++i) path += "aa/";
  path += "c";
  EXPECT_EQ(Match(pattern, path), "no");
}

}  // namespace
}  // namespace kembar::mapping

// SPDX-License-Identifier: Apache-2.0
// Which paths look like those of earlier bids.
#include "replicator/health/evidence/file_patterns.h"

#include <gtest/gtest.h>

#include <string>

namespace kembar {
namespace {

using Likeness = FilePatterns::Likeness;

FilePatterns WithBids(std::initializer_list<std::string> paths) {
  FilePatterns patterns;
  for (const std::string& path : paths) patterns.Learn(path, FilePatterns::Kind::kWithRow);
  return patterns;
}

TEST(FilePatternsTest, NumbersDatesAndHashesDoNotMatter) {
  const FilePatterns patterns =
      WithBids({"2026/08/b17.pdf", "ab/3f/9c1185a5c5e9fc54612808977ee8f548b2258d31",
                "u/0b9f6a2e-51c4-4d0e-9a77-feedfacecafe.rhs", "2026-08-01_scan.PDF"});
  for (const char* path : {"2027/01/b4.pdf", "07/ee/da39a3ee5e6b4b0d3255bfef95601890afd80709",
                           "u/d1aa00bc-abcd-4c11-8b20-0123456789ab.rhs", "2027-12-31_scan.pdf"}) {
    EXPECT_EQ(patterns.Compare(path), Likeness::kBid) << path;
  }
}

TEST(FilePatternsTest, AnotherFolderExtensionOrNameIsAStranger) {
  const FilePatterns patterns = WithBids({"2026/08/b1.pdf", "2026/08/b2.pdf", "2026/09/b3.pdf"});
  for (const char* path : {"thumbs/08/b4.pdf", "2026/08/small/b4.pdf", "2026/08/b4.png",
                           "2026/08/b4_small.pdf", "2026/08/rekap-2026-08-01.pdf", "b4.pdf"}) {
    EXPECT_EQ(patterns.Compare(path), Likeness::kOther) << path;
  }
}

TEST(FilePatternsTest, BiddersChooseTheirOwnNames) {
  const FilePatterns patterns =
      WithBids({"2026/260801120000_harga.pdf", "2026/260801120501_surat-dukungan.pdf",
                "2026/260802090000_rab.pdf", "2026/260803100000_jadwal.pdf"});
  EXPECT_EQ(patterns.Compare("2026/260901080000_metode_kerja.pdf"), Likeness::kBid);
  EXPECT_EQ(patterns.Compare("2026/rekap.pdf"), Likeness::kOther);  // bids begin with a number
}

TEST(FilePatternsTest, AStoreThatAlsoHoldsThumbnailsCannotTell) {
  FilePatterns patterns;
  EXPECT_EQ(patterns.Compare("1.pdf"), Likeness::kUnclear);
  patterns.Learn("11111111", FilePatterns::Kind::kWithRow);
  patterns.Learn("22222222", FilePatterns::Kind::kWithRow);
  patterns.Learn("33333333", FilePatterns::Kind::kWithoutRow);
  EXPECT_EQ(patterns.Compare("aaaaaaaa"), Likeness::kBid);  // an orphan spoils nothing
  patterns.Learn("44444444", FilePatterns::Kind::kWithoutRow);
  EXPECT_EQ(patterns.Compare("aaaaaaaa"), Likeness::kUnclear);
}

TEST(FilePatternsTest, ManyOtherFilesDoNotCrowdTheBidsOut) {
  FilePatterns patterns;
  for (int i = 0; i < 7'000; ++i) {
    std::string word;
    for (int rest = i; word.size() < 4; rest /= 20) word += static_cast<char>('g' + rest % 20);
    patterns.Learn("thumb/" + word + "/1.png", FilePatterns::Kind::kWithoutRow);
  }
  patterns.Learn("2026/08/1.pdf", FilePatterns::Kind::kWithRow);
  EXPECT_EQ(patterns.Compare("2026/09/2.pdf"), Likeness::kBid);
}

TEST(FilePatternsTest, FilesOfAnExcludedFolderNeverCome) {
  FilePatterns patterns = WithBids({"2026/1.pdf"});
  for (const char* path : {"tmp/1.pdf", "tmp/2.pdf", "tmp/3.pdf", "2026/2.pdf"})
    patterns.Learn(path, FilePatterns::Kind::kNeverCame);
  EXPECT_TRUE(patterns.NeverComes("tmp/4.pdf"));
  EXPECT_FALSE(patterns.NeverComes("2026/4.pdf"));
  EXPECT_FALSE(patterns.NeverComes("baru/4.pdf"));
}

TEST(FilePatternsTest, AnyPathHasAPattern) {
  for (const std::string& path :
       {std::string(), std::string("/"), std::string("."), std::string("a//b."),
        std::string(2'000, '/'), std::string("\xff\0\x80.\xfe", 5)}) {
    EXPECT_EQ(WithBids({path}).Compare(path), Likeness::kBid);
  }
}

}  // namespace
}  // namespace kembar

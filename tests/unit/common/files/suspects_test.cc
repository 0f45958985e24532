// SPDX-License-Identifier: Apache-2.0
// suspects_test.cc — the rule that tells a version from damage.
#include "tools/common/files/suspects.h"

#include <gtest/gtest.h>

namespace kembar::files {
namespace {

KnownVersion GoodBid() {
  return {.package = "-", .size = 4, .mtime_ns = 7, .sha256 = Sha256({"good"}), .until_ns = 50};
}

// Judges another content of that file.
ContentVerdict JudgeOtherBid(ContentEvidence evidence, int64_t ctime_ns, int64_t mtime_ns = 7) {
  const KnownVersion before = GoodBid();
  evidence.before = &before;
  evidence.facts.size = before.size;
  evidence.facts.mtime_ns = mtime_ns;
  evidence.facts.ctime_ns = ctime_ns;
  return JudgeContent(evidence);
}

TEST(Suspects, ANewCtimeIsNoWrite) {
  EXPECT_EQ(JudgeOtherBid({}, 50), ContentVerdict::kDamaged);
  EXPECT_EQ(JudgeOtherBid({}, 51), ContentVerdict::kDoubtful);
  EXPECT_EQ(JudgeOtherBid({.facts = {.mode = 0660}}, 51), ContentVerdict::kDoubtful);
  EXPECT_EQ(JudgeOtherBid({.renamed = true}, 50), ContentVerdict::kDoubtful);
  EXPECT_EQ(JudgeOtherBid({.written = true}, 51), ContentVerdict::kSound);
  EXPECT_EQ(JudgeOtherBid({.earlier = true}, 51), ContentVerdict::kSound);
  EXPECT_EQ(JudgeOtherBid({}, 51, 8), ContentVerdict::kSound);
  EXPECT_EQ(JudgeOtherBid({.sha256 = GoodBid().sha256}, 51), ContentVerdict::kSound);
  EXPECT_EQ(JudgeContent({}), ContentVerdict::kSound);
}

TEST(Suspects, ASuspectedContentIsNeverSound) {
  EXPECT_EQ(JudgeOtherBid({.facts = {.mode = 0660}, .suspected = true}, 51),
            ContentVerdict::kDamaged);
  EXPECT_EQ(JudgeOtherBid({.written = true, .suspected = true}, 51), ContentVerdict::kDamaged);
  EXPECT_EQ(JudgeOtherBid({.earlier = true, .suspected = true}, 51), ContentVerdict::kDamaged);
  EXPECT_EQ(JudgeOtherBid({.written = true, .earlier = true, .suspected = true}, 51),
            ContentVerdict::kDoubtful);
  EXPECT_EQ(JudgeOtherBid({.renamed = true, .suspected = true}, 51), ContentVerdict::kDoubtful);
  EXPECT_EQ(JudgeContent({.suspected = true}), ContentVerdict::kDoubtful);
}

TEST(Suspects, AFormerNameIsFoundByContentThenByInodeThenByPath) {
  KnownFile one{"old/1/bid", GoodBid()}, two{"old/2/bid", GoodBid()};
  const auto find = [&](const Digest& sha256, int64_t mtime_ns) {
    return FindFormerName({&one, &two}, "new/2/bid", sha256,
                          {.inode = 9, .size = 4, .mtime_ns = mtime_ns});
  };
  EXPECT_EQ(find({}, 7), &two);
  EXPECT_EQ(find({}, 8), nullptr);
  one.second.inode = 9;
  EXPECT_EQ(find({}, 7), &one);
  one.second.inode = two.second.inode = 5;
  EXPECT_EQ(find({}, 7), nullptr);
  EXPECT_EQ(find(GoodBid().sha256, 7), &one);
}

TEST(Suspects, TheStoredLineIsFixed) {
  const std::string zero(64, '0'), line = "a%20b " + zero + " -7 c " + zero + " 12";
  const SuspectContent suspect{"a b", {}, -7, {"c", 12, {}}};
  EXPECT_EQ(EncodeSuspect(suspect), line);
  EXPECT_EQ(DecodeSuspect(line + " more"), suspect);
  EXPECT_EQ(DecodeSuspect("../" + line), std::nullopt);
  EXPECT_EQ(DecodeSuspect(""), std::nullopt);
}

}  // namespace
}  // namespace kembar::files

// SPDX-License-Identifier: Apache-2.0
// item_versions_test.cc — which versions of a key that was used again are a package's own.
#include "tools/restore/plan/item_versions.h"

#include <gtest/gtest.h>

namespace kembar::restore {
namespace {

// Each digit is a file of that size, and "-" is a deletion. Record n was written at microsecond n.
ItemVersions VersionsLike(std::string_view story) {
  ItemVersions versions;
  for (const char step : story) {
    history::Version version{.index = versions.size() + 1, .deleted = step == '-'};
    if (!version.deleted) {
      version.sha256 = Sha256({std::string(1, step)});
      version.payload = EncodeDocument({.path = "bid.pdf",
                                        .size = static_cast<uint64_t>(step - '0'),
                                        .mtime_ns = static_cast<int64_t>(version.index) * 1'000,
                                        .sha256 = version.sha256,
                                        .chunks = {version.sha256}});
    }
    versions.insert(versions.begin(), version);
  }
  return versions;
}

TEST(ItemVersionsTest, ADeletionEndsARowUnlessItComesBack) {
  EXPECT_EQ(LastOwnVersion(VersionsLike("12-34"), 1), 2u);
  EXPECT_EQ(LastOwnVersion(VersionsLike("12-34"), 4), 5u);
  EXPECT_EQ(LastOwnVersion(VersionsLike("1-2-13"), 1), 6u);
  EXPECT_EQ(LastOwnVersion(VersionsLike("-"), 1), 0u);
}

TEST(ItemVersionsTest, AFileFromAfterTheLossIsNotOwn) {
  const auto choose = [](std::string_view story, const HeldUntil& held,
                         const std::vector<StatedFile>& stated = {}) {
    return ChooseDocument(VersionsLike(story), stated, {.last_row_us = 9}, held)
        .value_or(ChosenDocument());
  };
  EXPECT_EQ(choose("1-2", {}).placed.index, 3u);
  EXPECT_EQ(choose("1-2", {1, 9}).placed.index, 1u);
  EXPECT_EQ(choose("12", {1, 1}).placed.index, 1u);
  EXPECT_TRUE(choose("12", {1, 1}).followed);
  EXPECT_EQ(choose("12", {1, 2}).placed.index, 2u) << "it was only recorded late";
  EXPECT_EQ(choose("1-2", {1, 1}, {{.size = 2}}).placed.index, 3u);
  EXPECT_TRUE(choose("1", {0, 0}).doubtful);
  EXPECT_FALSE(choose("1", {0, 0}, {{.size = 1}}).doubtful);
}

}  // namespace
}  // namespace kembar::restore

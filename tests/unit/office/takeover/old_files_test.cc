// SPDX-License-Identifier: Apache-2.0
// Which files current work needs, and how long a fill is open.
#include "tools/office/takeover/old_files.h"

#include <gtest/gtest.h>

#include "replicator/log/record.h"
#include "replicator/schema/percent.h"

namespace kembar::office {
namespace {

TEST(CurrentWork, NeedsRecentFilesAndAllOfTheirPackages) {
  restore::DocumentSnapshot found;
  const auto add = [&found](const char* package, const char* path, int64_t mtime_us) {
    found.documents.push_back({.package = package, .time_us = 9'999});  // all records are new
    found.documents.back().document.path = path;
    found.documents.back().document.mtime_ns = mtime_us * 1'000;
  };
  add("paket/1", "recent", 1'000);
  add("paket/1", "beside a recent one", 1);
  add("paket/2", "scheduled", 1);
  add("paket/3", "ended", 999);
  add(kNoPackage, "new licence", 1'000);
  add(kNoPackage, "old licence", 1);
  add(kNoPackage, "named by a row", 1);
  add(kNoPackage, ".kembar-canary", 1);
  found.referenced.packages[IdOfName(DocumentItem(EncodePath("named by a row")))] = {"paket/3",
                                                                                     "paket/1"};
  const CurrentWork work(&found, 1'000, {"paket/2"});
  std::vector<std::string> later;
  for (const files::PlacedDocument& one : found.documents) {
    if (!work.Needs(one)) later.push_back(one.document.path);
  }
  EXPECT_EQ(later, (std::vector<std::string>{"ended", "old licence"}));
}

TEST(FileFill, IsOpenUntilItsEndOrALaterTakeover) {
  WriterItems items;
  const auto move = [&items](const char* mark, uint64_t index) {
    items.Add("writer/documents/a/move", EncodeWriterOrder({.of = "x", .mark = mark}), index, 1);
    return items.OpenFill() != nullptr;
  };
  FileFill fill{.mark = "this", .site = "tebo", .restored = 7};
  items.Add("writer/documents/a/fill", EncodeFileFill(fill), 10, 5'000'000);
  EXPECT_TRUE(move("an earlier one", 3));
  EXPECT_TRUE(move("this", 11));
  EXPECT_TRUE(move("", 12));  // the folder was moved with all that it had
  EXPECT_FALSE(move("a later one", 13));

  EXPECT_TRUE(move("this", 11));
  fill = *items.fill;
  fill.ended = true;
  items.Add("writer/documents/a/fill", EncodeFileFill(fill), 20, 9'000'000);
  EXPECT_EQ(items.OpenFill(), nullptr);
  EXPECT_EQ(std::pair(items.fill->begun_us, items.fill->time_us),
            (std::pair<int64_t, int64_t>(5'000'000, 9'000'000)));
}

}  // namespace
}  // namespace kembar::office

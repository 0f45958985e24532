// SPDX-License-Identifier: Apache-2.0
// plan_test.cc — which rows an import appends, which it finds there, and what releases say
// together.
#include "tools/copies/import/plan.h"

#include <gtest/gtest.h>

namespace kembar::import {
namespace {

// Each letter of `files` is a row of one item, and a blank begins the next file. Each letter of
// `log` is a version of that item, and "-" deletes it. Returns the rows to append.
std::string Appended(std::string_view log, std::string_view files) {
  KnownVersions known;
  for (const char c : log) {
    known[{"p", "i"}].push_back(c == '-' ? Digest{} : Sha256({std::string(1, c)}));
  }
  std::vector<ImportFile> read(1);
  for (const char c : files) {
    if (c == ' ') read.emplace_back();
    if (c != ' ') read.back().drafts.push_back({.package = "p", .item = "i", .payload = {c}});
  }
  const ImportPlan plan = PlanImport(ImportFormat::kRup, read, known);
  std::string appended;
  for (const ImportFile& file : read) {
    for (const RowDraft& draft : file.drafts)
      appended += plan.contains(&draft) ? draft.payload : "";
  }
  return appended;
}

TEST(PlanImport, RepeatedRowsOfAnItemAreVersions) {
  EXPECT_EQ(Appended("", "aaba"), "aba");
  EXPECT_EQ(Appended("aba", "aaba"), "");
}

TEST(PlanImport, TheLastImportCounts) {
  EXPECT_EQ(Appended("ab", "a"), "a");
  EXPECT_EQ(Appended("a-", "a"), "a");
  EXPECT_EQ(Appended("", "a b a"), "aba");
}

TEST(PlanImport, AnInterruptedImportOrAGrownFileGoesOn) {
  EXPECT_EQ(Appended("xab", "abc"), "c");
  EXPECT_EQ(Appended("", "ab abc"), "abc");
}

TEST(PlanImport, TheSameFilesAgainAppendNothing) {
  EXPECT_EQ(Appended("ab", "a b"), "");
  EXPECT_EQ(Appended("abc", "ab abc"), "");
}

TEST(PlanImport, AsksForNoMoreThanItNeeds) {
  std::vector<ImportFile> files = {{.drafts = {{.package = "rup/3527"}, {.package = "rup/3528"}}}};
  EXPECT_EQ(CommonPackagePrefix(files), "rup/352");
  EXPECT_EQ(VersionsNeeded(files), 1U);
  files.push_back({.drafts = {{.package = "rup/9"}, {.package = "rup/3527"}}});
  EXPECT_EQ(CommonPackagePrefix(files), "rup/");
  EXPECT_EQ(VersionsNeeded(files), 2U);
  EXPECT_EQ(CommonPackagePrefix({}), "");
}

TEST(MergeReleases, TheLatestDateGivesEachField) {
  RowDraft newer{.item = "2", .title = "new", .date_us = 20};
  RowDraft older{.item = "1", .title = "old", .value = "5", .date_us = 10};
  const std::vector<RowDraft> held = {{.item = "3", .unit = "held", .date_us = 30},
                                      {.item = "2", .title = "replaced", .date_us = 40}};
  const std::vector<RowDraft*> releases = {&newer, &older};
  MergeReleases(held, releases, {&newer, &older});
  EXPECT_EQ(older.title + " " + older.value + " " + older.unit, "new 5 held");
}

TEST(MergeReleases, ATenderCountsBeforeALaterPlan) {
  const std::vector<RowDraft> held = {
      {.item = "1", .value = "5", .date_us = 10, .of_tender = {false, true, false}}};
  RowDraft budget{.item = "2", .value = "9", .date_us = 20};
  const std::vector<RowDraft*> releases = {&budget};
  MergeReleases(held, releases, {&budget});
  EXPECT_EQ(budget.value, "5");
}

TEST(PlanImport, OnlyAListOfPlansReplacesAPlan) {
  std::vector<ImportFile> files = {{.drafts = {{.package = "p", .item = "i", .payload = "b"}}}};
  const auto passes = [&files](const KnownVersions& known) {
    return CheckReplacedPlans(ImportFormat::kRup, files, known,
                              PlanImport(ImportFormat::kRup, files, known))
        .ok();
  };
  KnownVersions same, other;
  same[{"p", "i"}] = {Sha256({"b"})};
  other[{"p", "i"}] = {Sha256({"a"})};
  EXPECT_TRUE(passes({}));
  EXPECT_TRUE(passes(same));
  EXPECT_FALSE(passes(other));
  files[0].drafts[0].title = "Meja";
  EXPECT_FALSE(passes(other));
  files[0].drafts[0].is_plan = true;
  EXPECT_TRUE(passes(other));
  files.push_back({.drafts = {{.package = "p", .item = "i", .payload = "c"}}});
  EXPECT_FALSE(passes({}));
}

}  // namespace
}  // namespace kembar::import

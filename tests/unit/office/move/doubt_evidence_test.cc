// SPDX-License-Identifier: Apache-2.0
// Which database or folder is proposed during the alarm `source-in-doubt`, and how the evidence is
// printed.
#include "tools/office/move/doubt_evidence.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "replicator/health/conditions/condition_table.h"
#include "tests/unit/assert_ok.h"
#include "tools/office/move/folder_search.h"

namespace kembar::office {
namespace {

std::string ProposedOptions(const std::vector<DatabaseInUse>& databases, bool whole_bids = false) {
  std::string options;
  for (const NextStep& step : StepsToLikelyPlaces(
           {.source = "postgres/a", .whole_bids_again = whole_bids, .databases = databases}))
    options += step.command.substr(step.command.find("--database")) + ";";
  return options;
}

TEST(DoubtEvidence, ProposesTheDatabasesWithTheMostSigns) {
  const DatabaseInUse mail{.database = {"surat", "5432"}, .sessions = 9};
  const DatabaseInUse training{.database = {"latihan", "5432"}, .sessions = 9, .fits = true};
  const DatabaseInUse idle{.database = {"lama", "5432"}, .fits = true, .is_ours = true};
  const DatabaseInUse used{
      .database = {"a b", "5433"}, .sessions = 1, .fits = true, .is_ours = true};
  const DatabaseInUse recorded{.database = {"a", "5432"}, .sessions = 1, .is_recorded = true};
  EXPECT_EQ(ProposedOptions({mail, training, idle, used, recorded}),
            "--database 'a b' --port 5433;");
  EXPECT_EQ(ProposedOptions({training, idle}),
            "--database latihan --port 5432;--database lama --port 5432;");
  EXPECT_EQ(ProposedOptions({mail, idle, recorded}), "");
  EXPECT_EQ(ProposedOptions({used}, /*whole_bids=*/true), "");
}

TEST(DoubtEvidence, PrintsEachFileOnOneLineAndCountsTheRest) {
  const DoubtEvidence evidence{.source = "postgres/a", .unmatched = 5, .files = {"CV%20A%0Ab.pdf"}};
  EXPECT_THAT(DoubtEvidenceText(evidence).English(),
              ::testing::HasSubstr("5 files:\n  CV A b.pdf\n  and at least 4 more\n"));
}

TEST(DoubtEvidence, CallsALargeCountALowerBound) {
  EXPECT_THAT(DoubtEvidenceText({.source = "postgres/a", .unmatched = 2'000}).English(),
              ::testing::HasSubstr("no rows for at least 2"));
}

TEST(DoubtEvidence, FindsTheFolderThatHasTheMostOfTheMissingFiles) {
  std::string root = ::testing::TempDir() + "kembar-folders-XXXXXX";
  ASSERT_NE(::mkdtemp(root.data()), nullptr);
  for (const char* file : {"old/[2026]/0.pdf", "backup/[2026]/1.pdf", "srv/nas/a b/[2026]/1.pdf",
                           "srv/nas/a b/[2026]/2.pdf", "srv/nas/a b/3.pdf"}) {
    const std::filesystem::path path = std::filesystem::path(root) / file;
    std::filesystem::create_directories(path.parent_path());
    std::ofstream(path) << "bid";
  }
  const auto found = FindFoldersWith({"[2026]/1.pdf", "[2026]/2.pdf", "4.pdf"}, root);
  ASSERT_OK(found.status());
  EXPECT_FALSE(found->cut_short);
  EXPECT_EQ(found->folders, (std::vector<FolderWithFiles>{{root + "/srv/nas/a b", 2}}));
  EXPECT_TRUE(FindFoldersWith({"[2026]/5.pdf"}, root)->folders.empty());
  EXPECT_TRUE(FindFoldersWith({"3.pdf"}, root + "/absent")->cut_short);
  std::filesystem::remove_all(root);
}

TEST(DoubtEvidence, PutsTheLikelyFolderBeforeTheGeneralStep) {
  const DoubtEvidence evidence{
      .source = "documents/a", .unmatched = 3, .files_sought = 3, .folders = {{"/srv/a b", 2}}};
  EXPECT_THAT(DoubtEvidenceText(evidence).English(),
              ::testing::HasSubstr("3 of the missing files:\n  /srv/a b has 2 of them\n"));
  std::vector<NextStep> steps = {
      {.at = "tebo", .command = std::string(condition_table::kFolderMoved.command)}};
  AddLikelyPlaces(evidence, &steps);
  ASSERT_EQ(steps.size(), 2U);
  EXPECT_EQ(steps[0].command, "kembarctl protect --spse-is-here --documents '/srv/a b'");
  EXPECT_EQ(steps[0].at, "tebo");
}

}  // namespace
}  // namespace kembar::office

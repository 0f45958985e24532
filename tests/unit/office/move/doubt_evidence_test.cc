// SPDX-License-Identifier: Apache-2.0
// Which database is proposed during the alarm `source-in-doubt`, and how the evidence is printed.
#include "tools/office/move/doubt_evidence.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace kembar::admin {
namespace {

std::string ProposedOptions(const std::vector<DatabaseInUse>& databases, bool whole_bids = false) {
  std::string options;
  for (const NextStep& step : StepsToLikelyDatabases(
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
              ::testing::HasSubstr("5 files:\n  CV A b.pdf\n  and 4 more\n"));
}

}  // namespace
}  // namespace kembar::admin

// SPDX-License-Identifier: Apache-2.0
// chance_rules_test.cc — a rule that the data refutes goes, and one that may show a real loss
// stays.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/office/propose/fake_survey.h"
#include "tools/office/propose/propose.h"

namespace kembar::propose {
namespace {

class ChanceRule : public testing::Test {
 protected:
  ChanceRule() { survey_.Add("paket", 12, {Serial("id"), Titles("nama"), Amounts("pagu")}); }

  static MadeColumn Tender() {
    return Numbers("paket_id", [](int n) { return n % 12 + 1; });
  }
  // The first `lost` rows have no file. Each is of another package.
  void AddFiles(const std::string& table, int rows, int lost) {
    const auto path = [table](int n) { return table + "/f" + std::to_string(n * 7919) + ".pdf"; };
    survey_.Add(table, rows, {Serial("id"), Tender(), Texts("path", path)});
    for (int n = lost + 1; n <= rows; ++n) survey_.files[path(n)] = "x";
  }
  // Icons have the numbers of most notes.
  void AddIcons(int absent) {
    survey_.Add("catatan", 60, {Numbers("id", [](int n) { return 500 + n; }), Tender()});
    for (int n = absent + 1; n <= 60; ++n)
      survey_.files["ikon/" + std::to_string(500 + n) + ".png"] = "x";
  }
  void ExpectDropped(bool dropped) {
    const Proposal proposal = *ProposeMapping(&survey_, {});
    EXPECT_EQ(proposal.text.find("# This rule of chance") != std::string::npos, dropped)
        << proposal.text;
    EXPECT_EQ(proposal.doubts_about_files, !dropped) << proposal.text;
    const auto gap = FindMappingGap(&survey_, *mapping::Mapping::Parse(proposal.text, ""));
    EXPECT_EQ(gap->files.empty(), dropped) << proposal.text;
  }

  FakeSurvey survey_;
};

TEST_F(ChanceRule, GoesIfItFailsForEveryPackage) {
  AddFiles("berkas", 120, 0);
  AddIcons(12);
  ExpectDropped(true);
}

TEST_F(ChanceRule, GoesIfARepeatedNumberLeadsToNoFile) {
  AddFiles("berkas", 120, 0);
  const auto logo = [](int n) { return "tema/t" + std::to_string(n * 131) + ".png"; };
  survey_.Add("tema", 9,
              {Serial("id"), Texts("logo", [logo](int n) { return n == 1 ? Value() : logo(n); })});
  for (int n = 2; n <= 9; ++n) survey_.files[logo(n)] = "x";
  survey_.Add(
      "catatan", 60,
      {Serial("id"), Tender(), Numbers("tema_id", [](int n) { return n > 52 ? n - 51 : 1; })});
  ExpectDropped(true);
  std::string unnamed = ProposeMapping(&survey_, {})->text;
  unnamed.erase(unnamed.find("\n# ---- What stays"));
  EXPECT_EQ(FindMappingGap(&survey_, *mapping::Mapping::Parse(unnamed, ""))->files.size(), 8U);
}

TEST_F(ChanceRule, StaysIfOnePackageFits) {
  AddFiles("berkas", 120, 0);
  AddIcons(11);
  ExpectDropped(false);
}

TEST_F(ChanceRule, StaysIfNoOtherRuleAssignsTheFiles) {
  AddIcons(12);
  ExpectDropped(false);
}

TEST_F(ChanceRule, StaysIfRowsNameTheLostFiles) {
  AddFiles("berkas", 120, 0);
  AddFiles("kontrak", 60, 12);
  ExpectDropped(false);
}

}  // namespace
}  // namespace kembar::propose

// SPDX-License-Identifier: Apache-2.0
// work_units_test.cc — which tables are offered as the work units, and the rules for the chosen
// one.
#include "tools/office/propose/work_units.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/unit/assert_ok.h"
#include "tests/unit/office/propose/fake_survey.h"
#include "tools/office/propose/propose.h"

namespace kembar::propose {
namespace {

class WorkUnitsTest : public testing::Test {
 protected:
  void AddNames(const std::string& table, const std::string& column, const std::string& kind) {
    survey_.Add(table, 6, {Serial("id"), Texts(column, [kind](int n) {
                             return kind + " Nomor " + std::to_string(n);
                           })});
  }
  static MadeColumn OneOfSix(const std::string& name) {
    return Numbers(name, [](int n) { return n % 6 + 1; });
  }
  static Reference To(const std::string& column, const std::string& table) {
    return {{column}, {"s", table}, {"id"}};
  }
  static mapping::Mapping Parsed(const std::string& text) {
    return *mapping::Mapping::Parse(text, "m");
  }
  std::vector<UnitCandidate> Candidates(const std::string& text) {
    return *FindUnitCandidates(&survey_, Parsed(text));
  }
  static std::string PackageRule(const std::string& table) {
    return "[[package]]\ntable = \"s." + table + "\"\nprefix = \"" + table + "/\"\n";
  }

  FakeSurvey survey_;
};

TEST_F(WorkUnitsTest, OffersEachTableOfNamesAndWritesOnlyTheChosenOne) {
  AddNames("satker", "nama", "Dinas");
  AddNames("pokja", "nama", "Pokja");
  survey_.Add("paket", 30, {Serial("id"), Titles("judul"), Amounts("pagu"), OneOfSix("pokja_id")})
      .references = {To("pokja_id", "pokja")};
  survey_.Add("milik", 30, {Serial("id"), Serial("paket_id"), OneOfSix("satker_id")}).references = {
      To("paket_id", "paket"), To("satker_id", "satker")};
  const std::string proposed = ProposeMapping(&survey_, {})->text;
  ASSERT_THAT(proposed, testing::HasSubstr("These may be"));
  const std::vector<UnitCandidate> found = Candidates(proposed);
  ASSERT_EQ(found.size(), 2U) << proposed;
  EXPECT_EQ(found[0].names.front(), "Pokja Nomor 1");
  EXPECT_THAT(found[1].names, testing::ElementsAre("Dinas Nomor 1", "Dinas Nomor 2",
                                                   "Dinas Nomor 3", "Dinas Nomor 4"));

  const Result<std::string> text = WithUnits(Parsed(proposed), found[1]);
  ASSERT_OK(text);
  const mapping::Mapping mapping = Parsed(*text);
  EXPECT_TRUE(mapping.IsUnitTable({"s", "satker"}));
  EXPECT_EQ(mapping.FindMember({"s", "milik"})->unit, "satker_id");
  EXPECT_EQ(mapping.FindPackage({"s", "paket"})->unit, "");
  EXPECT_THAT(*text, testing::Not(testing::HasSubstr("These may be")));
  EXPECT_THAT(*text, testing::HasSubstr("tables belong to no package"));
  EXPECT_TRUE(Candidates(*text).empty());
  EXPECT_TRUE(Parsed(ProposeMapping(&survey_, mapping)->text).IsUnitTable({"s", "satker"}));
}

TEST_F(WorkUnitsTest, OneChoiceServesAllTablesOfPackagesButOneColumnOfEach) {
  AddNames("satker", "nama", "Dinas");
  for (const char* table : {"paket", "langsung"}) {
    survey_.Add(table, 30, {Serial("id"), Titles("judul"), Amounts("pagu"), OneOfSix("stk")})
        .references = {To("stk", "satker")};
  }
  survey_.Add("panitia", 30, {Serial("id"), Serial("paket_id"), OneOfSix("stk")}).references = {
      To("paket_id", "paket"), To("stk", "satker")};
  const std::string packages = PackageRule("paket") + PackageRule("langsung");
  EXPECT_EQ(Candidates(packages).size(), 1U) << "a table without a rule cannot name a unit";
  const std::string text =
      packages + "[[member]]\ntable = \"s.panitia\"\ncolumn = \"paket_id\"\nparent = \"s.paket\"\n";
  const std::vector<UnitCandidate> found = Candidates(text);
  ASSERT_EQ(found.size(), 2U);
  const mapping::Mapping mapping = Parsed(*WithUnits(Parsed(text), found[0]));
  EXPECT_EQ(mapping.FindPackage({"s", "paket"})->unit, "stk");
  EXPECT_EQ(mapping.FindPackage({"s", "langsung"})->unit, "stk");
  EXPECT_EQ(mapping.FindMember({"s", "panitia"})->unit, "");
}

TEST_F(WorkUnitsTest, NamesFromTheDatabaseStayText) {
  const UnitCandidate odd{{{"s", "a\"]]#"}, "b\\\" = 1"}, "c\" # d", {{"s", "paket"}}};
  const mapping::Mapping mapping = Parsed(*WithUnits(Parsed(PackageRule("paket")), odd));
  EXPECT_TRUE(mapping.IsUnitTable(odd.units.table));
  EXPECT_EQ(mapping.unit_table().value_or(mapping::UnitTable()).name, odd.units.name);
  EXPECT_EQ(mapping.packages().front().unit, odd.column);
}

TEST_F(WorkUnitsTest, RefusesARuleThatItCannotEdit) {
  const UnitCandidate chosen{{{"s", "satker"}, "nama"}, "stk", {{"s", "paket"}}};
  const mapping::Mapping edited = Parsed("package = [{table = 's.paket', prefix = 'p/'}]\n");
  EXPECT_EQ(WithUnits(edited, chosen).status().code(), Code::kInvalid);
}

}  // namespace
}  // namespace kembar::propose

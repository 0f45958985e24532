// SPDX-License-Identifier: Apache-2.0
// choices_test.cc — a proposal that replaces a mapping keeps what a person chose, or says so.
#include "tools/office/propose/choices.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/unit/office/propose/fake_survey.h"

namespace kembar::propose {
namespace {

class KeptChoicesTest : public testing::Test {
 protected:
  static constexpr char kChosen[] = R"(
package = [{table = "s.paket", prefix = "tender/", title = "uraian"}]
member = [{table = "s.lelang", column = "paket_id", parent = "s.paket"},
          {table = "s.milik", column = "lelang_id", parent = "s.lelang", unit = "satker_id"}]
unit = [{table = "s.satker", name = "nama"}]
document_column = [{table = "s.milik", column = "satker_id"}]
# Kembar finds the codes of tenders in s.lelang:kode
)";

  void SetUp() override {
    const auto words = [](const char* column, const std::string& start) {
      return Texts(column, [start](int n) { return start + std::to_string(n); });
    };
    const auto to = [](const std::string& table) {
      return Reference{{table + "_id"}, {"s", table}, {"id"}};
    };
    survey_.Add("satker", 6, {Serial("id"), words("nama", "Dinas Nomor ")});
    survey_.Add(
        "paket", 30,
        {Serial("id"), Titles("nama"), words("uraian", "Uraian pekerjaan "), Amounts("pagu")});
    survey_.Add("lelang", 30, {Serial("id"), Serial("paket_id"), words("kode", "TDR/X/")})
        .references = {to("paket")};
    survey_
        .Add("milik", 30,
             {Serial("id"), Serial("lelang_id"), Numbers("lama", [](int n) { return n + 900; }),
              Numbers("satker_id", [](int n) { return n % 6 + 1; })})
        .references = {to("lelang"), to("satker")};
    survey_.Add("rencana", 40, {Serial("id"), words("judul", "Rencana umum ")});
  }

  static std::string Chosen(const std::string& from = "", const std::string& to = "") {
    std::string text = kChosen;
    return text.replace(text.find(from), from.size(), to);
  }

  mapping::Mapping Replace(const std::string& text, const std::string& example = "") {
    const mapping::Mapping old = *mapping::Mapping::Parse(text, "old");
    const Proposal proposal =
        *KeepChoices(&survey_, old, *ProposeMapping(&survey_, {}, {example}), example);
    mapping::Mapping now = *mapping::Mapping::Parse(proposal.text, "new");
    lost_.clear();
    for (const Msg& one : LostChoices(survey_, old, now)) lost_.push_back(one.English());
    return now;
  }

  void ExpectAllChoices(const mapping::Mapping& now) {
    SCOPED_TRACE(now.text());
    ASSERT_NE(now.FindPackage({"s", "paket"}), nullptr);
    EXPECT_EQ(now.FindPackage({"s", "paket"})->prefix, "tender/");
    EXPECT_EQ(now.FindPackage({"s", "paket"})->title, "uraian");
    ASSERT_NE(now.FindMember({"s", "milik"}), nullptr);
    EXPECT_EQ(now.FindMember({"s", "milik"})->column, "lelang_id");
    EXPECT_EQ(now.FindMember({"s", "milik"})->unit, "satker_id");
    EXPECT_TRUE(now.IsUnitTable({"s", "satker"}));
    EXPECT_THAT(CodeColumnsOf(now.text()),
                testing::ElementsAre(CodeColumn{{"s", "lelang"}, "kode"}));
    EXPECT_THAT(now.document_columns(), testing::IsEmpty());
    EXPECT_THAT(lost_, testing::IsEmpty());
  }

  FakeSurvey survey_;
  std::vector<std::string> lost_;
};

TEST_F(KeptChoicesTest, OnlyTheChoicesStay) {
  for (const char* example : {"", "Jalan desa 7", "TDR/X/7"})
    ExpectAllChoices(Replace(Chosen(), example));
  ExpectAllChoices(Replace(Replace(Chosen()).text()));
}

TEST_F(KeptChoicesTest, AMemberThatNoLongerFitsIsReplacedAndKeepsItsUnit) {
  for (const char* column : {"lama", "renamed"})
    ExpectAllChoices(Replace(Chosen("lelang_id", column)));
}

TEST_F(KeptChoicesTest, WhatCannotStayIsNamed) {
  using testing::ElementsAre, testing::HasSubstr;
  EXPECT_EQ(Replace(Chosen("s.satker", "s.gone")).FindMember({"s", "milik"})->unit, "");
  EXPECT_THAT(lost_, ElementsAre(HasSubstr("work units in s.milik.satker_id")));
  Replace(Chosen(":kode", ":gone"));
  EXPECT_THAT(lost_, ElementsAre(HasSubstr("codes in s.lelang.gone")));
  EXPECT_NE(Replace(Chosen("uraian", "gone")).FindPackage({"s", "paket"})->title, "gone");
  EXPECT_THAT(lost_, testing::IsEmpty()) << "the packages have titles";
}

TEST_F(KeptChoicesTest, AnExampleFromAnotherTableOverrulesThePackages) {
  EXPECT_NE(Replace(Chosen(), "Rencana umum 7").FindPackage({"s", "rencana"}), nullptr);
}

TEST_F(KeptChoicesTest, TheCodeOfAMemberWithoutTitlesIsThePackagesCode) {
  const mapping::Mapping old = *mapping::Mapping::Parse(kChosen, "old");
  const CodeColumn code{{"s", "lelang"}, "kode"};
  ExampleFit fit{.table = code.table, .rows = 30, .code = code};
  EXPECT_EQ(CodeOfMember(survey_, old, fit), code);
  fit.rows = 300;
  EXPECT_EQ(CodeOfMember(survey_, old, fit), std::nullopt) << "the packages may be wrong";
  fit = {.table = code.table, .rows = 30, .title_column = "judul", .title = "Jalan desa"};
  EXPECT_EQ(CodeOfMember(survey_, old, fit), std::nullopt);
}

}  // namespace
}  // namespace kembar::propose

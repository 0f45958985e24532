// SPDX-License-Identifier: Apache-2.0
// example_test.cc — one tender names the table of packages, rules are tried on all rows, and a
// mapping that the data has outgrown is repaired.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/assert_ok.h"
#include "tests/unit/office/propose/fake_survey.h"
#include "tools/office/propose/preview.h"
#include "tools/office/propose/propose.h"

namespace kembar::propose {
namespace {

using testing::ElementsAre, testing::HasSubstr, testing::IsEmpty, testing::Not;

class ProposalTrial : public testing::Test {
 protected:
  static std::string Text(int n) { return std::to_string(n); }
  static std::string PathOf(int n) { return "a/f" + Text(n * 7919) + ".pdf"; }
  static MadeColumn Parents(const char* name, int each) {
    return Numbers(name, [each](int n) { return (n + each - 1) / each; });
  }
  static mapping::Mapping Confirmed(const std::string& text) {
    return *mapping::Mapping::Parse(WithDoubtful(text, nullptr), "m");
  }
  Proposal Propose(const TenderExample& example = {}) {
    return *ProposeMapping(&survey_, {}, example);
  }
  void AddTenders(int rows) {
    survey_.Add("paket", rows, {Serial("id"), Titles("nama"), Amounts("c2")});
  }
  std::vector<std::string> FilesOf(const mapping::Mapping& mapping, const std::string& name) {
    std::vector<std::string> paths;
    const MappingTrial trial = *TryMapping(&survey_, mapping);
    for (const PreviewPackage& package : trial.packages) {
      for (const auto& file : package.files) {
        if (package.package == name) paths.push_back(file.first);
      }
    }
    return paths;
  }

  FakeSurvey survey_;
};

TEST_F(ProposalTrial, TheExampleIsFoundAmongAllRows) {
  survey_.Add(
      "antrean", 9,
      {Serial("id"), Texts("nama", [](int n) { return "Dinas " + Text(n); }), Amounts("c1")});
  survey_.Add("tiket", 900,
              {Serial("id"), Parents("antrean_id", 100), Titles("judul"),
               Texts("kode", [](int n) { return "PL/" + Text(n) + "/X"; })});
  survey_.Add("pesan", 1'800, {Serial("id"), Parents("tiket_id", 2), Texts("hal", [](int n) {
                                 return "Jalan desa " + Text((n + 1) / 2);
                               })});
  EXPECT_EQ(Propose().rules.at(0).table, "s.antrean");
  for (const char* text : {" jalan  DESA 701", "desa 702", "pl/703/x"}) {
    const Proposal proposal = Propose({text});
    EXPECT_THAT(proposal.text, HasSubstr("prefix = \"tiket/\"\ntitle = \"judul\"")) << text;
    EXPECT_THAT(proposal.text, Not(HasSubstr("also fits"))) << text;
  }
  EXPECT_THAT(CodeColumnsOf(Propose({"desa 702"}).text), IsEmpty());
  const std::string coded = Propose({"PL/703/X"}).text;
  const CodeColumn code{{"s", "tiket"}, "kode"};
  EXPECT_THAT(CodeColumnsOf(coded), ElementsAre(code));
  const auto rewritten = *mapping::Mapping::Parse(
      coded + "\n[[package]]\ntable = \"s.x\"\nprefix = \"x/\"\nwatch = false\n", "m");
  EXPECT_THAT(CodeColumnsOf(rewritten.stored()), ElementsAre(code));
  EXPECT_THAT(Propose({"#7"}).text, HasSubstr("also fits"));
  const auto tickets = [](const std::vector<ExampleFit>& fits) -> size_t {
    return static_cast<size_t>(std::ranges::find(fits, "Jalan desa 7", &ExampleFit::title) -
                               fits.begin());
  };
  EXPECT_EQ(Propose({"T-007", tickets}).rules.at(0).table, "s.tiket");
  for (const char* text : {"Jembatan", " ", "%", "99999"}) {
    EXPECT_EQ(ProposeMapping(&survey_, {}, {text}).status().code(), Code::kNotFound) << text;
  }
}

TEST_F(ProposalTrial, TheCodeOfARoundNamesThePackageAboveIt) {
  AddTenders(40);
  survey_.Add("lelang", 40,
              {Numbers("id", [](int n) { return n * 1'000 + 509; }), Serial("paket_id")});
  const Proposal proposal = Propose({"12509"});
  EXPECT_EQ(proposal.rules.at(0).table, "s.paket");
  EXPECT_EQ(proposal.example.value_or(ExampleFit()).title, "Jalan desa 12");
}

TEST_F(ProposalTrial, ARuleThatManyPackagesFailIsDoubtfulUnlessItIsWritten) {
  AddTenders(40);
  survey_.Add("berkas", 1'200, {Serial("id"), Parents("paket_id", 30), Texts("c1", PathOf)});
  for (int n = 3; n <= 1'200; ++n) survey_.files[PathOf(n)] = "x";
  const Proposal few = Propose();
  EXPECT_EQ(few.files_assigned, 1'198U);
  for (int n = 100; n <= 800; n += 100) survey_.files.erase(PathOf(n));
  const Proposal many = Propose();
  EXPECT_EQ(many.files_assigned, 0U);
  EXPECT_TRUE(many.doubts_about_files);
  EXPECT_THAT(many.doubtful.at(0).evidence, HasSubstr("9 of 40 packages incomplete"));
  EXPECT_THAT(many.doubtful.at(0).evidence, HasSubstr(PathOf(800)));
  EXPECT_EQ(ProposeMapping(&survey_, Confirmed(few.text))->files_assigned, 1'190U);
}

TEST_F(ProposalTrial, ADoubtAboutFurtherFilesLastsUntilItIsConfirmedAlsoAfterATakeover) {
  AddTenders(40);
  survey_.Add("berkas", 40,
              {Serial("id"), Serial("paket_id"), Texts("c1", PathOf),
               Numbers("c2", [](int) { return 1; })});
  survey_.Add(
      "kontrak", 40,
      {Serial("id"), Serial("paket_id"), Texts("c3", [](int n) { return PathOf(n + 40); })});
  for (int n = 1; n <= 72; ++n) survey_.files[PathOf(n)] = "x";
  const Proposal proposal = Propose();
  EXPECT_EQ(proposal.files_assigned, 40U);
  const std::string stored = mapping::Mapping::Parse(proposal.text, "m")->stored();
  const auto taken_over = *mapping::Mapping::Parse(TextOfMapping(stored), "m");
  EXPECT_EQ(taken_over.stored(), stored);
  EXPECT_EQ(FindMappingGap(&survey_, taken_over)->packages.size(), 40U);
  const std::set<RuleMark> none;
  const auto doubts = HasSubstr(std::string(kDoubtfulFiles));
  for (const std::string& text :
       {proposal.text, taken_over.text(), ProposeMapping(&survey_, taken_over)->text}) {
    EXPECT_THAT(text, doubts);
    EXPECT_THAT(*MarkDoubtfulFiles(&survey_, WithDoubtful(text, &none)), doubts);
    EXPECT_THAT(*MarkDoubtfulFiles(&survey_, Confirmed(text).text()), Not(doubts));
    EXPECT_EQ(Confirmed(text).document_columns().size(), 1U);
  }
}

TEST_F(ProposalTrial, OfTwoConditionsNeitherIsSureAndTheWrongOneIsMended) {
  AddTenders(40);
  int sheet = 0;
  const auto hash = [](int n) { return ToHex(Sha256({Text(n)})); };
  for (int n = 2; n <= 160; n += 2) survey_.files[hash(n)] = Text(n);
  survey_.Add("surat", 160,
              {Serial("id"), Parents("paket_id", 4),
               Texts("jenis",
                     [&sheet](int n) {
                       return n == sheet ? "x/xls" : n % 2 == 0 ? "x/pdf" : "x/teks";
                     }),
               Texts("tempat", [](int n) { return n % 2 == 0 ? "luar" : "dalam"; }),
               Texts("isi", [hash](int n) { return n % 2 == 0 ? hash(n) : "catatan" + Text(n); })});
  const Proposal proposal = Propose();
  EXPECT_EQ(proposal.files_assigned, 0U);
  EXPECT_THAT(proposal.text, HasSubstr("hash = \"isi\""));
  EXPECT_THAT(proposal.doubtful.at(0).evidence, HasSubstr("jenis is x/pdf fits as well"));
  EXPECT_EQ(ProposeMapping(&survey_, *mapping::Mapping::Parse(proposal.text, "m"))->text,
            proposal.text);

  std::string wrong = Confirmed(proposal.text).text();
  const std::string right = "\"tempat\"\nis = \"luar\"";
  wrong.replace(wrong.find(right), right.size(), "\"jenis\"\nis = \"x/pdf\"");
  EXPECT_THAT(FindMappingGap(&survey_, Confirmed(wrong))->files, IsEmpty());
  sheet = 26;
  const MappingGap gap = *FindMappingGap(&survey_, Confirmed(wrong));
  EXPECT_THAT(gap.files, ElementsAre(hash(26)));
  EXPECT_THAT(FilesOf(Confirmed(gap.text), "paket/7"),
              testing::UnorderedElementsAre(hash(26), hash(28)));
}

TEST_F(ProposalTrial, WhatTheSampleLacksIsMendedFromAllRows) {
  int odd = 0;
  survey_.Add("paket", 40,
              {Serial("id"), Titles("nama"), Amounts("c2"), Texts("kontrak", [&odd](int n) {
                 return n == odd ? Value("k/baru.pdf") : Value();
               })});
  survey_.Add("sanggah", 80, {Serial("id"), Parents("paket_id", 2)});
  survey_.Add("berkas", 40,
              {Serial("id"), Texts("c1", PathOf), Serial("owner_id"),
               Texts("owner_type", [&odd](int n) { return n == odd ? "Sanggah" : "Paket"; })});
  for (int n = 1; n <= 40; ++n) survey_.files[PathOf(n)] = "x";
  const mapping::Mapping first = Confirmed(Propose().text);
  odd = 8;
  survey_.files["k/baru.pdf"] = "x";
  const MappingGap gap = *FindMappingGap(&survey_, first);
  EXPECT_THAT(gap.packages, ElementsAre("paket/4", "paket/8"));
  EXPECT_THAT(FindMappingGap(&survey_, Confirmed(gap.text))->files, IsEmpty());
}

TEST_F(ProposalTrial, OnlyMoneyIsAValue) {
  const auto is_value = [this](const MadeColumn& column) {
    survey_ = {};
    survey_.Add("paket", 40, {Serial("id"), Titles("nama"), column});
    return Propose().text.find("\nvalue = ") != std::string::npos;
  };
  const auto uneven = [](int n) { return int64_t{n} * 7'654'321; };
  EXPECT_TRUE(is_value(Amounts("c1")));
  EXPECT_TRUE(is_value(Numbers("pkt_hps", uneven)));
  EXPECT_FALSE(is_value(Numbers("ukuran", uneven)));
  EXPECT_FALSE(is_value(Numbers("c1", [](int n) { return 1'790'604'892'000 + n * 77'000; })));
  EXPECT_FALSE(is_value(Numbers("c1", [](int n) { return n * 3'600'000; })));
  EXPECT_FALSE(is_value(
      {"c1", ValueKind::kNumber, [](int n) { return Text(n == 1 ? 0 : 1'790'604'892 + n); }}));
}

TEST_F(ProposalTrial, RowsNameFoldersInEachLayout) {
  const auto day = [](int n) { return "2026/03/" + Text(10 + n / 9); };
  const auto token = [](int n) { return ToHex(Sha256({Text(n)})).substr(0, 12); };
  const std::vector<std::function<std::string(int)>> layouts = {
      Text,
      token,
      [&](int n) { return day(n) + "/" + Text(n); },
      [](int n) { return "pesan/" + Text(n); },
      [](int n) { return "x/" + Text((n + 2) / 3) + "/" + Text(n); },
      [](int n) { return "2026/m-" + Text(n); }};
  for (const auto& folder : layouts) {
    for (const bool all : {true, false}) {
      survey_ = {};
      AddTenders(30);
      survey_.Add("riwayat", 270, {Serial("id"), Parents("paket_id", 9)});
      survey_.Add("pesan", 90,
                  {Serial("id"), Parents("paket_id", 3), Texts("c1", day), Texts("c2", token)});
      for (int n = 1; n <= 90; ++n) {
        if (all) survey_.files[folder(n) + "/isi.txt"] = "x";
        if (n % 3 == 0) survey_.files[folder(n) + "/" + token(-n)] = "x";
      }
      const std::string text = Propose().text;
      const std::vector<std::string> files = FilesOf(Confirmed(text), "paket/20");
      EXPECT_THAT(files, testing::Contains(folder(60) + "/" + token(-60))) << text;
      EXPECT_EQ(files.size(), all ? 4U : 1U) << text;
      EXPECT_THAT(text, HasSubstr("folder = ")) << folder(60);
      EXPECT_THAT(*CheckMapping(&survey_, Confirmed(text), true), IsEmpty());
    }
  }
}

TEST_F(ProposalTrial, MonthsAndTheFoldersOfVendorsGoToNoPackage) {
  AddTenders(10);
  survey_.Add("pesan", 30, {Serial("id"), Parents("paket_id", 3)});
  survey_.Add("rekanan", 27, {Serial("id"), Titles("nama")});
  for (int n = 1; n <= 27; ++n) survey_.files["v/" + Text(n) + "/" + Text(n * 7919)] = "x";
  for (int n = 1; n <= 12; ++n) survey_.files["log/" + Text(n) + "/" + Text(n * 7919)] = "x";
  EXPECT_THAT(Propose().text, Not(HasSubstr("folder = ")));
}

}  // namespace
}  // namespace kembar::propose

// SPDX-License-Identifier: Apache-2.0
// propose_test.cc — which rules are proposed, and above all which are not.
#include "tools/office/propose/propose.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/assert_ok.h"
#include "tests/unit/office/propose/fake_survey.h"
#include "tools/office/propose/preview.h"

namespace kembar::propose {
namespace {

using testing::Contains, testing::ElementsAre, testing::HasSubstr, testing::IsEmpty,
    testing::UnorderedElementsAre;

// A number from 1 to `max` that has nothing to do with the age of the row.
int Scattered(int n, int max) {
  return static_cast<int>(Sha256({std::to_string(n)})[0] * 256 + n) % max + 1;
}

class ProposeTest : public testing::Test {
 protected:
  // Returns each rule on one line, without quotes and without the names of its keys.
  std::vector<std::string> Rules(const std::string& given = "") {
    const Result<Proposal> proposal =
        ProposeMapping(&survey_, *mapping::Mapping::Parse(given, "m"));
    EXPECT_OK(proposal);
    if (proposal.ok()) proposal_ = *proposal;
    std::vector<std::string> lines;
    for (const ProposedRule& rule : proposal_.rules) {
      std::string line = rule.kind + " " + rule.table;
      for (size_t at = rule.keys.find(" = "); at != std::string::npos;
           at = rule.keys.find(" = ", at + 1)) {
        line += " " + rule.keys.substr(at + 3, rule.keys.find('\n', at) - at - 3);
      }
      std::erase(line, '"');
      lines.push_back(line);
    }
    return lines;
  }
  std::string WhyUnassigned(const std::string& table) const {
    const auto found = std::ranges::find(proposal_.tables, table, &UnassignedTable::table);
    return found == proposal_.tables.end() ? "it is assigned" : found->why;
  }
  void AddPackages(int rows) {
    survey_.Add("paket", rows, {Serial("id"), Titles("c1"), Amounts("c2")});
  }
  // Row n of the table "berkas" has the file `path(n)`.
  void AddFiles(int rows, const std::function<std::string(int)>& path,
                std::vector<MadeColumn> columns) {
    for (int n = 1; n <= rows; ++n) survey_.files[path(n)] = Content(n);
    columns.insert(columns.begin(), Serial("id"));
    survey_.Add("berkas", rows, std::move(columns));
  }
  static std::string Content(int n) {
    return std::string(static_cast<size_t>(n % 50) + 100, 'x') + std::to_string(n);
  }
  static std::string PlainPath(int n) { return "a/f" + std::to_string(n * 7919) + ".pdf"; }

  FakeSurvey survey_;
  Proposal proposal_;
};

TEST_F(ProposeTest, WithoutAmountsTheOwnersOfTheFilesAreThePackages) {
  const MadeColumn author = Numbers("pegawai_id", [](int n) { return n % 6 + 1; });
  survey_.Add("pegawai", 6, {Serial("id"), Titles("nama")});
  for (const char* name : {"sesi", "surel", "jabatan"})
    survey_.Add(name, 9, {Serial("id"), author});
  survey_.Add("paket", 20, {Serial("id"), Titles("nama"), author});
  AddFiles(40, PlainPath,
           {Texts("letak", PlainPath), author, Texts("owner_type", [](int) { return "Paket"; }),
            Numbers("owner_id", [](int n) { return (n + 1) / 2; })});
  EXPECT_THAT(Rules(), Contains("package s.paket paket/ nama"));
  EXPECT_EQ(proposal_.files_assigned, 40U);
}

TEST_F(ProposeTest, AForeignKeyHoldsEvenIfItRepeatsTheKeyOfItsRow) {
  survey_.Add("paket", 20,
              {Serial("id"), Titles("c1"), Amounts("c2"), Serial("owner_id"),
               Texts("owner_type", [](int) { return "Kontrak"; })});
  survey_.Add("kontrak", 20, {Serial("id"), Serial("c3")})
      .references.push_back({{"c3"}, {"s", "paket"}, {"id"}});
  EXPECT_THAT(Rules("[[package]]\ntable = \"s.paket\"\nprefix = \"paket/\"\n"),
              Contains("member s.kontrak c3 s.paket"));
}

TEST_F(ProposeTest, SmallNumbersAloneAreNoLink) {
  AddPackages(40);
  survey_.Add("t1", 120, {Serial("id"), Numbers("c1", [](int n) { return (n + 2) / 3; })});
  survey_.Add("t2", 55,
              {Serial("id"), Titles("c1"), Numbers("c2", [](int n) { return n % 4 + 1; })});
  // It refers to t2, whose keys begin like those of the packages.
  survey_.Add("t3", 165, {Serial("id"), Numbers("c1", [](int n) { return (n + 2) / 3; })});
  survey_.Add("t4", 300, {Serial("id"), Numbers("c1", [](int n) { return Scattered(n, 40); })});
  survey_.Add("t5", 31,
              {Serial("id"), Serial("c1"), Numbers("c2", [](int n) { return 1 + n / 9; })});
  survey_.Add("t8", 8, {Serial("id"), Numbers("c1", [](int n) { return n * 5; })});
  survey_.Add("t9", 9, {Serial("id"), Numbers("c1", [](int n) { return n * 4 + n % 3; })});
  survey_.Add("t6", 40, {Serial("id")}).key.clear();
  survey_.Add("t7", 90, {Serial("id"), Numbers("jumlah_paket", [](int n) { return n % 5 + 1; })});
  EXPECT_THAT(Rules(), ElementsAre("package s.paket paket/ c1 c2"));
  EXPECT_THAT(proposal_.text, HasSubstr("#? [[member]]\n#? table = \"s.t1\"\n#? column = \"c1\""));
  EXPECT_FALSE(proposal_.doubts_about_files);
  for (const char* table : {"s.t2", "s.t3", "s.t4", "s.t5", "s.t7", "s.t8", "s.t9"}) {
    EXPECT_NE(WhyUnassigned(table), "it is assigned") << proposal_.text;
  }
  EXPECT_THAT(WhyUnassigned("s.t4"), HasSubstr("c1 may refer to s.paket"));
}

TEST_F(ProposeTest, TwoTablesThatFitEquallyAreADoubtUnlessTheNamesAgree) {
  AddPackages(40);
  survey_.Add("rekanan", 40, {Serial("id"), Titles("c1")});
  const auto thirds = [](int n) { return (n + 2) / 3; };
  survey_.Add("t1", 120, {Serial("id"), Numbers("c1", thirds)});
  survey_.Add("t2", 120, {Serial("id"), Numbers("pkt_id", thirds)});
  survey_.Add("t3", 120, {Serial("id"), Numbers("idRekanan", thirds)});
  survey_.Add("t4", 0, {Serial("id"), Numbers("paket_id", thirds)});
  EXPECT_THAT(Rules(), ElementsAre("package s.paket paket/ c1 c2", "member s.t2 pkt_id s.paket",
                                   "member s.t4 paket_id s.paket"));
  EXPECT_THAT(WhyUnassigned("s.t1"), HasSubstr("s.paket or s.rekanan"));
}

TEST_F(ProposeTest, GapsProveALinkDespiteOrphansAndAnyOrder) {
  const auto key = [](int n) { return int64_t{n} * 10 + Scattered(n, 9); };
  survey_.Add("t0", 2'000, {Numbers("id", key), Titles("c1"), Amounts("c2")});
  survey_.Add("t1", 30'000, {Serial("id")});
  survey_.Add("t2", 5'000,
              {Serial("id"), Numbers("c1", [key](int n) { return key(Scattered(n, 2'100)); })});
  EXPECT_THAT(Rules(), ElementsAre("package s.t0 t0/ c1 c2", "member s.t2 c1 s.t0"));
}

TEST_F(ProposeTest, UnitsAndVendorsAreNoPackages) {
  survey_.Add("satker", 6, {Serial("id"), Titles("c1")});
  survey_.Add("rekanan", 25,
              {Serial("id"), Titles("c1"), Amounts("modal"),
               Numbers("paket_id", [](int n) { return n % 2 * n; })});
  survey_.Add("paket", 40,
              {Serial("id"), Titles("c1"), Amounts("c2"),
               Numbers("satker_id", [](int n) { return Scattered(n, 6); })});
  survey_.Add("peserta", 120,
              {Serial("id"), Numbers("paket_id", [](int n) { return (n + 2) / 3; }),
               Numbers("rekanan_id", [](int n) { return Scattered(n, 25); })});
  survey_.Add("izin", 50,
              {Serial("id"), Numbers("rekanan_id", [](int n) { return Scattered(n, 25); })});
  EXPECT_THAT(Rules(),
              ElementsAre("package s.paket paket/ c1 c2", "member s.peserta paket_id s.paket"));
  EXPECT_THAT(proposal_.notes, ElementsAre(HasSubstr("s.paket.satker_id leads to s.satker.c1")));
}

TEST_F(ProposeTest, TheColumnsThatShareOutTheNumbersHoldThem) {
  AddPackages(40);
  AddFiles(200, PlainPath,
           {Texts("c1", [](int n) { return "/srv/old/" + PlainPath(n); }),
            Numbers("c2", [](int n) { return std::ssize(Content(n)); }),
            Texts("c3", [](int n) { return ToHex(Sha256({Content(n)})); })});
  survey_.files.erase(PlainPath(5));
  survey_.files["tmp/x"] = "";
  survey_.Add("t1", 120,
              {Serial("id"), Numbers("paket_id", [](int n) { return (n + 2) / 3; }),
               Numbers("score", [](int n) { return Scattered(n, 100); }),
               Numbers("status", [](int n) { return n % 3 + 1; }),
               Numbers("c1", [](int n) { return (n - 1) / 3 * 5 + (n - 1) % 3 + 1; })});
  survey_.Add("t2", 40, {Serial("id"), Serial("paket_id"), Serial("line"), Numbers("c1", [](int n) {
                           return n * 5 - 1;
                         })});
  survey_.Add("vendor", 40,
              {Serial("id"), Titles("c2"), Numbers("c1", [](int n) { return n * 5; })});
  EXPECT_THAT(Rules(),
              UnorderedElementsAre("package s.paket paket/ c1 c2", "member s.t1 paket_id s.paket",
                                   "member s.t2 paket_id s.paket",
                                   "files s.berkas id c1 /srv/old/ c2 c3 sha256",
                                   "attachment s.t1 c1 s.berkas", "attachment s.t2 c1 s.berkas"));
  EXPECT_THAT(proposal_.text, HasSubstr("# 199 of 200 paths exist."));
  EXPECT_EQ(WhyUnassigned("s.vendor"), "c1 holds numbers of files");
  EXPECT_EQ(proposal_.files_assigned, 160U);
  EXPECT_THAT(proposal_.text, HasSubstr("1 in tmp/: tmp/x"));
}

struct PathLayout {
  std::string rule;
  std::function<std::string(int)> path;
};

TEST_F(ProposeTest, PathsAreFoundInEachLayout) {
  const auto two = [](int n) { return (n < 10 ? "0" : "") + std::to_string(n); };
  const auto name = [](int n) { return "Surat " + std::to_string(n % 3) + ".pdf"; };
  const auto hash = [](int n) { return ToHex(Sha256({Content(n)})); };
  const auto text = [](int n) { return std::to_string(n); };
  const std::vector<PathLayout> layouts = {
      {"{c1:%Y}/{c1:%m}/{c1:%d}/{id}/{c2->file->name} +07:00",
       [&](int n) {
         return "2026/" + two(n % 9 + 1) + "/" + two(n % 20 + 2) + "/" + text(n) + "/" + name(n);
       }},
      {"{c3:0..2}/{c3:2..4}/{c3}",
       [&](int n) { return hash(n).substr(0, 2) + "/" + hash(n).substr(2, 2) + "/" + hash(n); }},
      {"{id:sha256:0..1}/{id:sha256:0..2}/{id}.bin",
       [&](int n) {
         const std::string own = ToHex(Sha256({text(n)}));
         return own.substr(0, 1) + "/" + own.substr(0, 2) + "/" + text(n) + ".bin";
       }},
      {"data/{id:/100}/f{id:06}.bin",
       [&](int n) {
         return "data/" + text(n / 100) + "/f" + text(1'000'000 + n).substr(1) + ".bin";
       }},
      {"{id}_{c2->file->name}", [&](int n) { return text(n) + "_" + name(n); }}};
  for (const PathLayout& layout : layouts) {
    survey_ = {};
    AddPackages(40);
    survey_.Add("other", 900, {Serial("id"), Serial("c1")});
    AddFiles(
        600, layout.path,
        {{"c1", ValueKind::kTime,
          [&](int n) { return "2026-" + two(n % 9 + 1) + "-" + two(n % 20 + 1) + " 19:00:00+00"; }},
         Texts("c2", [&](int n) { return R"({"file": {"name": ")" + name(n) + "\"}}"; }),
         Texts("c3", hash)});
    survey_.Add("t1", 600,
                {Serial("id"), Numbers("paket_id", [](int n) { return (n + 14) / 15; }),
                 Serial("berkas_id")});
    EXPECT_THAT(
        Rules(),
        UnorderedElementsAre(
            "package s.paket paket/ c1 c2", "member s.t1 paket_id s.paket",
            "files s.berkas id " + layout.rule +
                (layout.path(1).ends_with("/" + name(1)) ? "" : " c2->file->name") + " c3 sha256",
            "attachment s.t1 berkas_id s.berkas"));
    EXPECT_EQ(proposal_.files_assigned, 600U);
  }
}

TEST_F(ProposeTest, TheFolderZeroIsTheFirstOfSeveral) {
  for (const auto& [rows, size] : {std::pair(80, 1'000), {102, 100}, {1'200, 10'000}}) {
    survey_ = {};
    AddPackages(40);
    const auto path = [each = size](int n) {
      return "berkas/" + std::to_string(n / each) + "/f" + std::to_string(n);
    };
    AddFiles(rows, path, {Numbers("paket_id", [](int n) { return n % 40 + 1; })});
    EXPECT_THAT(ProposeMapping(&survey_, {})->text,
                testing::HasSubstr("\npath = \"berkas/{id:/" + std::to_string(size) + "}/f{id}"));
  }
}

TEST_F(ProposeTest, RulesAreFoundForTheFirstFileOfANewTable) {
  AddPackages(40);
  AddFiles(120, PlainPath,
           {Numbers("pkt_id", [](int n) { return (n + 2) / 3; }), Texts("c1", PlainPath)});
  const auto mapping = *mapping::Mapping::Parse(ProposeMapping(&survey_, {})->text, "m");
  survey_.files["sanggah/a.pdf"] = "x";
  survey_.Add("sanggah", 30, {Serial("id"), Serial("pkt_id"), Texts("c1", [](int n) {
                                return n == 7 ? "sanggah/a.pdf" : "tidak ada";
                              })});
  EXPECT_THAT(FindMappingGap(&survey_, mapping)->files, testing::Contains("sanggah/a.pdf"));
}

TEST_F(ProposeTest, ATableWithPathsMayBeAnOrdinaryMember) {
  AddPackages(40);
  AddFiles(120, PlainPath,
           {Numbers("paket_id", [](int n) { return (n + 2) / 3; }), Texts("c1", PlainPath)});
  survey_.Add("nilai", 240,
              {Serial("id"), Numbers("berkas_id", [](int n) { return (n + 1) / 2; })});
  EXPECT_THAT(Rules(),
              ElementsAre("package s.paket paket/ c1 c2", "member s.berkas paket_id s.paket",
                          "member s.nilai berkas_id s.berkas", "document_column s.berkas c1"));
}

TEST_F(ProposeTest, ThreePackagesWhoseNumbersAreAllAlike) {
  AddPackages(3);
  AddFiles(3, PlainPath, {Texts("c1", PlainPath), Texts("c2", [](int n) {
                            return "sha256:" + ToHex(Sha256({Content(n)}));
                          })});
  survey_.Add("dok", 3, {Serial("dok_id"), Serial("paket_id"), Serial("dok_id_attachment")});
  EXPECT_THAT(Rules(),
              ElementsAre("package s.paket paket/ c1 c2", "member s.dok paket_id s.paket"));
  EXPECT_EQ(proposal_.files_assigned, 0U);
  EXPECT_TRUE(proposal_.doubts_about_files);
  EXPECT_THAT(proposal_.text, HasSubstr("#? hash = \"{c2:7..99}\""));

  // A person sees the files of the doubtful rules, and confirms them.
  const auto trusting = mapping::Mapping::Parse(WithDoubtful(proposal_.text, nullptr), "m");
  const std::vector<PreviewPackage> shown =
      ChooseExamples(*PreviewPackages(&survey_, *trusting), 3);
  ASSERT_EQ(shown.size(), 3U);
  EXPECT_EQ(shown[0].title, "Jalan desa 3");
  EXPECT_THAT(shown[0].files, ElementsAre(testing::Pair(PlainPath(3), "f23757.pdf")));
  const std::set<RuleMark> none;
  EXPECT_EQ(WithDoubtful(proposal_.text, &none), proposal_.text);
  const auto confirmed =
      mapping::Mapping::Parse(WithDoubtful(proposal_.text, &shown[0].rules), "m");
  EXPECT_EQ(AssignmentOfMapping(confirmed->stored()), Assignment::kByRows);
  EXPECT_TRUE(confirmed->attachments().columns().at(0).confirmed);
  const auto withdrawn = mapping::Mapping::Parse(WithoutFileRules(confirmed->text()), "m");
  EXPECT_EQ(AssignmentOfMapping(withdrawn->stored()), Assignment::kNone);
  EXPECT_THAT(*PreviewPackages(&survey_, *withdrawn), IsEmpty());
}

TEST_F(ProposeTest, TheRowOfAFileNamesTheTableAndTheKeyOfItsOwner) {
  AddPackages(40);
  survey_.Add("rekanan", 30, {Serial("id"), Titles("c1")});
  survey_.Add("bid_letters", 90, {Serial("id"), Serial("root_id"), Numbers("paket_id", [](int n) {
                                    return Scattered(n, 40);
                                  })});
  const auto kind = [](int n) {
    return n % 3 == 0 ? "Paket" : n % 3 == 1 ? "BidLetter" : "Rekanan";
  };
  AddFiles(90, PlainPath,
           {Texts("c1", PlainPath), Texts("owner_type", kind),
            Numbers("owner_id", [](int n) { return Scattered(n, 30); }),
            Texts("c2", [](int n) { return "Surat " + std::to_string(n) + ".pdf"; })});
  EXPECT_THAT(Rules(),
              UnorderedElementsAre(
                  "package s.paket paket/ c1 c2", "member s.bid_letters paket_id s.paket",
                  "member s.berkas owner_id s.paket owner_type Paket",
                  "member s.berkas owner_id s.bid_letters owner_type BidLetter",
                  "files s.berkas n{id}/{c1} c1 c2", "attachment s.berkas n{id}/{c1} s.berkas"));
  EXPECT_EQ(proposal_.files_assigned, 60U);
  // A history repeats the names of files, and an empty table has a column of the same name.
  survey_.Add("riwayat", 20, {Serial("id"), Serial("paket_id"), Texts("c3", [](int n) {
                                return "Surat " + std::to_string(n) + ".pdf";
                              })});
  survey_.Add("kosong", 0, {Serial("id"), Serial("paket_id"), Texts("c2", PlainPath)});
  EXPECT_THAT(Rules(), Contains("files s.berkas n{id}/{c1} c1 c2"));
  EXPECT_THAT(proposal_.doubtful, IsEmpty());

  const auto doubts = [this](const std::string& rules) {
    const auto mapping =
        mapping::Mapping::Parse("package = [{table = 's.paket', prefix = 'p/'}]\n" + rules, "m");
    std::string all;
    const auto found = DoubtMapping(&survey_, *mapping);
    for (const Msg& doubt : *found) all += doubt.English();
    return all;
  };
  EXPECT_THAT(doubts("member = [{table = 's.berkas', column = 'owner_id', parent = 's.paket'}]"),
              HasSubstr("depending on owner_type"));
  const std::string by_chance =
      "member = [{table = 's.bid_letters', column = 'paket_id', parent = 's.paket'}]\n"
      "files = [{table = 's.berkas', number = 'id', path = 'c1'}]\nattachment = [{table = "
      "'s.bid_letters', column = 'root_id'";
  EXPECT_THAT(doubts(by_chance + "}]"),
              HasSubstr("nothing proves that s.bid_letters.root_id refers to s.berkas.id"));
  EXPECT_EQ(doubts(by_chance + ", confirmed = true}]"), "");
}

TEST_F(ProposeTest, OnlyOneKindOfRowHasAFileUnderItsHash) {
  AddPackages(40);
  const auto hash = [](int n) { return ToHex(Sha256({Content(n)})); };
  for (int n = 5; n <= 200; n += 5) {
    survey_.files[hash(n).substr(0, 3) + "/" + hash(n).substr(3, 3) + "/" + hash(n).substr(6)] =
        Content(n);
  }
  survey_.Add(
      "surat", 200,
      {Serial("id"), Numbers("paketid", [](int n) { return (n + 4) / 5; }),
       Texts("c1", [hash](int n) { return n % 5 == 0 ? hash(n) : "catatan" + std::to_string(n); }),
       Texts("c2", [](int n) { return n % 5 == 0 ? "luar" : "teks"; })});
  const std::string path = "{c1:0..3}/{c1:3..6}/{c1:6..99}";
  EXPECT_THAT(Rules(), Contains("attachment s.surat n{id}/" + path + " s.surat c2 luar"));
  EXPECT_EQ(proposal_.files_assigned, 40U);
  EXPECT_THAT(*CheckMapping(&survey_, *mapping::Mapping::Parse(proposal_.text, "m"), true),
              IsEmpty());
}

TEST_F(ProposeTest, TheTimesOfFilesProveNumbersThatCountOneTwoThree) {
  AddPackages(40);
  AddFiles(120, PlainPath, {Texts("c1", PlainPath)});
  const auto at = [](int n) {
    return "2026-01-01 " + std::to_string(10 + n / 4) + ":" + std::to_string(10 + n % 4 * 10) +
           ":00";
  };
  survey_.Add("t1", 40,
              {Serial("id"), Serial("paket_id"), Numbers("c1", [](int n) { return n * 3 - n % 2; }),
               Texts("c2", at)});
  EXPECT_THAT(Rules(), testing::Not(Contains("attachment s.t1 c1 s.berkas")));
  for (int n = 1; n <= 40; ++n) {
    survey_.seconds[PlainPath(n * 3 - n % 2)] =
        1'767'225'600 + (3 + n / 4) * 3'600 + (10 + n % 4 * 10) * 60 - 20;
  }
  EXPECT_THAT(Rules(), Contains("attachment s.t1 c1 s.berkas"));
}

TEST_F(ProposeTest, ThePhotoOfAnOfficialIsNoFileOfHisPackages) {
  const auto photo = [](int n) { return "foto/" + std::to_string(n) + ".png"; };
  AddFiles(6, photo, {Titles("c1"), Texts("c2", photo)});
  survey_.Add("paket", 40,
              {Serial("id"), Titles("c1"), Amounts("c2"),
               Numbers("berkas_id", [](int n) { return Scattered(n, 6); })});
  EXPECT_THAT(Rules(), ElementsAre("package s.paket paket/ c1 c2"));
}

TEST_F(ProposeTest, FoldersThatAreNamedAfterPackages) {
  AddPackages(40);
  survey_.Add("rekanan", 30, {Serial("id"), Titles("c1")});
  for (int n = 1; n <= 40; ++n) {
    survey_.files["x/" + std::to_string(2020 + n / 20) + "/" + std::to_string(n) + "/a.pdf"] = "";
    survey_.files["paket/" + std::to_string(n) + "/" + static_cast<char>('a' + n % 26)] = "";
    survey_.files["y/" + std::to_string(n % 30 + 1) + "/a.pdf"] = "";
  }
  EXPECT_THAT(Rules(),
              ElementsAre("package s.paket paket/ c1 c2", "document  paket/{key}/** paket/{key}"));
  EXPECT_THAT(proposal_.text, HasSubstr("#? path = \"x/*/{key}/**\""));
}

TEST_F(ProposeTest, GivenRulesStayAndNothingIsProposedTwice) {
  AddPackages(40);
  AddFiles(120, PlainPath, {Texts("c1", PlainPath)});
  survey_.Add(
      "t1", 120,
      {Serial("id"), Numbers("paket_id", [](int n) { return (n + 2) / 3; }), Serial("berkas_id")});
  const std::string given = "# Ours.\n[[package]]\ntable = \"s.paket\"\nprefix = \"p/\"";
  EXPECT_THAT(Rules(given), ElementsAre("member s.t1 paket_id s.paket", "files s.berkas id c1",
                                        "attachment s.t1 berkas_id s.berkas"));
  const std::string first = proposal_.text;
  EXPECT_TRUE(first.starts_with(given));
  EXPECT_THAT(Rules(first), IsEmpty());
  EXPECT_EQ(proposal_.text, first);
}

TEST_F(ProposeTest, NamesCannotLeaveTheirPlaceInTheText) {
  AddPackages(40);
  survey_.Add("x\n[[unit]]", 1, {Serial("id")});
  survey_.files["a\n[[unit]]/b"] = "";
  EXPECT_THAT(Rules(), Contains("package s.paket paket/ c1 c2"));
  EXPECT_EQ(proposal_.text.find("\n[[unit]]"), std::string::npos);
}

TEST_F(ProposeTest, ACheckNamesRulesThatFailForMostRows) {
  AddPackages(40);
  AddFiles(120, PlainPath,
           {Texts("c1", PlainPath), Numbers("c2", [](int n) { return n + 5'000; })});
  survey_.files.erase(PlainPath(1));
  survey_.Add(
      "t1", 120,
      {Serial("id"), Numbers("paket_id", [](int n) { return (n + 2) / 3; }), Serial("berkas_id")});
  Rules();
  const auto faults = [this](const std::string& from, const std::string& to) {
    std::string text = proposal_.text;
    text.replace(text.find(from), from.size(), to);
    std::vector<std::string> found;
    const auto findings = CheckMapping(&survey_, *mapping::Mapping::Parse(text, "m"), true);
    for (const CheckResult& finding : *findings)
      found.push_back((finding.result.ok() ? finding.warning : finding.result).message());
    return found;
  };
  EXPECT_THAT(faults("#", "#"), IsEmpty());
  EXPECT_THAT(faults("\"paket_id\"", "\"id\""),
              ElementsAre("only 40 of 120 values of s.t1.id are in s.paket.id"));
  EXPECT_THAT(faults("path = \"c1\"", "path = \"c2\""),
              ElementsAre("only 0 of 120 paths in s.berkas lead to a file"));
  EXPECT_THAT(faults("path = \"c1\"", "path = \"c1->x\""),
              ElementsAre("only 0 of 120 rows of s.berkas have a path"));
  EXPECT_THAT(faults("path = ", "size = \"c2\"\npath = "),
              ElementsAre(HasSubstr("0 of 119 sizes")));
  EXPECT_THAT(faults("number = \"id\"", "number = \"c2\""),
              ElementsAre(HasSubstr("0 of 120 values")));
}

}  // namespace
}  // namespace kembar::propose

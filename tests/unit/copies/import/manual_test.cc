// SPDX-License-Identifier: Apache-2.0
// manual_test.cc — procurement by hand: an ordinary table gives the same contracts as a clean one,
// a broken row costs one row, and nothing is guessed in silence.
#include "tools/copies/import/manual.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "replicator/schema/items.h"
#include "replicator/schema/limits.h"
#include "tests/unit/assert_ok.h"
#include "tests/unit/copies/import/parsed.h"

namespace kembar::import {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

constexpr char kHeader[] =
    "package,title,unit,value,method,vendor,contract_number,contract_date,recommendation_letter,"
    "attachments\n";
constexpr char kRow[] =
    "tender/1,Jalan,Dinas PUPR,150000000,Pengadaan Langsung,CV Maju,027/SPK/2019,2019-08-05,,\n";

ImportFile Contracts(const std::string& bytes, const std::set<std::string>& packages = {},
                     const TenderCodes& codes = {}) {
  ImportFile file = Parsed(ImportFormat::kManual, bytes, "m.csv");
  ChoosePackages(packages, {&file, 1}, codes);
  ExpectTranslated(file);
  return file;
}

TEST(ManualImport, TakesATenderCodeUnlessItIsAKeyOrFitsTwo) {
  const auto rows = [](const std::string& cell) {
    return Contracts(kHeader + cell + std::string(kRow).substr(sizeof "tender/1" - 1),
                     {"paket/7", "paket/8"},
                     {{"70", {"paket/7"}}, {"8", {"paket/7"}}, {"9", {"paket/7", "paket/8"}}});
  };
  EXPECT_EQ(rows("70").drafts.at(0).package, "paket/7");
  EXPECT_EQ(rows("8").drafts.at(0).package, "paket/8");
  EXPECT_EQ(rows("9").rejected.size(), 1U);
}

std::string ReasonOf(const std::string& row) {
  const ImportFile file = Contracts(kHeader + row + kRow);
  EXPECT_EQ(file.drafts.size(), 1U) << row;
  EXPECT_EQ(file.rejected.size(), 1U) << row;
  if (file.rejected.empty()) return "";
  EXPECT_EQ(file.rejected[0].row, 2U);
  return file.rejected[0].reason.English();
}

std::string RefusalOf(const std::string& bytes) {
  const Result<ImportFile> file = ParseImport(ImportFormat::kManual, "m.csv", bytes);
  EXPECT_FALSE(file.ok()) << bytes;
  ExpectTranslated(file.status());
  return file.status().ToString();
}

// Each row as "NUMBER:COLUMN=TEXT …", or "NUMBER:!" if it is broken.
std::vector<std::string> RowsOf(const std::string& text, char separator = ',') {
  std::vector<std::string> rows;
  const Sheet sheet = *ReadCsv(text, separator);
  for (const SheetRow& row : sheet.rows) {
    std::string cells;
    for (const Cell& cell : row.cells) cells += std::to_string(cell.column) + "=" + cell.text + " ";
    rows.push_back(std::to_string(row.number) + ":" + (row.broken.empty() ? cells : "!"));
  }
  return rows;
}

TEST(Csv, Fields) {
  EXPECT_THAT(RowsOf("a,\"b \"\"c\"\"\",\r\n , \n\"x\ny\",,z"),
              ElementsAre("1:0=a 1=b \"c\" ", "3:0=x\ny 2=z "));
  EXPECT_THAT(RowsOf("pipa 3\"; \"b;c\" ;=\"007\"\rd\r", ';'),
              ElementsAre("1:0=pipa 3\" 1=b;c 2=007 ", "2:0=d "));
  EXPECT_TRUE(RowsOf("").empty());
}

TEST(Csv, ABrokenRowCostsItself) {
  EXPECT_THAT(RowsOf("1\n\"a\"b,c\n3\n\"never closed\n5\n"),
              ElementsAre("1:0=1 ", "2:!", "3:0=3 ", "4:!", "5:0=5 "));
}

TEST(Csv, IsLinear) {
  std::string bytes;
  for (int i = 0; i < 200'000; ++i) bytes += "\"\"\"x\n";
  EXPECT_FALSE(ReadCsv(bytes, ',')->rows.empty());
}

TEST(Manual, ABackslashQuotesOnlyIfThatReadsMoreRows) {
  const auto titles = [](const std::vector<std::string>& cells, size_t notes) {
    std::string bytes = kHeader;
    for (const std::string& cell : cells)
      bytes += "paket/7,\"" + cell + "\",Dinas,1,PL,CV A," + std::to_string(bytes.size()) +
               ",2019-08-05,,\n";
    const ImportFile file = Contracts(bytes);
    const auto is_reported = [](const auto& note) {
      return note.reason.English().starts_with("has a backslash");
    };
    EXPECT_EQ(static_cast<size_t>(std::ranges::count_if(file.notes, is_reported)), notes);
    std::string all;
    for (const RowDraft& row : file.drafts) all += row.title + "|";
    return all;
  };
  EXPECT_EQ(titles({R"(4\" a)", R"(\"b\", c)", R"(24\")", R"(D:\\)", R"(a\b)"}, 1),
            R"(4" a|"b", c|24"|D:\|a\b|)");
  EXPECT_EQ(titles({R"(D:\)", R"(6"" \\)"}, 0), R"(D:\|6" \\|)");
  EXPECT_EQ(titles({R"(D:\)", R"(a"b)", "c"}, 0), R"(D:\|c|)");
}

TEST(Manual, ReadsARow) {
  const ImportFile file = Contracts(
      std::string(kHeader) +
      "paket/7,\"Rehab \"\"SDN 1\"\", tahap 2\",Dinas Pendidikan,\"Rp 199.999.999,50\",PL,"
      "CV A,027/SPK,05-08-2019,123/LKPP,\"ba.pdf; spk.pdf\"\n");
  ASSERT_EQ(file.drafts.size(), 1U);
  const RowDraft& row = file.drafts[0];
  EXPECT_EQ(row.row, 2U);
  EXPECT_EQ(row.package, "paket/7");
  EXPECT_EQ(row.item, "manual/027%2FSPK");
  EXPECT_EQ(row.title, "Rehab \"SDN 1\", tahap 2");
  EXPECT_EQ(row.value, "199999999.50");
  EXPECT_EQ(row.unit, "Dinas Pendidikan");
  EXPECT_THAT(row.attachments, ElementsAre("ba.pdf", "spk.pdf"));
  const auto payload = nlohmann::json::parse(row.payload);
  EXPECT_EQ(payload["contract_number"], "027/SPK");
  EXPECT_EQ(payload["contract_date"], "2019-08-05");
  EXPECT_EQ(payload["recommendation_letter"], "123/LKPP");
}

TEST(Manual, ColumnsInAnyOrderWithoutTheOptionalOnes) {
  const ImportFile file = Contracts(
      "contract_date,contract_number,vendor,method,value,unit,title,package\n"
      "2019-08-05,1,v,m,5,u,t,p\n\n");
  ASSERT_EQ(file.drafts.size(), 1U);
  EXPECT_EQ(file.drafts[0].package, "p");
  EXPECT_EQ(file.rows, 1U) << "a blank row is none";
}

TEST(Manual, RejectsNameTheColumn) {
  EXPECT_THAT(ReasonOf("t/1,J,U,150.000,PL,CV,1,2019-08-05,,\n"), HasSubstr("\"value\""));
  EXPECT_THAT(ReasonOf("t/1,J,U,0,PL,CV,1,2019-08-05,,\n"), HasSubstr("\"value\""));
  EXPECT_THAT(ReasonOf("t/1,J,U,5,PL,CV,1,2019-02-30,,\n"), HasSubstr("\"contract_date\""));
  EXPECT_THAT(ReasonOf(",J,U,5,PL,CV,1,2019-08-05,,\n"), HasSubstr("\"package\": is empty"));
  EXPECT_THAT(ReasonOf("t/1,J,U,5,PL,CV,,2019-08-05,,\n"), HasSubstr("\"contract_number\""));
  EXPECT_THAT(ReasonOf("t/1,J,U,5,PL,\"a\x01\",1,2019-08-05,,\n"), HasSubstr("\"vendor\""));
  EXPECT_THAT(ReasonOf("t/1,J\n"), HasSubstr("has 2 fields"));
  EXPECT_THAT(ReasonOf("t/1,\"J\"x,U,5,PL,CV,1,2019-08-05,,\n"), HasSubstr("\"title\": has text"));
  EXPECT_THAT(RefusalOf(kHeader + std::string("t/1,J\x96,é,5,PL,CV,1,2019-08-05,,\n")),
              HasSubstr("line 2 is not UTF-8"));
  EXPECT_THAT(ReasonOf("t/1,J,U,5,PL,#REF!,1,2019-08-05,,\n"),
              HasSubstr("\"vendor\": \"#REF!\" is an error"));
  EXPECT_THAT(ReasonOf("t/1,J,U,5,PL,CV,\"2,02608E+15\",2019-08-05,,\n"),
              HasSubstr("has lost digits"));
  EXPECT_THAT(ReasonOf("t/1,J,U,1500.123,PL,CV,1,2019-08-05,,\n"), HasSubstr("digits of sen"));
  EXPECT_THAT(ReasonOf("t/1,J,U,5,PL,CV,1,46239,,\n"), HasSubstr("format the cell as a date"));
}

TEST(Manual, RejectsWhatANodeWouldNotTake) {
  const std::string limit(kNameBytesMax, 'x');
  EXPECT_THAT(ReasonOf("t/1,J," + limit + "x,5,PL,CV,1,2019-08-05,,\n"),
              HasSubstr("\"unit\": is longer than 1024"));
  EXPECT_THAT(ReasonOf(limit + "x,J,U,5,PL,CV,1,2019-08-05,,\n"), HasSubstr("\"package\""));
  EXPECT_THAT(ReasonOf("t/1,\"\u0085\",U,5,PL,CV,1,2019-08-05,,\n"),
              HasSubstr("\"title\": is empty"));
  const ImportFile file =
      Contracts(kHeader + limit + "," + limit + "x," + limit + ",5,PL,CV,1,2019-08-05,,\n");
  ASSERT_EQ(file.drafts.size(), 1U);
  EXPECT_LE(file.drafts[0].title.size(), kNameBytesMax);
}

// As a spreadsheet with Indonesian settings saves it.
TEST(Manual, Semicolons) {
  const ImportFile file = Contracts(
      "\xef\xbb\xbf\"package\";title;unit;value;method;vendor;contract_number;contract_date;"
      "attachments\r\n"
      "paket/7;Rehab, tahap 2;Dinas PUPR;Rp 150.000.000,-;PL;CV "
      "A;1;24/11/2026;\"ba.pdf;spk.pdf\"\r\n"
      "paket/8;J;U;1500,5;PL;CV A;1;24/11/2026;\r\n"
      "paket/9;J;U;5;PL;CV A;1;24/11/2026;ba.pdf;spk.pdf\r\n"
      "paket/9,J,U,5,PL,CV A,1,2026-11-24,\r\n");
  ASSERT_EQ(file.drafts.size(), 2U);
  EXPECT_EQ(file.drafts[0].title, "Rehab, tahap 2");
  EXPECT_EQ(file.drafts[0].value, "150000000");
  EXPECT_THAT(file.drafts[0].attachments, ElementsAre("ba.pdf", "spk.pdf"));
  EXPECT_EQ(file.drafts[1].value, "1500.5");
  ASSERT_EQ(file.rejected.size(), 2U) << "decided once, by the header";
  EXPECT_THAT(file.rejected[0].reason.English(), HasSubstr("must stand in quotes"));
  EXPECT_THAT(file.rejected[1].reason.English(), HasSubstr("has 1 field,"));
}

TEST(Manual, TheSampleIsRead) {
  const Result<ImportFile> file =
      ReadImportFile(ImportFormat::kManual,
                     std::string(KEMBAR_SOURCE_DIR) + "/deploy/sample/manual-procurement.csv");
  ASSERT_OK(file);
  EXPECT_EQ(file->drafts.size(), 3U);
  EXPECT_TRUE(file->rejected.empty());
}

TEST(Manual, WhatCannotBeReadIsOneError) {
  const Result<ImportFile> folder = ReadImportFile(ImportFormat::kManual, "/");
  ASSERT_FALSE(folder.ok());
  EXPECT_EQ(folder.status().ToString(), "cannot read /: Is a directory");
  EXPECT_EQ(ReadImportFile(ImportFormat::kManual, "/nowhere/m.csv").status().code(),
            Code::kNotFound);
  EXPECT_EQ(*ReadInput("/dev/null", 1 << 20), "");
}

TEST(Manual, AContractStandsOnce) {
  const std::string row(kRow);
  std::string other = row;
  other.replace(other.find("150000000"), 9, "160000000");
  const ImportFile file = Contracts(kHeader + row + row + other);
  EXPECT_EQ(file.drafts.size(), 2U) << "a row that says the same changes nothing";
  ASSERT_EQ(file.rejected.size(), 1U);
  EXPECT_THAT(file.rejected[0].reason.English(), HasSubstr("row 2 has this"));
}

TEST(Manual, RefusesWhatIsNoSuchFile) {
  EXPECT_THAT(RefusalOf(""), HasSubstr("is empty"));
  EXPECT_THAT(RefusalOf("\xff\xfe"
                        "a"),
              HasSubstr("not UTF-8"));
  EXPECT_THAT(RefusalOf("package;title\n"), HasSubstr("\"unit\" is missing"));
  EXPECT_THAT(RefusalOf("Daftar\n\npackage;titel\n"),
              HasSubstr("row 3: column \"title\" is missing"));
  EXPECT_THAT(RefusalOf("package,package\n"), HasSubstr("twice"));
  EXPECT_THAT(RefusalOf("package,title\n"), HasSubstr("is missing"));
}

TEST(Manual, ItemsAreNamesOfALog) {
  EXPECT_EQ(ManualItem("027/SPK/2019"), "manual/027%2FSPK%2F2019");
  EXPECT_EQ(ManualItem("a.b-c_d"), "manual/a.b-c_d");
  EXPECT_EQ(ManualItem(std::string(2'000, 'x')).size(), 7 + 1 + 64U);
}

std::string Replaced(std::string text, const std::string& from, const std::string& to) {
  for (size_t at = text.find(from); at != text.npos; at = text.find(from, at + to.size())) {
    text.replace(at, from.size(), to);
  }
  return text;
}

TEST(Manual, AnOrdinaryFileGivesTheSameContractsAsACleanOne) {
  const std::string header =
      "package;title;unit;value;method;vendor;contract_number;contract_date;attachments\n";
  const std::string first = "m/1;Meja – jati;Dinas A;750000;PL;CV Satu;001;2026-08-05;\n";
  const std::string rows = first + "m/2;Atap;Dinas A;98500000;PL;CV Dua;002;2026-12-31;\n";
  const std::string clean = header + rows;
  const auto with = [&clean](const char* a, const char* b, const char* c, const char* d) {
    return Replaced(Replaced(clean, a, b), c, d);
  };
  const std::vector<std::string> ordinary = {
      "DAFTAR, 2026;;\nDinas A\n;;;\n" + clean,
      "sep=|\r\n" + Replaced(clean, ";", "|"),
      Replaced(clean, ";", "\t"),
      Replaced(clean, "\n", "\r"),
      Replaced(clean, "\n", ";;\r\n"),
      Replaced(clean, ";\n", "\n"),
      header + Replaced(rows, "\n", ";\n"),
      "No;" + Replaced(header, "\n", ";Keterangan\n") +
          Replaced(Replaced(rows, "m/", "1;m/"), "\n", ";lunas\n"),
      "KODE PAKET;Nama Paket;OPD;Nilai Kontrak (Rp);Metode;Penyedia;No. Kontrak;Tgl. "
      "Kontrak;Lampiran\n" +
          rows,
      header + "(1);(2);(3);(4);(5);(6);(7);(8);(9)\n" + Replaced(rows, first, first + header),
      clean +
          ";JUMLAH;;99.250.000;;;;;\n\n;;;;;Muara Tebo, 5 Agustus 2026;;;\n;;;;;NIP. "
          "1970;;;\nSumber: PPK\n",
      with("750000", "750.000", "98500000", "98.500.000"),
      with("750000", "750,000", "98500000", "IDR 98,500,000"),
      with("750000", "Rp\u00a0750.000,-", "98500000", "98,5 juta"),
      with("2026-08-05", "8/5/2026", "2026-12-31", "12/31/2026"),
      with("2026-08-05", "Rabu, 5 Agustus 2026", "2026-12-31", "31-Des-26"),
      with("CV Satu", "\"CV \r\nSatu\"", "001", "001\u00a0"),
      Replaced(clean, ";\n", ";-\n"),
      Replaced(clean, " ", "\u00a0"),
  };
  const ImportFile wanted = Contracts(clean);
  for (const std::string& bytes : ordinary) {
    const ImportFile file = Contracts(bytes);
    EXPECT_TRUE(file.rejected.empty()) << bytes << file.rejected[0].reason.English();
    ASSERT_EQ(file.drafts.size(), 2U) << bytes;
    for (size_t i = 0; i < 2; ++i) {
      EXPECT_EQ(file.drafts[i].package, wanted.drafts[i].package) << bytes;
      EXPECT_EQ(file.drafts[i].item, wanted.drafts[i].item) << bytes;
      EXPECT_EQ(file.drafts[i].payload, wanted.drafts[i].payload) << bytes;
    }
  }
  EXPECT_EQ(Contracts(ordinary[0]).drafts[0].row, 5U) << "as the spreadsheet shows it";
  EXPECT_EQ(Contracts(ordinary[7]).notes.at(0).reason.English(),
            "these columns are not recorded: \"No\", \"Keterangan\"");
  EXPECT_EQ(Contracts(ordinary[10]).notes.size(), 4U);
  EXPECT_TRUE(wanted.notes.empty());
}

TEST(Manual, ARowThatIsCutOrUnfinishedIsNoRemark) {
  for (const char* last :
       {"t/2,J,U,5,PL,CV,1,5/8/20", "t/2,Jalan,,,,,,,,\n", ",Jalan,,5,,,,,,\n"}) {
    EXPECT_EQ(Contracts(std::string(kHeader) + kRow + last).rejected.size(), 1U) << last;
  }
}

TEST(Manual, ACodeMeansItsPackage) {
  const std::set<std::string> log = {"tender/10000001000", "rup/7", "tender/7", "Paket/X",
                                     "paket/x"};
  const auto package = [&log](const std::string& typed) {
    const ImportFile file = Contracts(kHeader + Replaced(kRow, "tender/1", typed), log);
    return file.drafts.empty() ? file.rejected.at(0).reason.English() : file.drafts[0].package;
  };
  for (const char* typed : {"10000001000", "Tender/10000001000", "tender/10000001000\u00a0",
                            "10.000.001.000", "10000001000.0"}) {
    EXPECT_EQ(package(typed), "tender/10000001000");
  }
  EXPECT_EQ(package("paket/x"), "paket/x");
  EXPECT_EQ(package("Baru"), "Baru");
  EXPECT_THAT(package("7"), HasSubstr("may mean rup/7 or tender/7"));
  const ImportFile file =
      Contracts(kHeader + Replaced(kRow, "tender/1", "1") + Replaced(kRow, "Jalan", "Lain"));
  EXPECT_EQ(file.drafts.at(0).package, "tender/1");
  EXPECT_THAT(file.rejected.at(0).reason.English(),
              HasSubstr("row 2 has this package and contract"));
}

TEST(Manual, SpellingIsNoNewVersion) {
  EXPECT_EQ(ContractEssence(R"({"value":"5.50","vendor":"CV\u00a0","recorded_by":"siti"})"),
            ContractEssence(R"({"value":"5.5","vendor":"CV"})"));
  EXPECT_NE(ContractEssence(R"({"value":"50"})"), ContractEssence(R"({"value":"5"})"));
}

TEST(Manual, ManyRowsWithOneFaultAreSummedUp) {
  std::string bytes = kHeader;
  for (int i = 0; i < 2'000; ++i)
    bytes += i == 500 ? "t/1,,U,5,PL,CV,1,2019-08-05,,\n"
                      : "t/1,J,U,5,PL,CV,1,x" + std::to_string(i) + ",,\n";
  const std::vector<ReasonLine> lines = SummarizeReasons(Contracts(bytes).rejected, 2);
  const auto text = [&lines](size_t at) {
    return TextIn(Language::kIndonesian, lines.at(at).text);
  };
  ASSERT_EQ(lines.size(), 4U);
  EXPECT_THAT(text(1), HasSubstr("kolom \"contract_date\": \"x1\" bukan tanggal"));
  EXPECT_EQ(lines[2].rows, "4-501, 503-2001");
  EXPECT_THAT(text(2), HasSubstr("1.997 lagi"));
  EXPECT_EQ(lines[3].rows + " " + text(3), "502 kolom \"title\": kosong");
}

}  // namespace
}  // namespace kembar::import

// SPDX-License-Identifier: Apache-2.0
// manual_test.cc — procurement by hand, from CSV: a broken row costs one row, amounts and dates are
// never guessed, and attachments stand beside the file.
#include "tools/import/manual.h"
#include "replicator/schema/items.h"
#include "replicator/schema/limits.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "proto/wire/connection.h"
#include "tools/kembarctl/commands.h"

namespace kembar::import {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

constexpr char kHeader[] =
    "package,title,unit,value,method,vendor,contract_number,contract_date,recommendation_letter,"
    "attachments\n";
constexpr char kRow[] =
    "tender/1,Jalan,Dinas PUPR,150000000,Pengadaan Langsung,CV Maju,027/SPK/2019,2019-08-05,,\n";

ImportFile Parse(const std::string& bytes) {
  Result<ImportFile> file = ParseImport(Format::kManual, "m.csv", bytes);
  EXPECT_TRUE(file.ok()) << file.status().ToString();
  if (!file.ok()) return {};
  EXPECT_EQ(file->rows, file->drafts.size() + file->rejected.size());
  return *std::move(file);
}

std::string ReasonOf(const std::string& row) {
  const ImportFile file = Parse(kHeader + row + kRow);
  EXPECT_EQ(file.drafts.size(), 1U) << row;
  EXPECT_EQ(file.rejected.size(), 1U) << row;
  if (file.rejected.empty()) return "";
  EXPECT_EQ(file.rejected[0].row, 2U);
  return file.rejected[0].reason;
}

std::string ErrorOf(const std::string& bytes) {
  const Result<ImportFile> file = ParseImport(Format::kManual, "m.csv", bytes);
  EXPECT_FALSE(file.ok()) << bytes;
  return file.status().ToString();
}

TEST(Csv, Fields) {
  const auto rows = ReadCsv("a,\"b \"\"c\"\"\",\r\n\"x\ny\",,z");
  ASSERT_EQ(rows.size(), 2U);
  EXPECT_THAT(rows[0].fields, ElementsAre("a", "b \"c\"", ""));
  EXPECT_THAT(rows[1].fields, ElementsAre("x\ny", "", "z"));
  EXPECT_EQ(rows[1].number, 2U);
  EXPECT_TRUE(ReadCsv("").empty());
  EXPECT_TRUE(ReadCsv(" , \n")[0].blank());
}

TEST(Csv, AnotherSeparator) {
  const auto rows = ReadCsv("a,1;\"b;c\";\n\"d\",e;f\n", ';');
  ASSERT_EQ(rows.size(), 2U);
  EXPECT_THAT(rows[0].fields, ElementsAre("a,1", "b;c", ""));
  EXPECT_THAT(rows[1].broken, HasSubstr("the next separator"));
}

TEST(Csv, ABrokenRowCostsItself) {
  for (const char* broken : {"a\"b,c", "\"a\"b,c", "a\rb,c", "\xff,c", "\"\xc0\x80\",c"}) {
    const auto rows = ReadCsv("1,2\n" + std::string(broken) + "\n3,4\n");
    ASSERT_EQ(rows.size(), 3U) << broken;
    EXPECT_FALSE(rows[1].broken.empty()) << broken;
    EXPECT_THAT(rows[2].fields, ElementsAre("3", "4"));
  }
  const auto open = ReadCsv("1,2\n\"never closed,2\n3,4\n5,6\n");
  ASSERT_EQ(open.size(), 4U);
  EXPECT_THAT(open[1].broken, HasSubstr("never closed"));
  EXPECT_THAT(open[3].fields, ElementsAre("5", "6"));
}

TEST(Csv, IsLinear) {
  std::string bytes;
  for (int i = 0; i < 200'000; ++i) bytes += "\"\"\"x\n";
  EXPECT_FALSE(ReadCsv(bytes).empty());
}

TEST(Manual, ReadsARow) {
  const ImportFile file =
      Parse(std::string(kHeader) +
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
  const ctl::Json payload = ctl::Json::parse(row.payload);
  EXPECT_EQ(payload["contract_number"], "027/SPK");
  EXPECT_EQ(payload["contract_date"], "2019-08-05");
  EXPECT_EQ(payload["recommendation_letter"], "123/LKPP");
}

TEST(Manual, ColumnsInAnyOrderWithoutTheOptionalOnes) {
  const ImportFile file = Parse(
      "contract_date,contract_number,vendor,method,value,unit,title,package\n"
      "2019-08-05,1,v,m,5,u,t,p\n\n");
  ASSERT_EQ(file.drafts.size(), 1U);
  EXPECT_EQ(file.drafts[0].package, "p");
  EXPECT_EQ(file.rows, 1U) << "a blank row is none";
}

TEST(Manual, AmountsAreExactOrRefused) {
  EXPECT_EQ(ReadAmount("150000000"), "150000000");
  EXPECT_EQ(ReadAmount("150000000.5"), "150000000.5");
  EXPECT_EQ(ReadAmount("150.000.000"), "150000000");
  EXPECT_EQ(ReadAmount("150.000.000,25"), "150000000.25");
  EXPECT_EQ(ReadAmount("1.500,5"), "1500.5");
  EXPECT_EQ(ReadAmount("Rp 1.500,00"), "1500.00");
  EXPECT_EQ(ReadAmount("Rp1500"), "1500");
  EXPECT_EQ(ReadAmount("Rp. 1500"), "1500");
  EXPECT_EQ(ReadAmount("RP 1500"), "1500");
  EXPECT_EQ(ReadAmount("rp.1.500,00"), "1500.00");
  EXPECT_EQ(ReadAmount("Rp 150.000.000,-"), "150000000");
  EXPECT_EQ(ReadAmount("150000000,-"), "150000000");
  EXPECT_EQ(ReadAmount("150.000,-"), "150000") << "the comma says what the dot is";
  for (const char* bad :
       {"",         "150.000",  "1,500",  "1,500,000", "1.5.0",      "1500.", "1500,",
        ".5",       "-5",       "1e9",    "1.50.000",  "1500.123",   "1 500", "lima",
        "Rp",       "1.500.",   ",-",     "12.3456,1", "Rp 150.000", "1500-", "1,500,-",
        "1500.5,-", "1.500,--", "1500.-", "Rp ,-",     "R 1500",     "IDR 5"}) {
    EXPECT_EQ(ReadAmount(bad), "") << bad;
  }
}

TEST(Manual, DatesOfTheCalendar) {
  EXPECT_EQ(ReadDate("2019-08-05"), "2019-08-05");
  EXPECT_EQ(ReadDate("29-02-2020"), "2020-02-29");
  EXPECT_EQ(ReadDate("05/08/2019"), "2019-08-05") << "the day first, as in Indonesia";
  EXPECT_EQ(ReadDate("24/11/2026"), "2026-11-24");
  for (const char* bad :
       {"", "29-02-2019", "2019-13-01", "2019-8-5", "0019-08-05", "2019-08-05 ", "20-19-08-0",
        "aaaa-bb-cc", "11/24/2026", "05/08-2019", "05-08/2019", "2019/08/05", "5/8/2019"}) {
    EXPECT_EQ(ReadDate(bad), "") << bad;
  }
}

TEST(Manual, RejectsNameTheColumn) {
  EXPECT_THAT(ReasonOf("t/1,J,U,150.000,PL,CV,1,2019-08-05,,\n"), HasSubstr("\"value\""));
  EXPECT_THAT(ReasonOf("t/1,J,U,0,PL,CV,1,2019-08-05,,\n"), HasSubstr("\"value\""));
  EXPECT_THAT(ReasonOf("t/1,J,U,5,PL,CV,1,2019-02-30,,\n"), HasSubstr("\"contract_date\""));
  EXPECT_THAT(ReasonOf(",J,U,5,PL,CV,1,2019-08-05,,\n"), HasSubstr("\"package\": is empty"));
  EXPECT_THAT(ReasonOf("t/1,J,U,5,PL,CV,,2019-08-05,,\n"), HasSubstr("\"contract_number\""));
  EXPECT_THAT(ReasonOf("t/1,J,U,5,PL,\"a\x01\",1,2019-08-05,,\n"), HasSubstr("\"vendor\""));
  EXPECT_THAT(ReasonOf("t/1,J\n"), HasSubstr("has 2 fields"));
  EXPECT_THAT(ReasonOf("t/1,J\"x,U,5,PL,CV,1,2019-08-05,,\n"), HasSubstr("field 2"));
}

TEST(Manual, RejectsWhatANodeWouldNotTake) {
  const std::string limit(kNameBytesMax, 'x');
  EXPECT_THAT(ReasonOf("t/1,J," + limit + "x,5,PL,CV,1,2019-08-05,,\n"),
              HasSubstr("\"unit\": is longer than 1024"));
  EXPECT_THAT(ReasonOf(limit + "x,J,U,5,PL,CV,1,2019-08-05,,\n"), HasSubstr("\"package\""));
  EXPECT_THAT(ReasonOf("t/1,\"\u0085\",U,5,PL,CV,1,2019-08-05,,\n"),
              HasSubstr("\"title\": is empty"));
  const ImportFile file =
      Parse(kHeader + limit + "," + limit + "x," + limit + ",5,PL,CV,1,2019-08-05,,\n");
  ASSERT_EQ(file.drafts.size(), 1U);
  EXPECT_LE(file.drafts[0].title.size(), kNameBytesMax);
}

// As a spreadsheet with Indonesian settings saves it.
TEST(Manual, Semicolons) {
  const ImportFile file = Parse(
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
  EXPECT_THAT(file.rejected[0].reason, HasSubstr("write several attachments in quotes"));
  EXPECT_THAT(file.rejected[1].reason, HasSubstr("has 1 fields"));
}

TEST(Manual, TheSampleIsRead) {
  const Result<ImportFile> file = ReadImportFile(
      Format::kManual, std::string(KEMBAR_SOURCE_DIR) + "/deploy/sample/manual-procurement.csv");
  ASSERT_TRUE(file.ok()) << file.status().ToString();
  EXPECT_EQ(file->drafts.size(), 3U);
  EXPECT_TRUE(file->rejected.empty());
}

TEST(Manual, WhatCannotBeReadIsOneError) {
  const Result<ImportFile> folder = ReadImportFile(Format::kManual, "/");
  ASSERT_FALSE(folder.ok());
  EXPECT_EQ(folder.status().ToString(), "/: Is a directory");
  EXPECT_EQ(ReadImportFile(Format::kManual, "/nowhere/m.csv").status().code(), Code::kNotFound);
  EXPECT_EQ(*ReadWholeFile("/dev/null"), "");
}

TEST(Manual, AContractStandsOnce) {
  const std::string row(kRow);
  std::string other = row;
  other.replace(other.find("150000000"), 9, "160000000");
  const ImportFile file = Parse(kHeader + row + row + other);
  EXPECT_EQ(file.drafts.size(), 2U) << "a row that says the same changes nothing";
  ASSERT_EQ(file.rejected.size(), 1U);
  EXPECT_THAT(file.rejected[0].reason, HasSubstr("row 2 has this"));
}

TEST(Manual, RefusesWhatIsNoSuchFile) {
  EXPECT_THAT(ErrorOf(""), HasSubstr("is empty"));
  EXPECT_THAT(ErrorOf("\xff\xfe"
                      "a"),
              HasSubstr("UTF-16"));
  EXPECT_THAT(ErrorOf("package;title\n"), HasSubstr("\"unit\" is missing"));
  EXPECT_THAT(ErrorOf("package;titel\n"), HasSubstr("unknown column \"titel\""));
  EXPECT_THAT(ErrorOf("package,titel\n"), HasSubstr("unknown column \"titel\""));
  EXPECT_THAT(ErrorOf("package,package\n"), HasSubstr("twice"));
  EXPECT_THAT(ErrorOf("package,title\n"), HasSubstr("is missing"));
}

TEST(Manual, ItemsAreNamesOfALog) {
  EXPECT_EQ(ManualItem("027/SPK/2019"), "manual/027%2FSPK%2F2019");
  EXPECT_EQ(ManualItem("a.b-c_d"), "manual/a.b-c_d");
  EXPECT_EQ(ManualItem(std::string(2'000, 'x')).size(), 7 + 1 + 64U);
}

class Attachments : public ::testing::Test {
 protected:
  Attachments() {
    if (::mkdtemp(folder_.data()) == nullptr) std::abort();
    std::filesystem::create_directories(folder_ + "/csv/scan");
    for (const char* file : {"/secret", "/csv/ba.pdf", "/csv/scan/spk.pdf"}) {
      std::ofstream(folder_ + file) << file;
    }
    std::filesystem::create_symlink(folder_ + "/secret", folder_ + "/csv/link.pdf");
    std::filesystem::create_directory_symlink(folder_, folder_ + "/csv/up");
  }
  ~Attachments() override {
    std::error_code ignored;
    std::filesystem::remove_all(folder_, ignored);
  }

  ImportFile Described(const std::string& attachments) const {
    ImportFile file = Parse(std::string(kHeader) + "paket/1,J,U,5,PL,CV,027/SPK,2019-08-05,,\"" +
                            attachments + "\"\n");
    file.path = folder_ + "/csv/m.csv";
    ctl::DescribeAttachments(&file);
    return file;
  }

  std::string folder_ = ::testing::TempDir() + "kembar_manual_XXXXXX";
};

TEST_F(Attachments, StandBesideTheFileOrBelow) {
  for (const char* name : {"ba.pdf", "./ba.pdf", "scan/spk.pdf", "scan//spk.pdf"}) {
    const ImportFile file = Described(name);
    ASSERT_EQ(file.drafts.size(), 1U) << name;
    const ctl::Json attachment = ctl::Json::parse(file.drafts[0].payload)["attachments"][0];
    EXPECT_EQ(attachment["name"], name);
    EXPECT_THAT(attachment["path"].get<std::string>(),
                ::testing::StartsWith("manual/paket/1/027%252FSPK/"));
    EXPECT_GT(attachment["size"], 0);
  }
}

TEST_F(Attachments, AreNothingElseOfTheMachine) {
  for (const std::string& name :
       {std::string("link.pdf"), std::string("up/secret"), std::string("../secret"),
        folder_ + "/csv/ba.pdf", std::string("scan"), std::string("nowhere.pdf"), std::string("."),
        std::string("ba.pdf;./ba.pdf")}) {
    const ImportFile file = Described(name);
    EXPECT_TRUE(file.drafts.empty()) << name;
    ASSERT_EQ(file.rejected.size(), 1U) << name;
    EXPECT_THAT(file.rejected[0].reason, HasSubstr("\"attachments\": "));
  }
  EXPECT_THAT(Described("link.pdf").rejected[0].reason, HasSubstr("symbolic links"));
}

// Otherwise a row that was rejected for want of its attachment would never be taken.
TEST_F(Attachments, AreContentsOfTheFile) {
  const std::string before = Described("ba.pdf").sha256_hex;
  EXPECT_EQ(Described("ba.pdf").sha256_hex, before);
  std::ofstream(folder_ + "/csv/ba.pdf") << "another";
  EXPECT_NE(Described("ba.pdf").sha256_hex, before);
}

}  // namespace
}  // namespace kembar::import

// SPDX-License-Identifier: Apache-2.0
// import_test.cc — files become drafts: exact bytes, a wrong row costs one row, and of a truncated
// file nothing is taken.
#include "tools/copies/import/import.h"
#include "replicator/schema/limits.h"

#include <gtest/gtest.h>

#include <string>

#include "replicator/log/record.h"
#include "tests/unit/assert_ok.h"
#include "tests/unit/copies/import/parsed.h"
#include "tools/copies/import/plan.h"

namespace kembar::import {
namespace {

ImportFile Parse(ImportFormat format, const std::string& bytes) {
  return Parsed(format, bytes, "file.json");
}

std::string ErrorOf(ImportFormat format, const std::string& bytes) {
  Result<ImportFile> file = ParseImport(format, "file.json", bytes);
  EXPECT_FALSE(file.ok()) << "should be refused: " << bytes;
  EXPECT_EQ(file.status().code(), Code::kInvalid);
  ExpectTranslated(file.status());
  return file.status().message();
}

std::string RupRow(const std::string& id, const std::string& nama = "Pengadaan AC") {
  return R"({"id_satker":58001,"id":)" + id + R"(,"nama":")" + nama +
         R"(","total_pagu":4500000,"kode_kegiatan":null})";
}

// Rows 1, 3 and 4 are whole and the second is `broken`: it alone may be lost.
void ExpectCostsOneRow(const std::string& broken) {
  SCOPED_TRACE(broken);
  ImportFile file = Parse(ImportFormat::kRup, "[" + RupRow("1") + "," + broken + "," + RupRow("3") +
                                                  "," + RupRow("4") + "]");
  ASSERT_EQ(file.rejected.size(), 1U);
  EXPECT_EQ(file.path, "file.json");
  EXPECT_EQ(file.rejected[0].row, 2U);
  EXPECT_FALSE(file.rejected[0].reason.English().empty());
  ASSERT_EQ(file.drafts.size(), 3U);
  EXPECT_EQ(file.drafts[0].payload, RupRow("1"));
  EXPECT_EQ(file.drafts[1].payload, RupRow("3"));
  EXPECT_EQ(file.drafts[2].payload, RupRow("4"));
  EXPECT_EQ(file.drafts[1].row, 3U);
  EXPECT_EQ(file.drafts[2].row, 4U);

  // The same as the first row, and as the last.
  ImportFile first = Parse(ImportFormat::kRup, "[" + broken + "," + RupRow("3") + "]");
  EXPECT_EQ(first.rejected.size(), 1U);
  ASSERT_EQ(first.drafts.size(), 1U);
  EXPECT_EQ(first.drafts[0].payload, RupRow("3"));
  ImportFile last = Parse(ImportFormat::kRup, "[" + RupRow("1") + "," + broken + "]\n");
  EXPECT_EQ(last.rejected.size(), 1U);
  EXPECT_EQ(last.drafts.size(), 1U);
}

std::string RejectReason(ImportFormat format, const std::string& row) {
  ImportFile file = Parse(
      format, format == ImportFormat::kOcds ? "{\"releases\":[" + row + "]}" : "[" + row + "]");
  EXPECT_EQ(file.drafts.size(), 0U) << row;
  EXPECT_EQ(file.rejected.size(), 1U) << row;
  return file.rejected.empty() ? "" : file.rejected[0].reason.English();
}

// --- RUP ---

TEST(ImportRup, MapsARow) {
  ImportFile file = Parse(ImportFormat::kRup, "[" + RupRow("352749") + "]");
  ASSERT_EQ(file.drafts.size(), 1U);
  const RowDraft& draft = file.drafts[0];
  EXPECT_EQ(draft.package, "rup/352749");
  EXPECT_EQ(draft.item, "rup");
  EXPECT_EQ(draft.payload, RupRow("352749"));
  EXPECT_EQ(draft.title, "Pengadaan AC");
  EXPECT_EQ(draft.value, "4500000");
  EXPECT_EQ(draft.row, 1U);
  EXPECT_EQ(file.path, "file.json");
  EXPECT_EQ(file.sha256_hex.size(), 64U);
}

TEST(ImportRup, KeepsEveryByteBetweenTheBracesAndNothingElse) {
  std::string row =
      "{ \"nama\" : \"a \\\"},{\\\" \\\\ b\\r\\n\\u0042 é ]\" ,\r\n\t\"id\":7 , \"x\":[ {} , [1] ] "
      "}";
  ImportFile file =
      Parse(ImportFormat::kRup, "\xef\xbb\xbf\r\n [ " + row + "\r\n ,\n" + row + " ] \n");
  ASSERT_EQ(file.drafts.size(), 2U);
  EXPECT_EQ(file.drafts[0].payload, row);
  EXPECT_EQ(file.drafts[1].payload, row);
  EXPECT_EQ(file.drafts[0].title, "a \"},{\" \\ b B é ]");
}

TEST(ImportRup, EmptyArrayIsFine) {
  EXPECT_EQ(Parse(ImportFormat::kRup, "[]").rows, 0U);
  EXPECT_EQ(Parse(ImportFormat::kRup, " [ \n ] ").rows, 0U);
}

TEST(ImportRup, RepeatedIdsAreVersionsOfOneItem) {
  ImportFile file = Parse(ImportFormat::kRup,
                          "[" + RupRow("5", "APBD;DAK") + "," + RupRow("5", "DAK;APBD") + "]");
  ASSERT_EQ(file.drafts.size(), 2U);
  EXPECT_EQ(file.drafts[0].package, file.drafts[1].package);
  EXPECT_EQ(file.drafts[0].item, file.drafts[1].item);
  EXPECT_NE(file.drafts[0].payload, file.drafts[1].payload);
}

TEST(ImportRup, IdsAreSixtyFourBitCodesAndMayBeText) {
  EXPECT_EQ(
      Parse(ImportFormat::kRup, "[" + RupRow("9223372036854775807") + "]").drafts.at(0).package,
      "rup/9223372036854775807");
  EXPECT_EQ(Parse(ImportFormat::kRup, "[" + RupRow("\"10002510000\"") + "]").drafts.at(0).package,
            "rup/10002510000");
  for (const char* odd : {"null", "0", "-5", "1.5", "1e3", "true", "\"\"", "\"007\"", "\"12a\"",
                          "[1]", "{\"a\":1}", "9223372036854775808", "99999999999999999999999"}) {
    std::string reason = RejectReason(ImportFormat::kRup, RupRow(odd));
    EXPECT_NE(reason.find("id "), std::string::npos) << odd << ": " << reason;
  }
  EXPECT_EQ(RejectReason(ImportFormat::kRup, R"({"nama":"x"})"), "id is missing");
  EXPECT_EQ(RejectReason(ImportFormat::kRup, RupRow("9223372036854775808")),
            "id 9223372036854775808 does not fit in 64 bits");
}

TEST(ImportRup, AmountsAreExactText) {
  auto value = [](const std::string& pagu) {
    ImportFile file = Parse(ImportFormat::kRup, R"([{"id":1,"total_pagu":)" + pagu + "}]");
    return file.drafts.empty() ? "rejected" : file.drafts[0].value;
  };
  EXPECT_EQ(value("999995334.78"), "999995334.78");
  EXPECT_EQ(value("123456789012345678901234.05"), "123456789012345678901234.05");
  EXPECT_EQ(value("18446744073709551617"), "18446744073709551617");
  EXPECT_EQ(value("0.10"), "0.10");
  EXPECT_EQ(value("-1.5"), "-1.5");
  EXPECT_EQ(value("1.5e9"), "1500000000");
  EXPECT_EQ(value("1.25E+1"), "12.5");
  EXPECT_EQ(value("125e-2"), "1.25");
  EXPECT_EQ(value("5e-3"), "0.005");
  EXPECT_EQ(value("\"4500000\""), "4500000");
  EXPECT_EQ(value("\"Rp 4.500.000\""), "4500000");
  EXPECT_EQ(value("\"1.5e9\""), "1500000000");
  EXPECT_EQ(value("750.125"), "750.125") << "a JSON number has no groups";
  for (const char* bad : {"\"750.000\"", "\"n/a\"", "true", "[5]"})
    EXPECT_EQ(value(bad), "rejected") << bad;
  EXPECT_EQ(value("null"), "");
  EXPECT_EQ(value("1e200"), "rejected");
  EXPECT_EQ(value("1e-2147483648"), "rejected") << "the smallest int has no absolute value";
}

TEST(ImportRup, TitlesAreTidiedAndPayloadsAreNot) {
  ImportFile file =
      Parse(ImportFormat::kRup, "[" + RupRow("1", "  Rehab\\r\\n gedung \\t A\\u001b[31m ") + "]");
  EXPECT_EQ(file.drafts.at(0).title, "Rehab gedung A [31m");
  EXPECT_NE(file.drafts.at(0).payload.find("\\r\\n"), std::string::npos);

  std::string long_name;
  for (int i = 0; i < 1000; ++i) long_name += "é";
  std::string title =
      Parse(ImportFormat::kRup, "[" + RupRow("1", long_name) + "]").drafts.at(0).title;
  EXPECT_LE(title.size(), 1000U);
  EXPECT_TRUE(title.ends_with("é…"));
}

// --- One broken row ---

TEST(ImportBroken, WhatTheParserRefusesCostsOneRow) {
  for (const char* broken : {
           R"({"id_satker":2,"id":2,"x":01})",
           R"({"id_satker":2,"id":2,"x":tru})",
           R"({"id_satker":2,"id":2,"x":NaN})",
           R"({"id_satker":2,"id":2,"x":1e999})",
           R"({"id_satker":2,"id":2,"x":"\q"})",
           R"({"id_satker":2,"id":2,"x":"\ud800"})",
           "{\"id_satker\":2,\"id\":2,\"x\":\"raw\nline break\"}",
           R"({"id_satker":2,"id":2,"id":3})",
           R"({"id_satker":2,"id":2,"nama":"one "quoted" word","x":1})",
           R"({"id_satker":2,"id":2,,"x":1})",
           R"({"id_satker":2,"id":2,"x":1,})",
           R"({"id_satker":2,"id":2,"x":})",
           R"({"id_satker":2,"id":2,"x" 5})",
           R"({id_satker:2,id:2})",
           "null",
           "5",
           "\"text\"",
           "[1,2]",
           "[]",
           "",
       }) {
    ExpectCostsOneRow(broken);
  }
}

TEST(ImportBroken, AMissingQuoteOrBracketCostsTheFile) {
  for (const char* broken : {R"({"id":2,"nama":"no closing quote,"x":1})", R"({"id":2,"x":[1,2})",
                             R"({"id":2,"nama":"escaped end\"})"}) {
    const std::string rows = "[" + RupRow("1") + "," + broken + "," + RupRow("3") + "]";
    EXPECT_NE(ErrorOf(ImportFormat::kRup, rows).find("never closed"), std::string::npos) << broken;
  }
}

TEST(ImportBroken, ReasonsNameThePlace) {
  const std::string head = "[" + RupRow("1") + ",";
  ImportFile file = Parse(ImportFormat::kRup, head + "{\"id\":2,\"x\":\"a\x01\"}]");
  ASSERT_EQ(file.rejected.size(), 1U);
  const std::string place = " at byte " + std::to_string(head.size() + 14) + ", near ";
  EXPECT_NE(file.rejected[0].reason.English().find(place), std::string::npos)
      << file.rejected[0].reason.English();
  EXPECT_EQ(RejectReason(ImportFormat::kRup, R"({"id":2,"id":3})"), "key \"/id\" appears twice");
}

TEST(ImportBroken, DepthIsBounded) {
  auto nested = [](size_t depth) {
    return R"({"id":1,"nama":"a","x":)" + std::string(depth, '[') + std::string(depth, ']') + "}";
  };
  EXPECT_EQ(Parse(ImportFormat::kRup, "[" + nested(100) + "]").drafts.size(), 1U);
  EXPECT_EQ(RejectReason(ImportFormat::kRup, nested(1'000'000)), "nested deeper than 128");
}

TEST(ImportBroken, TooLargeRowIsRejected) {
  std::string reason =
      RejectReason(ImportFormat::kRup, RupRow("1", std::string(kPayloadBytesMax, 'x')));
  EXPECT_EQ(reason, "the row is longer than 16777216 bytes");
}

// --- Whole files ---

TEST(ImportFileForm, TruncatedAnywhereIsAnErrorAndNothingElse) {
  std::string whole = "[" + RupRow("1") + ",\n" + RupRow("2", "a \\\" b") + "," + RupRow("3") + "]";
  for (size_t size = 1; size < whole.size(); ++size) {
    EXPECT_EQ(ErrorOf(ImportFormat::kRup, whole.substr(0, size)),
              "file.json: truncated at byte " + std::to_string(size) +
                  ": the array that opens at byte 0 is never closed");
  }
  std::string release = R"({"ocid":"ocds-a-1","id":"1","tender":{"items":[{"id":1},{"id":2}]}})";
  whole = R"({"version":"1.1","releases":[)" + release + "," + release + R"(],"x":[1]})";
  for (size_t size = 1; size < whole.size(); ++size) {
    std::string error = ErrorOf(ImportFormat::kOcds, whole.substr(0, size));
    EXPECT_NE(error.find("truncated at byte " + std::to_string(size)), std::string::npos) << error;
  }
}

TEST(ImportFileForm, OtherFormsAreErrors) {
  EXPECT_EQ(ErrorOf(ImportFormat::kRup, ""), "file.json: is empty");
  EXPECT_EQ(ErrorOf(ImportFormat::kRup, "\xef\xbb\xbf \n"), "file.json: is empty");
  EXPECT_EQ(ErrorOf(ImportFormat::kRup, "<html>"),
            "file.json: is a web page or XML; it begins with \"<html>\"");
  EXPECT_EQ(ErrorOf(ImportFormat::kIsb, "{\"a\":1}"),
            "file.json: is a JSON object without rows; it begins with \"{\"a\":1}\"");
  EXPECT_EQ(ErrorOf(ImportFormat::kRup, "[]]"),
            "file.json: expected the end of the file at byte 2, found \"]\"");
  EXPECT_NE(ErrorOf(ImportFormat::kOcds, "7").find("no header"), std::string::npos);
  EXPECT_EQ(RejectReason(ImportFormat::kOcds, "{\"a\":[1]}"), "ocid is missing");
}

TEST(ImportFileForm, FilesThatCannotBeReadAreNamed) {
  Result<ImportFile> none = ReadImportFile(ImportFormat::kRup, "/nonexistent/rup.json");
  ASSERT_FALSE(none.ok());
  EXPECT_EQ(none.status().code(), Code::kNotFound);
  EXPECT_EQ(none.status().message(),
            "cannot read /nonexistent/rup.json: No such file or directory");
  Result<ImportFile> folder = ReadImportFile(ImportFormat::kRup, "/tmp");
  ASSERT_FALSE(folder.ok());
  EXPECT_EQ(folder.status().code(), Code::kIo);
}

// --- OCDS ---

const char kRelease[] =
    R"({"ocid":"ocds-a-1","id":"r1","planning":{"budget":{"amount":{"amount":20,)"
    R"("currency":"IDR"},)"
    R"("project":"Bus"}},"tender":{"title":"Bus  sekolah","value":{"amount":1999.50},)"
    R"("items":[{"ocid":"not-a-row","id":1},{"id":2}]}})";

std::string Release(int n, const std::string& amount = "5") {
  const std::string id = std::to_string(n);
  return R"({"ocid":"ocds-a-)" + id + R"(","id":"r)" + id + R"(","tender":{"value":{"amount":)" +
         amount + "}}}";
}

TEST(ImportOcds, TakesArraysAndJsonLines) {
  const std::string package = "{\"releases\":[" + Release(1) + "," + Release(2) + "]}";
  for (const std::string& bytes : {"[" + Release(1) + "," + Release(2) + "]", "[" + package + "]",
                                   Release(1) + "\n" + Release(2) + "\n", package + "\r\n"}) {
    const ImportFile file = Parse(ImportFormat::kOcds, bytes);
    ASSERT_EQ(file.drafts.size(), 2U) << bytes;
    EXPECT_EQ(file.drafts[1].payload, Release(2));
    EXPECT_TRUE(file.rejected.empty());
  }
}

TEST(ImportOcds, NamesAnAmountWithCommas) {
  for (const std::string amount : {"221,000,000.00", "\"221,000,00.00\""}) {
    const ImportFile file = Parse(ImportFormat::kOcds,
                                  "{\"releases\":[" + Release(1, amount) + "," + Release(2) + "]}");
    EXPECT_EQ(file.drafts.size(), 1U);
    ASSERT_EQ(file.rejected.size(), 1U);
    EXPECT_NE(file.rejected[0].reason.English().find("221,000,"), std::string::npos)
        << file.rejected[0].reason.English();
  }
}

TEST(ImportFileForm, NamesWhatUnpacks) {
  const auto hint = [](const std::string& bytes) {
    return ParseImport(ImportFormat::kOcds, "f", bytes).status().hint();
  };
  EXPECT_NE(hint("\x1f\x8b\x08").find("gunzip"), std::string::npos);
  EXPECT_NE(hint("\xd0\xcf\x11\xe0").find(".xlsx"), std::string::npos);
}

TEST(ImportOcds, MapsAPackageARecordPackageAndALoneRelease) {
  std::string release = kRelease;
  for (const std::string& bytes :
       {"{\"uri\":\"u\",\"releases\" : [ " + release + " ],\"version\":\"1.1\"}", release,
        "{\"records\":[{\"ocid\":\"ocds-a-1\",\"releases\":[" + release +
            "],\"compiledRelease\":{\"ocid\":\"ocds-a-1\",\"id\":\"c\"}}]}"}) {
    ImportFile file = Parse(ImportFormat::kOcds, bytes);
    ASSERT_EQ(file.drafts.size(), 1U) << bytes;
    EXPECT_EQ(file.drafts[0].package, "ocds-a-1");
    EXPECT_EQ(file.drafts[0].item, "release/r1");
    EXPECT_EQ(file.drafts[0].payload, release);
    EXPECT_EQ(file.drafts[0].title, "Bus sekolah");
    EXPECT_EQ(file.drafts[0].value, "1999.50");
  }
}

TEST(ImportOcds, TakesThePlansTitleAndValueWhenTheTenderHasNone) {
  auto draft = [](const std::string& more) {
    return Parse(ImportFormat::kOcds, R"({"ocid":"ocds-a-1","id":5)" + more + "}").drafts.at(0);
  };
  std::string plan =
      R"(,"planning":{"budget":{"amount":{"amount":20.00,"currency":"IDR"},"project":"P"}})";
  EXPECT_EQ(draft(plan + R"(,"tender":{"value":{"amount":0}})").value, "20.00");
  EXPECT_EQ(draft(plan + R"(,"tender":{"value":{"amount":0}})").title, "P");
  EXPECT_EQ(draft(plan).item, "release/5");
  EXPECT_EQ(draft("").value, "");
  EXPECT_EQ(draft("").title, "");
  EXPECT_EQ(draft(R"(,"tender":{"value":{"amount":7,"currency":"USD"}})").value, "");
}

TEST(ImportOcds, OddReleasesAreRejected) {
  EXPECT_EQ(RejectReason(ImportFormat::kOcds, R"({"id":"1"})"), "ocid is missing");
  EXPECT_EQ(RejectReason(ImportFormat::kOcds, R"({"ocid":"ocds-a-1"})"), "id is missing");
  EXPECT_EQ(RejectReason(ImportFormat::kOcds, R"({"ocid":5,"id":"1"})"), "ocid is not a string");
  EXPECT_EQ(RejectReason(ImportFormat::kOcds, R"({"ocid":"","id":"1"})"), "ocid is empty");
  EXPECT_EQ(RejectReason(ImportFormat::kOcds, R"({"ocid":"a\u0000b","id":"1"})"),
            "ocid contains a control character");
  EXPECT_EQ(RejectReason(ImportFormat::kOcds, R"({"ocid":"rup/5","id":"1"})"),
            "ocid \"rup/5\" is not an OCDS identifier");
  EXPECT_EQ(
      RejectReason(ImportFormat::kOcds, R"({"ocid":")" + std::string(2000, 'x') + R"(","id":"1"})"),
      "the package's name is longer than 1024 bytes");
}

// --- ISB ---

RowDraft Isb(const std::string& fields) {
  ImportFile file = Parse(ImportFormat::kIsb, "[{\"tahun_anggaran\":2025," + fields + "}]");
  EXPECT_EQ(file.rejected.size(), 0U) << fields << ": " << file.rejected.at(0).reason.English();
  return file.drafts.empty() ? RowDraft{} : file.drafts[0];
}

TEST(ImportIsb, MapsStagesWithNullNames) {
  RowDraft draft = Isb(R"("kd_tender":10011868000,"kd_tahapan":18843,"nama_tahapan":null)");
  EXPECT_EQ(draft.package, "tender/10011868000");
  EXPECT_EQ(draft.item, "jadwal/18843");
  EXPECT_EQ(draft.title, "");
  EXPECT_EQ(draft.value, "");
}

TEST(ImportIsb, AnnouncementsStateTitleAndValue) {
  RowDraft draft = Isb(
      R"("kd_tender":1,"nama_paket":"Belanja  <b>X</b>\r\n","pagu":1000000000,"hps":999995334.78,)"
      R"("tgl_pengumuman_tender":"2025-02-11 10:00:00")");
  EXPECT_EQ(draft.item, "pengumuman");
  EXPECT_EQ(draft.title, "Belanja <b>X</b>");
  EXPECT_EQ(draft.value, "999995334.78");
  draft = Isb(
      R"("kd_nontender":2,"nama_paket":"Y","pagu":5.50,"hps":null,"tgl_selesai_nontender":null)");
  EXPECT_EQ(draft.package, "nontender/2");
  EXPECT_EQ(draft.item, "selesai");
  EXPECT_EQ(draft.value, "5.50");
}

TEST(ImportIsb, AddendaAndPaymentsAreItemsOfTheirOwn) {
  EXPECT_EQ(
      Isb(R"("kd_nontender":2,"no_sppbj":"1","no_kontrak":" 000.4/405 ","versi_addendum":0)").item,
      "kontrak/000.4/405");
  EXPECT_EQ(
      Isb(R"("kd_nontender":2,"no_sppbj":"1","no_kontrak":"000.4/405","versi_addendum":1)").item,
      "kontrak/000.4/405|addendum 1");
  RowDraft draft = Isb(R"("kd_nontender":2,"no_kontrak":"k","no_bast":"a|b","no_bap":null,)"
                       R"("tgl_bap":"2025-03-17T00:00:00.000000Z")");
  EXPECT_EQ(draft.item, "bapbast/a%7cb|?|2025-03-17");
  EXPECT_EQ(draft.title, "");
  std::string number(900, 'n');
  std::string a = Isb(R"("kd_nontender":2,"no_sppbj":")" + number + "a\"").item;
  std::string b = Isb(R"("kd_nontender":2,"no_sppbj":")" + number + "b\"").item;
  EXPECT_NE(a, b);
  EXPECT_LE(a.size(), 250U);
}

TEST(ImportIsb, UnknownRowsKeepAKeyByContentOrAreRejected) {
  RowDraft draft = Isb(R"("kd_tender":7,"baru":1)");
  EXPECT_EQ(draft.package, "tender/7");
  EXPECT_EQ(draft.item.size(), std::string("lain/").size() + 16);
  EXPECT_EQ(draft.item, Isb(R"("kd_tender":7,"baru":1)").item);
  EXPECT_NE(draft.item, Isb(R"("kd_tender":7,"baru":2)").item);
  EXPECT_EQ(RejectReason(ImportFormat::kIsb, R"({"kd_lpse":5})"),
            "has neither kd_tender nor kd_nontender");
  EXPECT_EQ(RejectReason(ImportFormat::kIsb, R"({"kd_tender":5,"kd_nontender":6})"),
            "has both kd_tender and kd_nontender");
  EXPECT_EQ(Isb(R"("kd_satker":60412,"status_satker":"Aktif")").package, "-");
  EXPECT_EQ(Isb(R"("kd_satker":60412,"status_satker":"Aktif")").item, "satker/60412");
}

TEST(ImportIsb, AnUnreadableHpsIsNotReplacedByThePagu) {
  const std::string row =
      R"("kd_tender":1,"nama_paket":"X","tgl_pengumuman_tender":null,"pagu":9,"hps":)";
  EXPECT_EQ(Isb(row + R"("999.995.334,78")").value, "999995334.78");
  EXPECT_TRUE(RejectReason(ImportFormat::kIsb, "{" + row + R"("n/a"})")
                  .starts_with("hps \"n/a\" is not an amount"));
  EXPECT_EQ(Parse(ImportFormat::kIsb, "[{" + row + "0}]").notes.size(), 1U);
}

TEST(ImportIsb, CodesOfPandasNameTheSameItems) {
  const RowDraft draft = Isb(R"("kd_tender":10011868000.0,"kd_peserta":77.0)");
  EXPECT_EQ(draft.package, "tender/10011868000");
  EXPECT_EQ(draft.item, "peserta/77");
}

TEST(ImportIsb, ATableNamesTheSameItemsAsJson) {
  const ImportFile file = Parse(
      ImportFormat::kIsb, "KD_NONTENDER;No BAST;no_bap;tgl_bap\r\n2;a|b;;17/03/2025 00:00\r\n");
  ASSERT_EQ(file.drafts.size(), 1U);
  EXPECT_EQ(file.drafts[0].item, "bapbast/a%7cb|?|2025-03-17");
  EXPECT_EQ(file.drafts[0].payload,
            R"({"kd_nontender":"2","no_bast":"a|b","no_bap":null,"tgl_bap":"17/03/2025 00:00"})");
}

TEST(ImportRup, TwoColumnsForOneFieldAreNotGuessed) {
  const ImportFile defined =
      Parse(ImportFormat::kRup, "kd_rup,nama,nama_paket,pagu\n7,Pejabat A,Meja,5\n");
  EXPECT_EQ(defined.drafts.at(0).title, "Meja");
  const std::pair<const char*, const char*> cases[] = {
      {"Kode RUP,Nama Paket,Pagu,Nama\n7,Meja,5,Pejabat A\n", "nama and nama_paket"},
      {"Kode RUP,Paket,Pagu,Jumlah Pagu\n7,Meja,5,6\n", "pagu and jumlah_pagu"},
      {"Kode RUP,ID RUP,Paket,Pagu\n7,8,Meja,5\n", "kode_rup and id_rup"}};
  for (const auto& [table, both] : cases) {
    const Result<ImportFile> file = ParseImport(ImportFormat::kRup, "file.csv", table);
    EXPECT_TRUE(!file.ok() || file->drafts.empty());
    const std::string why =
        file.ok() ? file->rejected.at(0).reason.English() : file.status().ToString();
    EXPECT_TRUE(why.contains(both)) << why;
  }
}

TEST(ImportRup, EveryFormGivesTheSamePackage) {
  const std::string row = R"({"kd_rup":7,"nama_paket":"Meja","nama_satker":"Dinas","pagu":750000})";
  for (const std::string& bytes :
       {"[" + row + "]", row + "\n", R"({"status":"ok","data":[)" + row + "]}",
        std::string(R"([{"ID":7,"Nama":"Meja","NAMA_SATKER":"Dinas","Total_Pagu":"Rp 750.000"}])"),
        std::string("RUP 2026\n\nNo;Kode RUP;Paket;Satuan Kerja;Pagu (Rp)\n1;7;Meja;Dinas;750.000\n"
                    "2;8;Kursi;Dinas;1.500.000\n;Jumlah;;;2.250.000\n")}) {
    const ImportFile file = Parse(ImportFormat::kRup, bytes);
    ASSERT_FALSE(file.drafts.empty()) << bytes;
    const RowDraft& draft = file.drafts[0];
    EXPECT_EQ(draft.package + "|" + draft.title + "|" + draft.unit + "|" + draft.value,
              "rup/7|Meja|Dinas|750000");
    EXPECT_TRUE(file.rejected.empty()) << bytes;
  }
  EXPECT_TRUE(
      RejectReason(ImportFormat::kRup, R"({"id":7,"judul":"Meja"})").starts_with("has no title"));
}

TEST(ImportFileForm, AnotherKindNamesItsCommand) {
  const std::vector<std::pair<std::string, std::string>> files = {
      {"rup", "[" + RupRow("1") + "]"},
      {"rup", "kd_rup,nama_paket,pagu\n1,a,5\n"},
      {"ocds", R"([{"ocid":"ocds-a-1","id":"1"}])"},
      {"ocds", R"({"releases":[{"ocid":"ocds-a-1","id":"1"}]})"},
      {"isb", R"([{"kd_tender":1,"kd_rup":2,"nama_paket":"a","pagu":5}])"},
      {"isb", "kd_tender,kd_rup,nama_paket,pagu\n1,2,a,5\n"},
      {"manual", "package,title,unit,value,method,vendor,contract_number,contract_date\n"}};
  const std::vector<std::string> names = {"rup", "ocds", "isb", "manual"};
  for (const auto& [own, bytes] : files) {
    for (size_t format = 0; format < names.size(); ++format) {
      const Status status = ParseImport(static_cast<ImportFormat>(format), "f", bytes).status();
      EXPECT_EQ(status.hint(), names[format] == own ? "" : "use kembarctl import " + own)
          << names[format] << ": " << bytes;
      ExpectTranslated(status);
    }
  }
}

TEST(ImportOcds, ACompiledReleaseStandsInForLinks) {
  const std::string compiled = R"("compiledRelease":{"ocid":"o","tender":{"title":"T"}})";
  const std::string links = R"("releases":[{"url":"u","date":"2026-01-10T00:00:00Z"}])";
  for (const std::string& record : {compiled, links + "," + compiled}) {
    const ImportFile file =
        Parse(ImportFormat::kOcds, R"({"records":[{"ocid":"o",)" + record + "}]}");
    ASSERT_EQ(file.rows, 1U);
    EXPECT_EQ(file.drafts.at(0).item + " " + file.drafts.at(0).title, "release/compiled T");
  }
  EXPECT_TRUE(RejectReason(ImportFormat::kOcds, R"({"url":"u"})").starts_with("is only a link"));
}

TEST(ImportOcds, AnotherCurrencyIsNamedAndNotReplaced) {
  const ImportFile file = Parse(
      ImportFormat::kOcds, R"({"ocid":"o","id":1,"tender":{"value":{"amount":7,"currency":"USD"}},)"
                           R"("planning":{"budget":{"amount":{"amount":9}}}})");
  EXPECT_EQ(file.drafts.at(0).value, "");
  EXPECT_NE(file.notes.at(0).reason.English().find("\"USD\""), std::string::npos);
}

TEST(ImportFileForm, HasLimits) {
  EXPECT_EQ(ReadInput("/dev/zero", 1 << 20).status().message(), "/dev/zero: is larger than 1 MiB");
  EXPECT_EQ(ErrorOf(ImportFormat::kRup, "[" + std::string(1'100'000, ',') + "]"),
            "file.json: has more than 1048576 rows");
}

TEST(ImportFileForm, TheTotalIsTheBudgetOnlyInADownloadOfPlans) {
  const auto value = [](const std::string& column) {
    const ImportFile file = Parse(
        ImportFormat::kRup, "Kode RUP,Nama Paket,Total Nilai (Rp)," + column + "\n7,Jalan,900,5\n");
    EXPECT_EQ(file.drafts.at(0).is_plan, !file.drafts.at(0).value.empty());
    return file.drafts.at(0).value;
  };
  EXPECT_EQ(value("Cara Pengadaan"), "900");
  EXPECT_EQ(value("Kode Paket"), "");
  EXPECT_EQ(value("Pagu"), "5");
  const char* const grouped =
      "Kode RUP;Nama Paket;Cara Pengadaan;Total Nilai (Rp)\n7;a;b;900.000\n8;a;b;1.250.000\n";
  EXPECT_EQ(Parse(ImportFormat::kRup, grouped).drafts.at(0).value, "900000");
}

TEST(ImportFileForm, OnlyAListOfPlansReplacesAPlan) {
  const auto import = [](const char* bytes, bool is_known) {
    const std::vector<ImportFile> files = {Parse(ImportFormat::kRup, bytes)};
    KnownVersions known;
    if (is_known) known[{"rup/7", "rup"}] = {VersionDigest(ImportFormat::kRup, "{}")};
    return CheckReplacedPlans(ImportFormat::kRup, files, known,
                              PlanImport(ImportFormat::kRup, files, known));
  };
  for (const char* other :
       {"kd_rup,id_paket_anggaran_penyedia,pagu\n7,1,5\n", R"([{"kd_rup":7,"MAK":"5.2","pagu":5}])",
        "kd_rup;Kd Nontender Pct;nama_paket;pagu\n7;1;Meja;5\n",
        R"([{"kd_rup":7,"nama_paket":"a","pagu":5,"total_realisasi":4}])",
        "kd_rup,order_id,nama_paket\n7,1,Meja\n",
        "kode_paket,kode_rup,nama_paket,total_nilai\n1,7,Semen,5\n"}) {
    EXPECT_TRUE(import(other, /*is_known=*/true).message().ends_with("replace the plan rup/7"))
        << other;
    EXPECT_EQ(import(other, /*is_known=*/false).message(), "") << other;
  }
  EXPECT_EQ(import("kd_rup,nama_paket,mak,pagu\n7,Meja,5.2,5\n", /*is_known=*/true).message(), "");
}

}  // namespace
}  // namespace kembar::import

// SPDX-License-Identifier: Apache-2.0
// compare_view_test.cc — a comparison as the Pokja and programs read it.
#include "tools/kembarctl/restore/cmd_compare.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace kembar::ctl {
namespace {

using restore::CompareReport;
using restore::PackageFinding;
using restore::RowFinding;
using restore::RowState;
using testing::HasSubstr;
using testing::Not;

PackageFinding Missing(const std::string& package, const std::string& value,
                       const std::string& category) {
  return {.package = package,
          .title = "Jalan " + package,
          .value = value,
          .category = category,
          .rows = {{RowState::kMissing, {"public", "paket"}, "1", {}}},
          .rows_total = 1};
}

CompareReport Sample() {
  CompareReport report;
  report.boundary = {.source = "postgres/spse", .index = 812, .marker = {.lsn = 0x16B3748}};
  report.identical = 1960;
  report.missing = {Missing("paket/1", "250000000.78", "2"), Missing("paket/2", "90000000.22", "1"),
                    Missing("paket/3", "", "2"), Missing("paket/4", "5", "")};
  PackageFinding differing{.package = "paket/9", .title = "Gedung\x1b[31m", .value = "1000"};
  for (const char* key : {"1", "2", "3"}) {
    differing.rows.push_back({RowState::kDiffers, {"public", "jadwal"}, key, {"dtj_tglakhir"}});
  }
  differing.rows.push_back({RowState::kMissing, {"public", "peserta"}, "77", {}});
  differing.rows_total = 4;
  report.differing = {differing};
  return report;
}

DatabaseComparison ComparisonOf(const CompareReport& report, const char* date = "2019-08-06") {
  return {report, restore::SumByMethod(report.missing, restore::Thresholds::BuiltIn(), date)};
}

TEST(CompareViewTest, SplitsWhatIsMissingByTheRulesOfTheDay) {
  const CompareReport report = Sample();
  const common::Json then = ComparisonOf(report, "2019-08-06").Json()["missing_value"];
  EXPECT_EQ(then["total"], "340000006.00");
  EXPECT_EQ(then["tender_needed"]["count"], 1u);
  EXPECT_EQ(then["tender_needed"]["value"], "250000000.78");
  EXPECT_EQ(then["direct_procurement_possible"]["count"], 1u);
  EXPECT_EQ(then["direct_procurement_possible"]["value"], "90000000.22");
  EXPECT_EQ(then["unknown"]["count"], 2u);
  EXPECT_EQ(then["unknown"]["value"], "5");
  const common::Json now = ComparisonOf(report, "2026-11-24").Json()["missing_value"];
  EXPECT_EQ(now["tender_needed"]["count"], 0u);
  EXPECT_EQ(now["direct_procurement_possible"]["value"], "340000001.00");
}

TEST(CompareViewTest, Json) {
  const CompareReport report = Sample();
  const common::Json json = ComparisonOf(report).Json();
  EXPECT_EQ(json["identical"], 1960);
  EXPECT_EQ(json["as_of"], 812);
  EXPECT_EQ(json["boundary_lsn"], "0/16B3748");
  EXPECT_EQ(json["missing"].size(), 4u);
  EXPECT_EQ(json["missing"][0]["value"], "250000000.78");
  EXPECT_EQ(json["missing"][0]["whole"], true);
  EXPECT_EQ(json["differing"][0]["rows"][0]["columns"][0], "dtj_tglakhir");
  EXPECT_EQ(json["differing"][0]["rows"][3]["state"], "missing");
  EXPECT_EQ(json["missing_value"]["tender_needed"]["count"], 1);
  EXPECT_TRUE(json["extra"].empty());
}

TEST(CompareViewTest, TextIsForPeople) {
  const CompareReport report = Sample();
  const std::string text = ComparisonOf(report).Text();
  EXPECT_THAT(text, HasSubstr("Rp 250,000,000.78"));
  EXPECT_THAT(text, HasSubstr("jadwal 3 rows: dtj_tglakhir; peserta 77 missing"));
  EXPECT_THAT(text, HasSubstr("identical 1,960, differing 1, missing 4, extra 0 packages"));
  EXPECT_THAT(text, HasSubstr("missing value Rp 340,000,006"));
  EXPECT_EQ(text.find('\x1b'), std::string::npos);
}

TEST(CompareViewTest, TablesThatTheLogDoesNotHaveAreNamed) {
  CompareReport report = Sample();
  const auto text = [&report] { return ComparisonOf(report).Text(); };
  EXPECT_THAT(text(), Not(HasSubstr("not compared")));
  report.tables_not_in_log = {{"public", "kontrak"}, {"public", "denda"}};
  EXPECT_THAT(text(), HasSubstr("does not have them: public.kontrak, public.denda\n"));
}

}  // namespace
}  // namespace kembar::ctl

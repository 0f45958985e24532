// SPDX-License-Identifier: Apache-2.0
// thresholds_test.cc — which packages need a tender, by date and category.
#include "tools/restore/rows/thresholds.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace kembar::restore {
namespace {

using testing::HasSubstr;

TEST(ThresholdsTest, BuiltInRules) {
  const Thresholds& rules = Thresholds::BuiltIn();
  // Works (kgr_id 2): Rp 200 million, from 30 April 2025 Rp 400 million.
  EXPECT_EQ(rules.Judge("200000000", "2", "2019-08-06"), ProcurementMethod::kDirectPossible);
  EXPECT_EQ(rules.Judge("200000000.01", "2", "2019-08-06"), ProcurementMethod::kTenderNeeded);
  EXPECT_EQ(rules.Judge("400000000.00", "2", "2025-04-29"), ProcurementMethod::kTenderNeeded);
  EXPECT_EQ(rules.Judge("400000000.00", "2", "2025-04-30"), ProcurementMethod::kDirectPossible);
  EXPECT_EQ(rules.Judge("400000001", "Pekerjaan KONSTRUKSI", "2026-11-24"),
            ProcurementMethod::kTenderNeeded);
  // Goods stay; consultancy is lower.
  EXPECT_EQ(rules.Judge("300000000", "0", "2026-11-24"), ProcurementMethod::kTenderNeeded);
  EXPECT_EQ(rules.Judge("150000000", "1", "2026-11-24"), ProcurementMethod::kTenderNeeded);
  EXPECT_EQ(rules.Judge("100000000", "4", "2026-11-24"), ProcurementMethod::kDirectPossible);
}

TEST(ThresholdsTest, UnknownStaysUnknown) {
  const Thresholds& rules = Thresholds::BuiltIn();
  EXPECT_EQ(rules.Judge("", "2", "2026-11-24"), ProcurementMethod::kUnknown);
  EXPECT_EQ(rules.Judge("1e9", "2", "2026-11-24"), ProcurementMethod::kUnknown);
  EXPECT_EQ(rules.Judge("1", "", "2026-11-24"), ProcurementMethod::kUnknown);
  EXPECT_EQ(rules.Judge("1", "99", "2026-11-24"), ProcurementMethod::kUnknown);
  EXPECT_EQ(rules.Judge("1", "2", "2010-01-01"), ProcurementMethod::kUnknown);
}

TEST(ThresholdsTest, MistakesAreNamed) {
  const auto message = [](const std::string& toml) {
    return Thresholds::Parse(toml, "f.toml").status().message();
  };
  EXPECT_THAT(message("x ="), HasSubstr("f.toml:1: not TOML"));
  EXPECT_THAT(message("a = 1"), HasSubstr("f.toml:1: a: unknown section"));
  EXPECT_THAT(message("[category]\n"), HasSubstr("f.toml: has no [[threshold]]"));
  EXPECT_THAT(message("[[threshold]]\nkind = \"k\"\nfrom = 2020-01-01\nlimit = 5\n[category]\n"),
              HasSubstr("f.toml:4: threshold.limit: must be a string"));
  EXPECT_THAT(message("[[threshold]]\nkind = \"k\"\nfrom = \"2020-02-30\"\nlimit = \"5\"\n"),
              HasSubstr("\"2020-02-30\" is not a date"));
  EXPECT_THAT(message("[[threshold]]\nkind = \"k\"\nfrom = 2020-01-01\nlimit = \"5\"\n"
                      "[category]\na = \"other\"\n"),
              HasSubstr("f.toml:6: category.a: is not the kind"));
}

}  // namespace
}  // namespace kembar::restore

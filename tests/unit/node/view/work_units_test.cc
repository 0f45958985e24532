// SPDX-License-Identifier: Apache-2.0
// To which work units a package belongs. summaries_test.cc shows that stored summaries agree.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "node/view/tender_list.h"
#include "tests/unit/node/memory_log.h"

namespace kembar {
namespace {

class WorkUnitsTest : public testing::Test, protected MemoryLog {
 protected:
  void Name(const std::string& row, const std::string& unit) {
    AppendRecord({.package = "paket/1", .item = "row/" + row, .unit = unit, .payload = "{}"});
  }
  void DeleteTogether(const std::vector<std::string>& rows) {
    const int64_t before_us = time_us_;
    for (const std::string& row : rows) {
      time_us_ = before_us;
      AppendRecord({.kind = RecordKind::kDelete, .package = "paket/1", .item = "row/" + row});
    }
  }
  InventoryScope Now() const { return {.log = kLog, .as_of = last_}; }
  std::string Units() const { return UnitsText(*FindPackage(store_, Now(), "paket/1")); }
};

TEST_F(WorkUnitsTest, APackageHasThoseThatItsRowsNameNow) {
  Name("s.satker/1", "PU");
  Name("s.satker/2", "RSUD");
  Name("s.satker/3", "RSUD");
  EXPECT_EQ(Units(), "PU; RSUD");
  EXPECT_THAT(*SearchPackages(store_, Now(), {.text = "pu"}), testing::ElementsAre("paket/1"));
  EXPECT_THAT(*SearchPackages(store_, Now(), {.text = "dikbud"}), testing::IsEmpty());
  Name("s.satker/1", "Dikbud");
  EXPECT_EQ(Units(), "Dikbud; RSUD");
  Name("s.satker/1", "");
  EXPECT_EQ(Units(), "RSUD");
  Name("s.satker/4", "PU");
  DeleteTogether({"s.satker/4"});
  EXPECT_EQ(Units(), "RSUD");
}

TEST_F(WorkUnitsTest, ADeletedPackageKeepsThoseThatItHadAtItsEnd) {
  Name("s.satker/1", "PU");
  Name("s.satker/2", "RSUD");
  Name("s.satker/3", "Dikbud");
  DeleteTogether({"s.satker/3"});
  DeleteTogether({"s.satker/1", "s.satker/2"});
  EXPECT_EQ(Units(), "PU; RSUD");
}

}  // namespace
}  // namespace kembar

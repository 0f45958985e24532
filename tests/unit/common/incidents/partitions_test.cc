// SPDX-License-Identifier: Apache-2.0
// How the ledger of losses counts the partitions of a table.
#include <gtest/gtest.h>

#include "tools/common/incidents/losses.h"

namespace kembar {
namespace {

// Ten months have 150 rows each. One row of the first month is in `package`.
std::vector<std::string> TablesLostWithMonths(uint32_t dropped, std::string_view package) {
  incidents::LossLedger ledger(incidents::LossLedger::Of::kRows, {});
  for (uint32_t n = 0; n < 1'500; ++n) {
    const std::string name = std::to_string(n), month = std::to_string(n / 150);
    const incidents::LossLedger::Item row{name, n == 7 ? package : "-", month, n};
    ledger.Know(row);
    ledger.SetRoot(month, "visits");
    if (n / 150 < dropped) ledger.Delete(row, {1, 1});
  }
  ledger.EndStep(2, /*intended=*/false);
  const std::optional<incidents::Loss> loss = ledger.Judge();
  if (!loss) return {};
  return ledger.Missing(ledger.Open(loss->last_good, /*logged=*/false)).tables;
}

TEST(Partitions, CountAsTheirTableUnlessTheyHaveARowOfAPackage) {
  EXPECT_TRUE(TablesLostWithMonths(1, "-").empty());
  EXPECT_EQ(TablesLostWithMonths(2, "-"), std::vector<std::string>{"visits"});
  EXPECT_EQ(TablesLostWithMonths(1, "paket/1"), std::vector<std::string>{"0"});
}

}  // namespace
}  // namespace kembar

// SPDX-License-Identifier: Apache-2.0
// value_sums_test.cc — which columns differ in rows that cannot be paired.
#include "tools/restore/rows/value_sums.h"

#include <gtest/gtest.h>

namespace kembar::restore {
namespace {

capture::Row BidOfSums(const std::string& bidder, const std::string& price,
                       const std::string& added) {
  capture::Row row;
  row.columns = {"bidder", "price", "added"};
  row.values = {bidder, price, added};
  return row;
}

TEST(ValueSums, AChangedColumnHidesNoSwap) {
  ValueSums kept({"bidder", "price", "added"});
  kept.AddMissing(BidOfSums("Maju", "100", "old"));
  kept.AddMissing(BidOfSums("Karya", "200", "old"));
  ValueSums swapped = kept;
  kept.AddExtra(BidOfSums("Karya", "200", "new"));
  kept.AddExtra(BidOfSums("Maju", "100", "new"));
  EXPECT_EQ(kept.Differing(), std::set<std::string>{"added"});
  swapped.AddExtra(BidOfSums("Karya", "100", "new"));
  swapped.AddExtra(BidOfSums("Maju", "200", "new"));
  EXPECT_EQ(swapped.Differing(), (std::set<std::string>{"added", "bidder", "price"}));
}

}  // namespace
}  // namespace kembar::restore

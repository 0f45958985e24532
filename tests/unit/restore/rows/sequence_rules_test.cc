// SPDX-License-Identifier: Apache-2.0
// Tests of the numbers that a sequence skips after a restore.
#include "tools/restore/rows/sequence_rules.h"

#include <gtest/gtest.h>

namespace kembar::restore {
namespace {

TEST(SequenceRules, TheMarginFollowsThePace) {
  EXPECT_EQ(MarginOf({30, 20, 10}, 1, 5), 1000);
  EXPECT_EQ(MarginOf({3010, 3000, 1000}, 1, 0), 6000);
  EXPECT_EQ(MarginOf({-20'000, 0}, -10, 0), 6000);
  EXPECT_EQ(MarginOf({7}, 1, 3000), 9000);
  EXPECT_EQ(MarginOf({}, 1, UINT64_MAX), kMarginMax);
}

TEST(SequenceRules, AJumpOrANewBeginningIsNoPace) {
  EXPECT_EQ(MarginOf({INT64_MAX, INT64_MIN}, 1, 0), 1000);
  EXPECT_EQ(MarginOf({1, 90'000}, 1, 0), 1000);
}

TEST(SequenceRules, AReservedNumberWasNotDrawn) {
  EXPECT_EQ(LastDrawn(5, {1, 6, 5007, 99'999, INT32_MAX}, INT32_MAX), 5007);
  EXPECT_EQ(LastDrawn(5, {32'000}, INT16_MAX), 5);
  EXPECT_EQ(LastDrawn(5, {2'612'639}, INT64_MAX), 5);
  EXPECT_EQ(LastDrawn(9990, {9999, 10'000}, 9999), 9999);
}

TEST(SequenceRules, DefaultsAreToldApart) {
  EXPECT_EQ(SequenceUsageOf("($1)::integer"), SequenceUsage::kPlain);
  EXPECT_EQ(SequenceUsageOf("(($1 * 1000) + 639)"), SequenceUsage::kFormula);
  EXPECT_EQ(SequenceUsageOf("('TDR-'::text || $1)"), SequenceUsage::kFormula);
  for (const char* other : {"", "kode($1)", "($1 + $1)", "((CURRENT_DATE)::text || $1)"})
    EXPECT_EQ(SequenceUsageOf(other), SequenceUsage::kOther) << other;
}

}  // namespace
}  // namespace kembar::restore

// SPDX-License-Identifier: Apache-2.0
// sequence_rules.h — judges how far a sequence may have come since the log recorded its value.
//
// Thread-safety: pure functions.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

namespace kembar::restore {

// The least and the most numbers that a margin has.
inline constexpr int64_t kFreeMargin = 1000;
inline constexpr int64_t kMarginMax = 1'000'000;

// How many numbers may be used without a record. `values` are the last recorded ones, the newest
// first. `changes` counts the changes of rows since the sequences were last read.
int64_t MarginOf(const std::vector<int64_t>& values, int64_t increment, uint64_t changes);

// The highest of `numbers` that a sequence at `value` may have given; `value` if there is none. A
// number far ahead counts as reserved if it has only nines, or is in the upper half of `highest`.
int64_t LastDrawn(int64_t value, const std::set<int64_t>& numbers, int64_t highest);

// What a column's default makes of the sequence's number.
enum class SequenceUsage : uint8_t {
  kPlain,    // the column gets the number itself
  kFormula,  // its value follows from the number alone
  kOther,    // it also depends on something else, or the application calls the sequence
};
// `formula` is the default, with "$1" in the place of nextval(). Empty: there is no such default.
SequenceUsage SequenceUsageOf(const std::string& formula);

}  // namespace kembar::restore

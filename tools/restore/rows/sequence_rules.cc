// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/rows/sequence_rules.h"

#include <absl/strings/str_replace.h>

#include <algorithm>

namespace kembar::restore {
namespace {

// It does not overflow.
uint64_t NumbersApart(int64_t a, int64_t b) {
  return static_cast<uint64_t>(std::max(a, b)) - static_cast<uint64_t>(std::min(a, b));
}

}  // namespace

int64_t MarginOf(const std::vector<int64_t>& values, int64_t increment, uint64_t changes) {
  constexpr uint64_t kPaceMax = 100'000;  // a larger step is a setval()
  constexpr uint64_t kReserve = 3;
  uint64_t pace = std::min<uint64_t>(changes, kMarginMax);
  for (size_t i = 1; i < values.size(); ++i) {
    if ((values[i - 1] > values[i]) != (increment > 0)) continue;  // it has restarted
    const uint64_t step = NumbersApart(values[i - 1], values[i]) / NumbersApart(increment, 0);
    if (step <= kPaceMax) pace = std::max(pace, step);
  }
  return std::clamp(static_cast<int64_t>(kReserve * pace), kFreeMargin, kMarginMax);
}

int64_t LastDrawn(int64_t value, const std::set<int64_t>& numbers, int64_t highest) {
  constexpr uint64_t kNear = 100;
  for (auto next = numbers.upper_bound(value); next != numbers.end() && *next <= highest; ++next) {
    const uint64_t gap = NumbersApart(*next, value);
    if (gap > kMarginMax) break;
    const bool nines = std::to_string(*next).find_first_not_of('9') == std::string::npos;
    if (gap <= kNear || (!nines && *next <= highest / 2)) value = *next;
  }
  return value;
}

SequenceUsage SequenceUsageOf(const std::string& formula) {
  std::string rest;  // each literal is one quote
  bool quoted = false;
  for (const char c : formula) {
    if (!quoted) rest += c;
    if (c == '\'') quoted = !quoted;
  }
  rest = absl::StrReplaceAll(rest, {{"::smallint", ""},
                                    {"::integer", ""},
                                    {"::bigint", ""},
                                    {"::numeric", ""},
                                    {"::text", ""},
                                    {"lpad(", ""},
                                    {"(", ""},
                                    {")", ""}});
  if (rest == "$1") return SequenceUsage::kPlain;
  const bool closed = rest.find_first_not_of("$0123456789 +-*|,'") == std::string::npos;
  return closed && std::ranges::count(rest, '$') == 1 ? SequenceUsage::kFormula
                                                      : SequenceUsage::kOther;
}

}  // namespace kembar::restore

// SPDX-License-Identifier: Apache-2.0
#include "tools/copies/import/reasons.h"

#include <algorithm>
#include <map>
#include <utility>

namespace kembar::import {
namespace {

constexpr size_t kRangesMax = 5;

// The patterns of a reason without the values that it quotes. The value before another message is
// its place, such as the name of a column, and counts. In "{}{}" it is a quoted value.
std::string FaultOf(const Msg& reason) {
  std::string fault(reason.text());
  std::string place;
  for (const Msg& value : reason.values()) {
    if (value.kind() == Msg::Kind::kPlain) {
      if (reason.text() != "{}{}") place = value.text();
    } else if (value.kind() != Msg::Kind::kNumber) {
      fault += std::exchange(place, "") + FaultOf(value);
    }
  }
  return fault;
}

// "12-40, 52, 60-61, …". `rows` is sorted.
std::string RangesText(const std::vector<uint64_t>& rows) {
  std::string text;
  for (size_t first = 0, count = 0; first < rows.size(); ++count) {
    if (count == kRangesMax) return text + ", …";
    size_t last = first;
    while (last + 1 < rows.size() && rows[last + 1] <= rows[last] + 1) ++last;
    text += (text.empty() ? "" : ", ") + std::to_string(rows[first]);
    if (rows[last] > rows[first]) text += "-" + std::to_string(rows[last]);
    first = last + 1;
  }
  return text;
}

}  // namespace

std::vector<ReasonLine> SummarizeReasons(const std::vector<Reject>& reasons, size_t each_max) {
  std::vector<const Reject*> sorted;
  sorted.reserve(reasons.size());
  for (const Reject& reason : reasons) sorted.push_back(&reason);
  std::ranges::stable_sort(sorted, {}, &Reject::row);
  std::map<std::string, size_t> places;
  std::vector<std::vector<const Reject*>> faults;
  for (const Reject* reason : sorted) {
    const auto [at, fresh] = places.try_emplace(FaultOf(reason->reason), faults.size());
    if (fresh) faults.emplace_back();
    faults[at->second].push_back(reason);
  }
  std::vector<ReasonLine> lines;
  for (const std::vector<const Reject*>& fault : faults) {
    // A single further row is listed too, because its summary would take a line as well.
    const size_t listed = fault.size() == each_max + 1 ? fault.size() : each_max;
    std::vector<uint64_t> others;
    for (size_t i = 0; i < fault.size(); ++i) {
      const uint64_t row = fault[i]->row;
      if (i >= listed) {
        others.push_back(row);
      } else {
        lines.push_back({row == 0 ? "" : std::to_string(row), fault[i]->reason});
      }
    }
    if (others.empty()) continue;

    lines.push_back({others.back() == 0 ? "" : RangesText(others),
                     Msg("rows with the same fault or note: {} more", {CountMsg(others.size())})});
  }
  return lines;
}

}  // namespace kembar::import

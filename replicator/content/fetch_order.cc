// SPDX-License-Identifier: Apache-2.0
#include "replicator/content/fetch_order.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace kembar {

void FetchOrder::Add(uint64_t document, int64_t time_us) {
  if (periods_.empty()) shift_ = 0;
  periods_[time_us >> shift_].insert(document);
  for (; periods_.size() > kPeriodsMax; ++shift_) {
    Periods longer;
    for (const auto& [period, documents] : periods_) longer[period >> 1].InsertAll(documents);
    periods_ = std::move(longer);
  }
}

void FetchOrder::Remove(uint64_t document, std::optional<int64_t> time_us) {
  auto [period, end] = time_us ? periods_.equal_range(*time_us >> shift_)
                               : std::pair(periods_.begin(), periods_.end());
  while (period != end) {
    period->second.erase(document);
    period = period->second.empty() ? periods_.erase(period) : std::next(period);
  }
}

std::vector<uint64_t> FetchOrder::First(size_t max) const {
  std::vector<uint64_t> first;
  for (const auto& [period, documents] : periods_) {
    for (const uint64_t document : documents) {
      if (first.size() == max) return first;
      first.push_back(document);
    }
  }
  return first;
}

bool FetchStart::MayFetch(const Records& records, int64_t now_us) {
  const uint64_t known = std::max(records.at_primary, records.here);
  awaited_ = std::min(awaited_.value_or(known), known);  // a log can be cut
  const uint64_t progress = std::min(records.here, *awaited_) + records.in_ledger;
  if (std::exchange(progress_, progress) != progress) moved_us_ = now_us;
  return records.in_ledger >= *awaited_ || now_us - moved_us_ >= kPatienceUs;
}

}  // namespace kembar

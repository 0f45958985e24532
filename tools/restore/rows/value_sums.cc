// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/rows/value_sums.h"

#include <algorithm>
#include <functional>
#include <string_view>
#include <utility>

namespace kembar::restore {

ValueSums::ValueSums(std::vector<std::string> columns) : columns_(std::move(columns)) {
  std::ranges::sort(columns_);
  for (size_t i = 0; i < columns_.size(); ++i) sums_.emplace_back(i + 1);
}

void ValueSums::Add(const capture::Row& row, uint64_t sign) {
  std::vector<uint64_t> hashes(columns_.size());
  for (size_t i = 0; i < row.columns.size(); ++i) {
    const auto at = std::lower_bound(columns_.begin(), columns_.end(), row.columns[i]);
    if (at == columns_.end() || *at != row.columns[i]) continue;
    hashes[static_cast<size_t>(at - columns_.begin())] =
        row.values[i] ? std::hash<std::string_view>()(*row.values[i]) : 1;
  }
  for (size_t i = 0; i < hashes.size(); ++i) {
    // The shift tells the pair (a, b) from the pair (b, a).
    const uint64_t mixed = sign * (hashes[i] ^ (hashes[i] >> 29));
    for (size_t j = 0; j <= i; ++j) sums_[i][j] += mixed * hashes[j];
  }
}

std::set<std::string> ValueSums::Differing() const {
  std::set<std::string> differing;
  for (size_t i = 0; i < columns_.size(); ++i) {
    if (sums_[i][i] != 0) differing.insert(columns_[i]);
    for (size_t j = 0; j < i; ++j) {
      if (sums_[i][j] != 0 && sums_[i][i] == 0 && sums_[j][j] == 0)
        differing.insert({columns_[i], columns_[j]});
    }
  }
  return differing;
}

}  // namespace kembar::restore

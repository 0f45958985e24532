// SPDX-License-Identifier: Apache-2.0
// compare_sums.cc — see RowSums in compare.h.
#include "replicator/base/bytes.h"
#include "tools/restore/rows/compare.h"

namespace kembar::restore {

RowSums::Part RowSums::At(size_t at) const {
  const Part& part = parts_[at];
  if (at != last_at_) return part;
  return {part.low + last_.low, part.high + last_.high, part.rows + last_.rows};
}

void RowSums::Add(std::string_view item, const Digest& sha256) {
  parts_[last_at_] = At(last_at_);
  const uint64_t hash = std::hash<std::string_view>()(item);
  last_at_ = hash % kParts;
  __builtin_prefetch(&parts_[last_at_].low);
  __builtin_prefetch(&parts_[last_at_].rows);
  // The sums depend on the name, so two rows that swapped their contents also differ.
  last_ = {ReadBigEndian64(AsBytes(sha256)) * (2 * hash + 1),
           ReadBigEndian64(AsBytes(sha256).substr(8)) * (2 * hash + 1), 1};
}

bool RowSums::Differs(const RowSums& other, std::string_view item) const {
  const size_t at = std::hash<std::string_view>()(item) % kParts;
  return At(at) != other.At(at);
}

std::optional<uint64_t> RowSums::Suspects(const RowSums& other) const {
  std::optional<uint64_t> rows;
  for (size_t i = 0; i < kParts; ++i) {
    if (At(i) != other.At(i)) rows = rows.value_or(0) + At(i).rows;
  }
  return rows;
}

}  // namespace kembar::restore

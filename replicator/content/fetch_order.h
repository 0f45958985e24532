// SPDX-License-Identifier: Apache-2.0
// fetch_order.h — in which order a site fetches the documents that it lacks, and when it begins.
//
// Pure. Thread-safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "replicator/content/packed_indices.h"

namespace kembar {

// The files' own times are divided into periods of equal length. The newest period comes first.
// Within a period the documents follow the log, so that the other site reads its packs forwards.
class FetchOrder {
 public:
  // With more periods than these, all become twice as long.
  static constexpr size_t kPeriodsMax = 128;

  void Add(uint64_t document, int64_t time_us);
  // Without the time, all periods are searched.
  void Remove(uint64_t document, std::optional<int64_t> time_us);
  std::vector<uint64_t> First(size_t max) const;
  bool empty() const { return periods_.empty(); }

 private:
  using Periods = std::map<int64_t, PackedIndices, std::greater<>>;
  Periods periods_;
  int shift_ = 0;  // a period has 2^shift_ microseconds
};

// A site knows the newest files only when it has all records. So it begins to fetch when it has
// those that the primary had at first, or when no more come.
class FetchStart {
 public:
  static constexpr int64_t kPatienceUs = 5'000'000;

  struct Records {
    uint64_t at_primary = 0;
    uint64_t here = 0;
    uint64_t in_ledger = 0;
  };
  bool MayFetch(const Records& records, int64_t now_us);

 private:
  std::optional<uint64_t> awaited_;
  uint64_t progress_ = 0;
  int64_t moved_us_ = 0;
};

}  // namespace kembar

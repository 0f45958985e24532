// SPDX-License-Identifier: Apache-2.0
// copy_order.h — in which order many files travel, and how much is left of a first copy.
//
// Pure. Thread-safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "replicator/health/pace.h"

namespace kembar::documents {

class Candidates;

// More than this is no bid, but a large file or a backlog.
inline constexpr uint64_t kUrgentBytes = uint64_t{64} << 20;

struct FileToCopy {
  uint64_t bytes = 0;
  int64_t mtime_ns = 0;
};
// Returns the numbers of files that became ready together, in the order in which they travel. Those
// of the last hour go first, the small ones before the others. Then the older ones follow, the
// newest first. A large file lets as many bytes pass as it has itself.
std::vector<size_t> CopyOrder(const std::vector<FileToCopy>& files, int64_t wall_ns);

class CopyRest {
 public:
  // Counts again, but at most once in a second.
  void Look(const Candidates& candidates, int64_t now_us);
  uint64_t bytes() const { return bytes_; }
  int64_t Seconds(int64_t now_us) const { return pace_.SecondsFor(bytes_, now_us); }

 private:
  uint64_t bytes_ = 0;
  int64_t next_us_ = 0;
  CopyPace pace_;
};

}  // namespace kembar::documents

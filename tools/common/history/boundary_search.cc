// SPDX-License-Identifier: Apache-2.0
#include "tools/common/history/boundary_search.h"

#include <utility>

namespace kembar::history {

Result<TransactionBoundary> BoundaryUpTo(LogReader* log, uint64_t index) {
  if (index == 0) return TransactionBoundary();
  Result<TransactionBoundary> found = FindBoundary(log, AtIndex(index), "");
  if (found.status().code() == Code::kNotFound) return TransactionBoundary();
  return found;
}

Result<TransactionBoundary> FirstBoundaryAfter(LogReader* log, uint64_t index, uint64_t until) {
  ASSIGN_OR_RETURN(TransactionBoundary next, BoundaryUpTo(log, until));
  for (uint64_t low = index; low + 1 < next.index;) {
    const uint64_t middle = low + (next.index - low) / 2;
    ASSIGN_OR_RETURN(TransactionBoundary found, BoundaryUpTo(log, middle));
    if (found.index <= index) low = middle;
    if (found.index > index) next = std::move(found);
  }
  return next;
}

// Commits reach the log in the order of their times.
Result<TransactionBoundary> LastCommitUpTo(LogReader* log, int64_t time_us, uint64_t arrived,
                                           const std::string& source) {
  ASSIGN_OR_RETURN(TransactionBoundary known, FindBoundary(log, AtIndex(arrived), source));
  ASSIGN_OR_RETURN(const TransactionBoundary newest, FindBoundary(log, {}, known.source));
  for (uint64_t low = known.index, high = newest.index + 1; low + 1 < high;) {
    const uint64_t middle = low + (high - low) / 2;
    ASSIGN_OR_RETURN(TransactionBoundary found, FindBoundary(log, AtIndex(middle), known.source));
    if (found.time_us > time_us) {
      high = found.index;
      continue;
    }
    low = middle;
    // A boundary may only repeat the last marker, and then it is no new commit.
    if (found.marker.lsn > known.marker.lsn) known = std::move(found);
  }
  return known;
}

}  // namespace kembar::history

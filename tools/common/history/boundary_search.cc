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

}  // namespace kembar::history

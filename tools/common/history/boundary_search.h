// SPDX-License-Identifier: Apache-2.0
// boundary_search.h — finds the transaction boundaries around a record of a captured database.
//
// Thread-safety: the functions use the reader that they are given.
#pragma once

#include <cstdint>

#include "tools/common/history/captured.h"

namespace kembar::history {

// The newest boundary up to this record. Its index is 0 if there is none.
Result<TransactionBoundary> BoundaryUpTo(LogReader* log, uint64_t index);
// The first boundary after the record `index`. If there is none up to the record `until`, the
// result is the newest one before.
Result<TransactionBoundary> FirstBoundaryAfter(LogReader* log, uint64_t index, uint64_t until);

// The newest boundary after the record `arrived` whose transaction was committed by `time_us`, or
// else the last one up to that record. The rest is as for FindBoundary.
Result<TransactionBoundary> LastCommitUpTo(LogReader* log, int64_t time_us, uint64_t arrived,
                                           const std::string& source);

}  // namespace kembar::history

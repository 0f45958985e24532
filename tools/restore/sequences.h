// SPDX-License-Identifier: Apache-2.0
// sequences.h — sets the sequences of a restored database, so that they give only unused numbers.
//
// Rows are captured at once, but sequences only periodically. So a sequence is raised above every
// numeric column that it feeds (as owned sequence, identity or default). For other sequences, the
// database does not show which numbers are used: they feed no column, produce codes such as
// 'TDR-17', or count down.
//
// These functions also set the search path (FindNames in objects.h), because defaults need it.
//
// Thread-safety: call these functions only on the thread that owns the connection.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "tools/capture/facts.h"
#include "tools/postgres/connection.h"

namespace kembar::restore {

using SequenceStates = std::map<TableName, capture::SequenceState>;

// After a restore, each sequence that cannot be raised from a column skips this many numbers. That
// is more than an application uses between two captures of its sequences.
inline constexpr int kFreeMargin = 1000;

struct LowSequence {
  TableName name;
  std::string needed;    // the lowest safe value
  std::string database;  // the current value; empty: there is no such sequence
  std::string log;       // the last value that the log has; empty: it has none
};
// Finds sequences that would repeat a number: one that the log has seen, or one in a column. Skips
// sequences that count down.
Result<std::vector<LowSequence>> FindLowSequences(postgres::Connection* connection,
                                                  const SequenceStates& states);

// Raises the sequences that FindLowSequences finds. Returns their number.
Result<uint64_t> RaiseSequences(postgres::Connection* connection, const SequenceStates& states);

// Sets the sequences to `states`. Those that RaiseSequences cannot raise from a column are set
// `margin` numbers further. Returns how many were set.
Result<uint64_t> SetSequences(postgres::Connection* connection, const SequenceStates& states,
                              int margin);

}  // namespace kembar::restore

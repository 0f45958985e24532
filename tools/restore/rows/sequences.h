// SPDX-License-Identifier: Apache-2.0
// sequences.h — sets the sequences of a restored database, so that they give only unused numbers.
//
// Rows are captured at once, but sequences only periodically. So the rows must show which numbers
// were used since. The highest value of a column does not tell that: it may be reserved, computed,
// or of last year (docs/more/restore.md, "Sequences").
//
// These functions also set the search path (schema_objects.h), because defaults need it.
//
// Thread-safety: call these functions only on the thread that owns the connection.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "replicator/schema/database_items.h"
#include "tools/common/history/captured.h"
#include "tools/common/postgres/connection.h"

namespace kembar::restore {

using SequenceStates = std::map<TableName, capture::SequenceState>;

struct LowSequence {
  TableName name;
  std::string needed;    // the lowest safe value
  std::string database;  // the current value; empty: there is no such sequence
  std::string log;       // the last value that the log has; empty: it has none
};
// Finds sequences whose next number is one that the log has seen, or is taken in a unique column.
// Skips sequences that count down.
Result<std::vector<LowSequence>> FindLowSequences(postgres::Connection* connection,
                                                  const SequenceStates& states);

// Sets the sequences to `states`. Returns how many were set.
Result<uint64_t> SetSequences(postgres::Connection* connection, const SequenceStates& states);
// Moves each sequence past the keys that lie directly ahead of it.
Status SkipTakenNumbers(postgres::Connection* connection);
// Sets the sequences of a database that holds the rows of `captured`, so that the application can
// go on there. Returns how many the log has values for.
Result<uint64_t> ContinueSequences(postgres::Connection* connection, history::LogReader* log,
                                   const history::CapturedDatabase& captured);

// A row that a repair has written. `table` is the root of a partition.
struct NumberedRow {
  TableName table;
  const capture::Row* row = nullptr;
  uint64_t index = 0;  // of its record
};
// Finds the sequences that are below their newest recorded value, or below a number that they once
// gave to one of `rows`. These rows were in the database at the record `then`.
Result<std::vector<LowSequence>> FindSequencesToRaise(postgres::Connection* connection,
                                                      history::LogReader* log,
                                                      const std::vector<NumberedRow>& rows,
                                                      uint64_t then);
// No rollback undoes this. It never lowers a sequence that the application has moved meanwhile.
Status RaiseSequence(postgres::Connection* connection, const TableName& name,
                     const std::string& value);

}  // namespace kembar::restore

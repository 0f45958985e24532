// SPDX-License-Identifier: Apache-2.0
// transactions.h — reads the transactions of a captured database from its log.
//
// A *change* is one transaction of the application that came through the stream, with all its parts
// (batches). Each part ends with a *marker*, and the last one is a *boundary*, whose index is the
// number of the change. A *copy* is the agent's own read of tables from a snapshot. Its markers
// have the xid 0, and it is no change.
//
// Thread-safety: the functions use the reader that they are given.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "tools/common/history/boundary_search.h"
#include "tools/common/history/captured.h"

namespace kembar::changes {

using history::TransactionBoundary, history::LogReader, history::Version, history::BoundaryUpTo;

// It has the rows that the capture wrote between two boundaries.
struct Transaction {
  TransactionBoundary before, end;
  bool is_change = false;
  bool has_skipped_rows = false;          // see TransactionScan::skips_copies
  std::set<TableName> mixed_tables = {};  // those in which it both deletes and writes rows
  bool updates_keys = false;              // an UPDATE has probably changed a primary key
};

struct TransactionScan {
  TransactionBoundary after;  // index 0: from the first record
  uint64_t until = 0;         // the index of a boundary
  bool skips_copies = false;  // it may leave out rows that belong to no change
  std::function<void(const Version&)> on_row = {};  // never for Kembar's own tables
  std::function<Status(const Transaction&)> on_end = {};
  // For a copy that has rows, with the tables of those that were read.
  std::function<void(const Transaction&, std::set<TableName>)> on_copy = {};
  // It may leave out the transactions that have none of these records.
  std::optional<std::set<uint64_t>> around = {};
};
Status ScanTransactions(LogReader* log, const TransactionScan& scan);

// Finds only the boundaries around a record of the capture, and `is_change`. If the transaction has
// not ended in the log, it is no change.
Result<Transaction> TransactionAround(LogReader* log, uint64_t index);
// kNotFound: no change has this number.
Result<Transaction> FindChange(LogReader* log, uint64_t index);

// One key before and after a whole transaction, in whatever packages it was.
struct ChangedKey {
  const Version* before = nullptr;  // null: the log had no such row
  const Version* after = nullptr;   // null: it is deleted
  const Version* last = nullptr;    // its last record in the transaction
};
// Leaves out the rows that the transaction has both made and deleted, and those that the agent has
// only moved to another package. So if both states are null, the log has lacked a deleted row.
Status ForEachChangedKey(LogReader* log, const Transaction& change,
                         const std::function<Status(const ChangedKey&)>& each);

// Calls `each` for those rows that the log had at this record. `rows` leads from item to package.
Status ForEachRowThatWas(LogReader* log, uint64_t index,
                         const std::map<std::string, std::string>& rows,
                         const std::function<Status(const Version&)>& each);

// Whether the capture itself has appended this version. A person may have resubmitted it.
Result<bool> IsCaptured(LogReader* log, const Version& version);

}  // namespace kembar::changes

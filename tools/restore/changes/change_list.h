// SPDX-License-Identifier: Apache-2.0
// change_list.h — finds the largest or the most destructive changes of a span of the log, and those
// that wrote given rows.
//
// Thread-safety: the functions use the reader that they are given.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tools/restore/changes/found_changes.h"
#include "tools/restore/changes/transactions.h"

namespace kembar::changes {

struct ChangeQuery {
  uint64_t after = 0;  // only changes that end after this record
  // Only changes that wrote a row of this table in one of these packages. Each is described whole.
  // A package has also the rows that have led it to its files.
  std::optional<TableName> table = {};
  std::set<std::string> packages = {};
  size_t top = 1;  // at least 1
  // Ranks by the overwritten and deleted rows of that table and those packages, and leaves out the
  // changes that have none. A row that has kept its values is not counted, even under a new key.
  // Otherwise all rows count.
  bool by_harm = false;
};

struct TableChange {
  uint64_t inserted = 0, updated = 0, deleted = 0;
  uint64_t reinserted = 0;  // so many of the deleted rows are among the inserted, under new keys
  std::set<std::string> columns = {};  // those in which an updated row got another value
};
struct ListedChange {
  TransactionBoundary end;
  uint64_t rows = 0;
  std::map<TableName, TableChange> tables = {};
  std::set<std::string> packages = {};
  std::set<std::string> files = {};  // the items of those that its rows named only before it
};
struct ChangeList {
  std::vector<ListedChange> largest;  // the largest first; of equal ones, the newest
  uint64_t found = 0;                 // how many fit the query
  std::set<TableName> tables = {};    // the names of the query's table
  int64_t known_until_us = 0;         // the time of the newest transaction in the log
  // The rest of the span. An error here leaves the list of changes valid.
  Result<std::vector<FoundChange>> reconciled = std::vector<FoundChange>();
  std::set<TableName> awaited = {};  // the log may lack changes of these until their next copy
};
// kNotFound: the log never had the table.
Result<ChangeList> ListChanges(LogReader* log, const ChangeQuery& query);

// The changes that wrote some rows after a boundary.
struct LaterWork {
  uint64_t changes = 0, rows = 0;
  uint64_t largest = 0, rows_of_largest = 0;  // the number of the change that wrote most of them
  uint64_t rows_of_others = 0;

  bool LargestWroteMost() const { return 2 * rows_of_largest > rows; }
};
// `rows` leads from each item that a row may have to one name of that row.
Result<LaterWork> CountLaterWork(LogReader* log, const TransactionBoundary& after, uint64_t until,
                                 const std::map<std::string, std::string>& rows);

}  // namespace kembar::changes

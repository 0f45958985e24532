// SPDX-License-Identifier: Apache-2.0
// repair.h — restores single packages or tables into a database in use, in one transaction.
//
// A row is overwritten only if it is an older state of the wanted one, or if `overwrite` is set.
// Any other row may be newer than the log, or may belong to another package.
//
// Thread-safety: functions use the reader they are given.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "tools/common/client/deadline.h"
#include "tools/common/history/captured.h"
#include "tools/common/postgres/connection.h"
#include "tools/common/postgres/heirs.h"
#include "tools/restore/repair/old_rows.h"
#include "tools/restore/rows/sequences.h"

namespace kembar::restore {

// Is told before a commit that waits for a standby, as the application's commits do.
using OnWait = std::function<void(const Msg&)>;

struct RepairOptions {
  std::string dsn;
  std::vector<std::string> packages;
  std::set<TableName> tables;  // used instead of packages; their rows must fit into memory
  bool overwrite = false;
  GivenValues given = {};
  bool dry_run = false;
  // Their indexes are rebuilt first. They still point to the lost rows, so they would refuse these
  // keys, or find other rows for them.
  std::set<TableName> damaged = {};
  OnWait on_wait = {};
  client::Millis patience{0};  // for how long it tries to get its locks
};

struct RowNote {
  std::string package;
  TableName table;
  std::string key;                   // the row's key, as in the item's name
  std::vector<std::string> columns;  // the columns that differ
};
// A row of the database that is updated or deleted, as it was there.
struct ReplacedRow {
  std::string package, item;
  Digest sha256{};
  bool older = false;         // the log had it in this state before the boundary
  bool stays = false;         // it is not written after all; then only its items are known
  std::string found_as = {};  // its item in the database, whose table may have another name now
};
struct TableRepair {
  uint64_t inserted = 0;
  uint64_t updated = 0;
  uint64_t deleted = 0;
  uint64_t unchanged = 0;
};
struct MisfitRows {
  uint64_t rows = 0;
  uint64_t as_of = 0;  // a record at which the log has such a row as it was
};
struct RepairReport {
  history::TransactionBoundary boundary;
  std::map<TableName, TableRepair> tables;
  // Rows that are newer, or of another package. If there are any, nothing was written.
  std::vector<RowNote> refused;
  // Rows that are deleted in the log but still exist in the database. They were kept.
  std::vector<RowNote> deleted_in_log;
  // Refused or replaced rows whose key another package has now, each with that package.
  std::vector<RowNote> taken;
  // Rows that are not written, because they would lead to a row or a file of another package.
  std::vector<RowNote> tied;
  std::vector<ReplacedRow> replaced;  // the rows that it replaces, or would with `overwrite`
  std::set<std::string> parents;  // the items of the rows that were added because others need them
  std::vector<LowSequence> sequences;  // those that were raised
  std::map<Misfit, MisfitRows> misfits;

  uint64_t Written() const;  // how many rows were inserted, updated or deleted
  bool LeavesRows() const;   // whether rows stay away because their table is gone
};

Result<RepairReport> Repair(history::LogReader* log, const history::CapturedDatabase& captured,
                            const RepairOptions& options);

// What a log knows of a row. A row that moved has versions in several packages.
struct RowHistory {
  uint64_t newest = 0;          // the index of its newest version
  history::Version put;         // the newest version that is not a deletion; index 0: there is none
  std::set<Digest> digests;     // the hashes of all its payloads
  uint64_t until = UINT64_MAX;  // the last record at which `put` was the row, if that is known

  bool deleted() const { return put.index < newest; }
};
using RowHistories = std::map<std::string, RowHistory>;  // by item

// Reads all rows that were ever in the packages or tables of `options`, up to `index`, and the
// rows that these packages need at `index`. kNotFound: a package or a table has no rows. A table
// has the rows of its `heirs` too.
Result<RowHistories> ReadHistories(history::LogReader* log, uint64_t index,
                                   const RepairOptions& options, const postgres::Heirs& heirs = {});
// Finds these items in all packages, without payloads. It must read the names of all rows.
Result<RowHistories> FindHistories(history::LogReader* log, uint64_t index,
                                   const std::set<std::string>& items);

struct RowRules {
  bool overwrite = false;
  bool keep_refused = false;           // a refused row stays as it is, and the others are written
  bool dry_run = false;                // count what would be written; lock nothing
  bool rehearses = false;              // write and check all rows, and then roll back
  bool leaves_dropped_tables = false;  // their rows are no error
  GivenValues given = {};
  std::set<TableName> named = {};  // the tables that the person has named
  // Items of which the log has a later version. They are refused even if they equal an older one.
  std::set<std::string> changed_later = {};
  // Rows that only foreign keys tie to a package, each with that package.
  std::map<std::string, std::string> dependents = {};
  // Files, and rows of tables of files, that another package has taken; each with that package.
  std::map<std::string, std::string> taken = {};
  // Rows of tables of files that were deleted. A different row with such a key is another file.
  std::set<std::string> ended = {};
  // For each file, number, and row of a table of files: what cannot come back without it.
  std::map<std::string, std::set<std::string>> ties = {};
  std::set<std::string> files_away = {};  // taken files that are not replaced
  // Parents and large objects that the log lacks at the boundary are taken as of this index.
  uint64_t earlier = 0;
  // Is called when all rows are written and checked. Its error leaves the database as it was.
  std::function<Status()> before_commit = {};
  OnWait on_wait = {};
  client::Millis patience{0};  // for how long it tries to get its locks
};
// Does the work of Repair for any rows. After an error, close the connection.
Result<RepairReport> RepairRows(postgres::Connection* connection, history::LogReader* log,
                                const history::CapturedDatabase& captured, const RowHistories& rows,
                                const RowRules& rules);

}  // namespace kembar::restore

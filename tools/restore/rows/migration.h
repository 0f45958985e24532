// SPDX-License-Identifier: Apache-2.0
// migration.h — reads a database at a recovery point at which the agent has not yet copied the
// tables that a migration has changed.
//
// The log then has rows of several shapes, and under former names and keys. Its SQL may be older or
// newer than any of them. A restore creates the tables of that SQL, so the rows are fitted to these
// (docs/internals/capture.md). At other points nothing is fitted or read in addition.
//
// A *copy* is a table's record which says that the log has all its rows. A *mark* says that the
// table awaits a copy, and is *open* until that comes. A *stretch* is a ShapeSpan. A table is
// *moved* if its rows must be fitted, renamed or left out.
//
// Thread-safety: functions use the reader they are given.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tools/common/history/captured.h"

namespace kembar::restore {

// The rows that were recorded in one shape, under its name.
struct ShapeSpan {
  capture::TableShape shape;
  uint64_t after = 0, until = 0;  // their indexes are above the first, and at most the second
  bool whole = false;             // it begins with a complete copy
  uint64_t recorded = 0;          // the index of the first record of this shape
  int64_t time_us = 0;            // and its time
};

struct ChangingTable {
  std::vector<ShapeSpan> stretches;           // the oldest first
  std::optional<capture::TableShape> target;  // as the SQL creates it; unset: it does not
  bool missed = false;                        // the agent could not record a change of a row
  uint64_t since = 0;                         // the record with which it began to change
};

// The names of columns, by table. An empty name stands for whole rows.
using ColumnsByTable = std::map<TableName, std::set<std::string>>;
// Returns texts such as "public.paket.pagu", or "public.paket" for whole rows.
std::vector<std::string> ColumnNames(const ColumnsByTable& columns);

struct Migration {
  std::vector<ChangingTable> tables = {};
  std::set<TableName> moved = {};    // the rows under these names are not restored as they are
  std::set<TableName> current = {};  // those of them whose next rows need no fitting
  std::set<TableName> by_name = {};  // their identity is not known, or has ended
  ColumnsByTable unknown = {};       // what is certain to be unknown without reading the rows
  bool drops_are_doubtful = false;   // dropped values may have moved to rows that the log lacks
  std::map<TableName, uint64_t> since = {};  // the record with which each name began to change

  // Returns `captured` with the tables as they are restored.
  history::CapturedDatabase Fitted(history::CapturedDatabase captured) const;
};

// Whether the record `next` says that the rows of `known` are now in a table of another name, or
// must be fitted, and that they are not copied yet.
bool MovesRows(const capture::TableShape& known, const capture::TableShape& next);

Result<Migration> ReadMigration(history::LogReader* log, const history::CapturedDatabase& captured);

struct CountedRows {
  uint64_t rows = 0;
  std::set<std::string> packages = {};

  void Add(const history::Version& row) {
    ++rows;
    packages.insert(row.package);
  }
};

// What the fitting of all rows has met.
struct FitReport {
  ColumnsByTable unknown = {};
  std::map<std::pair<TableName, std::string>, uint64_t> dropped = {};  // rows with such a value
  std::map<TableName, uint64_t> left_out = {};  // rows of tables that the SQL does not create
  CountedRows doubtful = {};                    // the rows with an unknown value
};
// Takes a fitted row of this table whose values in these columns may be those of an older type.
using EachDoubtful = std::function<Status(const capture::TableShape&, history::Version,
                                          const std::set<std::string>& columns)>;
// Lists the rows of `query` as they are restored. It must ask for all rows at the migration's
// boundary. If `doubtful` is set, it gets the rows with unknown values instead of `each`.
Result<FitReport> ListFittedRows(history::LogReader* log, const Migration& migration,
                                 const history::ListQuery& query,
                                 const history::LogReader::EachVersion& each,
                                 const EachDoubtful& doubtful = {});
// The same for only the tables that the migration changes.
Result<FitReport> FitChangingTables(history::LogReader* log, const Migration& migration,
                                    const history::LogReader::EachVersion& each,
                                    const EachDoubtful& doubtful = {});

// The values that the log does not know at a recovery point.
struct UnknownValues {
  ColumnsByTable values = {};
  uint64_t since = 0;  // with `values`: the record with which their tables began to change
  std::optional<CountedRows> rows = {};  // unset: they cannot be counted
};
Result<UnknownValues> FindUnknowns(history::LogReader* log,
                                   const history::CapturedDatabase& captured,
                                   const Migration& migration);

}  // namespace kembar::restore

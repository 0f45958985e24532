// SPDX-License-Identifier: Apache-2.0
// compare.h — compares a database with a log, row by row, and reports the result by package.
//
// The rows of the database are encoded as the capture encodes them, and their SHA-256 sums are
// compared with those in the log. If they differ, both sides are read once more. The comparison
// needs about 100 MiB of memory, plus the report. If very many rows differ, they wait in a
// temporary file (spill_file.h). It skips Kembar's own schema. For some packages, only their rows
// are read on both sides, and compared in memory.
//
// Thread-safety: functions use the reader and the connection they are given.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "tools/common/history/captured.h"
#include "tools/common/mapping/mapping.h"
#include "tools/restore/rows/migration.h"
#include "tools/restore/rows/sequences.h"

namespace kembar::restore {

// Each side adds its rows to a fixed number of sums, so memory does not grow with the rows. Equal
// rows give equal sums in any order. Only rows whose sums differ are compared one by one.
class RowSums {
 public:
  // `item` is the row's name. In a table without a key, equal rows have equal names.
  void Add(std::string_view item, const Digest& sha256);
  bool Differs(const RowSums& other, std::string_view item) const;
  // Counts the rows of this side whose sums differ. nullopt: all sums are equal.
  std::optional<uint64_t> Suspects(const RowSums& other) const;

 private:
  static constexpr size_t kParts = size_t{1} << 19;
  struct Part {
    uint64_t low = 0;
    uint64_t high = 0;
    uint64_t rows = 0;
    bool operator==(const Part&) const = default;
  };
  Part At(size_t at) const;

  std::vector<Part> parts_ = std::vector<Part>(kParts);
  // The last row waits here, while the CPU fetches its part from memory.
  Part last_;
  size_t last_at_ = 0;
};

// Lists the columns that differ, in the order of `a`, also those that only one of the rows has.
// Columns with a floating-point type in `types` are compared as numbers, because PostgreSQL writes
// those with fewer digits since version 12.
std::vector<std::string> DifferingColumns(const capture::Row& a, const capture::Row& b,
                                          const std::vector<capture::Column>& types = {});

// Finds the package of a row that the log does not have, by the mapping and the row's parents.
class ExtraRowPlacer {
 public:
  // Returns the row of a table that has this key. nullopt: there is none.
  using FindRow = std::function<Result<std::optional<capture::Row>>(const capture::TableShape&,
                                                                    const std::string& key)>;
  ExtraRowPlacer(const mapping::Mapping* mapping, const history::CapturedDatabase* captured,
                 FindRow find_row)
      : mapping_(mapping), captured_(captured), find_row_(std::move(find_row)), index_(mapping) {}
  Result<std::string> Place(const capture::TableShape& table, const std::string& item,
                            const capture::Row& row);

 private:
  const mapping::Mapping* const mapping_;
  const history::CapturedDatabase* const captured_;
  const FindRow find_row_;
  mapping::PackageIndex index_;
  std::set<std::string> placed_;
};

enum class RowState : uint8_t { kDiffers, kMissing, kExtra };

struct RowFinding {
  RowState state = RowState::kDiffers;
  TableName table;
  std::string key;                   // the row's key, as in the item's name
  std::vector<std::string> columns;  // the columns that differ, for kDiffers
};

struct PackageFinding {
  std::string package;
  std::string title, value;
  std::string category;          // set for missing packages if the mapping has a category column
  std::vector<RowFinding> rows;  // the first few rows of rows_total
  uint64_t rows_total = 0;
};

struct TableFinding {
  TableName name;
  uint64_t rows = 0;  // rows that the database has
  uint64_t identical = 0, differing = 0, missing = 0, extra = 0;
  bool absent = false;                           // the database lacks the table or a key column
  std::vector<std::string> columns_missing;      // only the log has these columns
  std::vector<std::string> columns_extra;        // only the database has these columns
  std::set<std::string> columns_differing = {};  // some row differs in each of these
  std::set<std::string> packages = {};  // those of the rows that differ, are missing or are extra
  bool Equal() const {
    return differing == 0 && missing == 0 && extra == 0 && !absent && columns_missing.empty() &&
           columns_extra.empty();
  }
};

struct CompareReport {
  history::TransactionBoundary boundary;
  uint64_t identical = 0;                 // the number of equal packages, without "-"
  std::vector<PackageFinding> differing;  // some of the package's rows differ or are missing
  std::vector<PackageFinding> missing;    // the database has none of the package's rows
  std::vector<PackageFinding> extra;      // rows that the log does not know, by package
  std::vector<TableFinding> tables;
  std::vector<TableName> tables_not_in_log;  // in the same schemas; not counted as a difference
  std::vector<LowSequence> sequences_behind;
  bool Identical() const;
};

struct CompareOptions {
  std::string dsn;
  v1::AsOf as_of;
  std::string source;
  std::vector<std::string> packages;
};
// Compares one snapshot of the database with the log. If `packages` is empty, all are reported.
Result<CompareReport> Compare(history::LogReader* log, const CompareOptions& options,
                              const history::OnProgress& progress);

// The same for the snapshot of a transaction that the caller has begun.
Result<CompareReport> CompareDatabase(postgres::Connection* connection, history::LogReader* log,
                                      const history::TransactionBoundary& boundary,
                                      const std::vector<std::string>& packages,
                                      const history::OnProgress& progress);
// A row of the database that the log lacks, or has in another state.
struct OtherRow {
  const capture::TableShape* table;
  const capture::Row* row;
  std::string item, package;
  std::string_view payload;
  std::string logged_package = {};  // that of the row which the log has under this key; or empty
};
using EachOtherRow = std::function<void(const OtherRow&)>;
// The same for tables that the caller has read.
Result<CompareReport> CompareDatabase(postgres::Connection* connection, history::LogReader* log,
                                      history::CapturedDatabase logged, const Migration& migration,
                                      const std::vector<std::string>& packages,
                                      const history::OnProgress& progress,
                                      const EachOtherRow& each_other = {});

struct Audit {
  capture::Lsn lsn = 0;  // the LSN of the snapshot
  CompareReport report;
};
// Checks that the log holds the same rows as the running `source` (empty: the newest one). A
// temporary replication slot gives a snapshot and its LSN. When the log has passed that LSN, it
// must equal the snapshot at its last boundary before the LSN. kTimeout: the slot and the capture
// took longer than `timeout`. That also counts as a failed audit.
Result<Audit> AuditSource(history::LogReader* log, const std::string& dsn,
                          const std::string& source, client::Millis timeout,
                          const history::OnProgress& progress);

}  // namespace kembar::restore

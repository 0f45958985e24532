// SPDX-License-Identifier: Apache-2.0
// gone_rows.h — finds the rows that a table has really lost in a span of the log, such as a
// reconciliation or a TRUNCATE. The note `deletions-unseen`, `change list`, `package show` and
// `restore package` all ask here.
//
// A deleted item is not yet a lost row: the row may go on under another key, without a key, or in a
// later transaction. So rows are recognised by their values. A row is back if a written one has
// 1. its values, in the columns that both shapes of the table have; or
// 2. its key, in its package.
// Where keys tell nothing, because they were converted or none has survived, a new row of its
// package also stands in for it if
// 3. it has its values outside the key; or
// 4. the table has other columns now.
//
// It needs about 64 bytes for each row of the table.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "replicator/schema/history.h"
#include "tools/common/history/log_reader.h"

namespace kembar::history {

struct TableSpan {
  TableName table;
  TableName heir;                // the name under which its rows are expected afterwards
  uint64_t from = 0, until = 0;  // the record before the span, and its last one
  std::string package = {};      // only the rows of this package; empty: all
};

class GoneRows {
 public:
  enum class Fate : uint8_t {
    kUntouched,  // also: the table had no such row before the span
    kGone,
    kOverwritten,  // it is back, but has never had its values again
    kBack,
  };
  struct Count {
    uint64_t gone = 0, overwritten = 0;
    bool operator==(const Count&) const = default;
  };

  // Compares the table before and after the span. It calls `tick` for each row.
  static Result<GoneRows> Read(LogReader* log, const capture::SchemaHistory& history,
                               const TableSpan& span, const std::function<Status()>& tick = {});
  // Rows may come back after the span. Either pass each later record, or list them all at once.
  // False: the record is no row of the table.
  bool TakeLater(const Version& record);
  Status ReadLater(LogReader* log, const v1::AsOf& as_of);

  // Only packages that have such rows.
  std::map<std::string, Count> ByPackage() const;
  // The fates of these items, in their order.
  std::vector<Fate> FatesOf(const std::vector<std::string>& items) const;
  // Whether the table has had a row since the span.
  bool is_filled() const { return is_filled_; }
  // Whether it is still the same table, and some of its rows were there at the end of the span.
  bool is_continued() const { return is_continued_; }

 private:
  struct Hashes {
    uint64_t values = 0, key = 0, rest = 0;  // `rest` is 0 if all columns are in the key
  };
  struct OldRow {
    Hashes hashes;
    uint64_t item = 0;
    uint32_t package = 0;  // its index in packages_
    uint32_t settled = 0;  // in the first of equal rows: so many of them are not looked for
    Fate fate = Fate::kUntouched;
  };
  struct ColumnPair {
    std::string before, after;
    bool in_key = false;
  };

  explicit GoneRows(TableSpan span) : span_(std::move(span)) {}
  void PairColumns(const capture::TableShape& before, const capture::TableShape& after);
  Hashes HashesOf(const Version& row, bool is_old) const;
  uint32_t NumberOf(const std::string& package);
  void TakeWritten(const Version& row);
  bool TakeEqual(const Hashes& hashes);
  bool TakeByKey(const Hashes& hashes, const Version& row);
  // A stand-in is a new row that makes up for a gone one by rule 3 or 4.
  bool AllowsStandIns() const { return survivors_ == 0 || !is_key_steady_; }
  // The fate of each of rows_, with the stand-ins.
  std::vector<Fate> Fates() const;

  TableSpan span_;
  std::string heir_prefix_ = RowPrefix(span_.heir);
  std::string searched_ = span_.package;  // where written rows are looked for; empty: everywhere
  std::vector<ColumnPair> columns_;
  // Steady: a key's values can be compared across both shapes. Migrated: the columns differ.
  bool is_key_steady_ = false, is_migrated_ = false;
  bool keeps_file_ = false;  // a copy has found the table neither rewritten nor truncated
  // `awaits_refill_`: the span has left no row, so rows after it may be stand-ins too.
  bool is_filled_ = false, is_continued_ = false, awaits_refill_ = false;
  std::vector<OldRow> rows_;                            // sorted by their values
  std::vector<std::pair<uint64_t, size_t>> by_key_;     // indexes into rows_, sorted
  std::vector<std::pair<uint32_t, uint64_t>> unknown_;  // package and `rest` of each new row
  uint64_t survivors_ = 0;  // old rows that are untouched, or back by rule 1 or 2
  std::vector<std::string> packages_;
  std::map<std::string, uint32_t> package_numbers_;
};

}  // namespace kembar::history

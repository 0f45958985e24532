// SPDX-License-Identifier: Apache-2.0
// reconcile.h — makes the log equal to a snapshot of the database, and reports the differences
// (docs/capture.md, "Reconciliation").
//
// The caller must bring the log to the snapshot's LSN or beyond, and then pause the stream. Rows
// that are newer in the log than in the snapshot are skipped (see Touches). Each table is read
// separately and is locked only during that time. An unreadable table does not stop the others. The
// reconciler needs about 200 bytes for each row of a table in the log, and holds at most a million
// rows. It reads a larger table in several passes.
//
// Thread-safety: none; used by the thread of its session.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "tools/agent/postgres/captured_state.h"
#include "tools/agent/postgres/capturer.h"
#include "tools/agent/postgres/log_client.h"
#include "tools/agent/postgres/stats.h"
#include "tools/postgres/catalog.h"
#include "tools/postgres/connection.h"
#include "tools/restore/sql.h"

namespace kembar::agent {

struct TableDifference {
  TableName table;
  uint64_t rows = 0;               // in the database
  uint64_t missing = 0;            // in the database, not in the log
  uint64_t extra = 0;              // in the log, not in the database
  uint64_t differing = 0;          // in content or package
  std::set<std::string> packages;  // the first few that have differences

  uint64_t differences() const { return missing + extra + differing; }
  bool equal() const { return differences() == 0; }
};

class Reconciler {
 public:
  struct Parts {
    postgres::Connection* snapshot;  // in a transaction that uses the snapshot
    LogClient* log;
    const capture::Mapping* mapping;
    CapturedState* state;
    const Touches* touches;  // the stream's changes since the snapshot was requested
    Lsn lsn;                 // of the snapshot
    // Rows with details of their package are written again even if they are equal, because a new
    // mapping may give other details.
    bool rewrite_packages;
    std::function<Status()> tick;  // called often: keeps the stream alive
    // Called when a table could not be read completely. It must be read again later.
    std::function<void(const TableName& table, const Status& why)> left_out;
  };
  Reconciler(Parts parts, PartWriter* writer) : parts_(std::move(parts)), writer_(writer) {}

  // Reconciles the tables in the order of Mapping::Rank: parents before their children.
  Result<std::vector<TableDifference>> Run(std::vector<postgres::TableInfo> tables);
  // Deletes the rows and the table item of a table that is no longer captured.
  Status EndTable(const TableName& table);

 private:
  struct Known {
    std::string package;
    Digest payload{};
  };
  bool InSlice(const std::string& item) const {
    return std::hash<std::string>()(item) % slices_ == slice_;
  }
  Status ReadKnown(const TableName& table);
  Status RunTable(const postgres::TableInfo& table);
  Status ReadRows(const postgres::TableInfo& table);
  Status ReadLocked(const postgres::TableInfo& table);
  void CountKeyless(const TableName& table, bool whole);
  Status OneRow(const TableShape& table, restore::FoundRow row);
  Status RowsLeft();
  bool IsNewerInLog(const std::string& item) const {
    return parts_.touches->HasRow(item, parts_.lsn);
  }
  Status Tick() { return ++ticks_ % 256 == 0 ? parts_.tick() : Status::Ok(); }
  void Concerns(const std::string& package) {
    if (difference_.packages.size() < 20) difference_.packages.insert(package);
  }

  const Parts parts_;
  PartWriter* const writer_;

  // The current table.
  std::unordered_map<std::string, Known> known_;
  TableDifference difference_;
  std::vector<std::string> columns_;
  uint64_t slices_ = 1;  // number of passes; rows are divided by the hash of their names
  uint64_t slice_ = 0;   // the current pass
  std::unordered_map<Digest, uint64_t, DigestHash> equal_rows_;
  Status log_failure_;  // set if the log refused a row; this stops all tables
  uint64_t ticks_ = 0;
};

}  // namespace kembar::agent

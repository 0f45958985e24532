// SPDX-License-Identifier: Apache-2.0
// repair.h — restores single packages or tables into a database in use, in one transaction.
//
// A row that equals no version in the log is overwritten only if `overwrite` is set. Such a row may
// be newer than the log, or may belong to somebody else.
//
// Thread-safety: functions use the reader they are given.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "tools/restore/captured.h"
#include "tools/restore/log_reader.h"

namespace kembar::restore {

struct RepairOptions {
  std::string dsn;
  v1::AsOf as_of;
  std::string source;  // empty: the newest
  std::vector<std::string> packages;
  std::set<TableName> tables;  // instead of packages; they must fit into memory
  bool overwrite = false;
};

struct RowNote {
  std::string package;
  TableName table;
  std::string key;                   // as in the item's name
  std::vector<std::string> columns;  // that differ
};
struct TableRepair {
  uint64_t inserted = 0;
  uint64_t updated = 0;
  uint64_t deleted = 0;
  uint64_t unchanged = 0;
};
struct RepairReport {
  Boundary boundary;
  std::map<TableName, TableRepair> tables;
  // Rows that equal no version in the log. If there are any, nothing was written.
  std::vector<RowNote> refused;
  // Rows that are deleted in the log but still exist in the database. They were kept.
  std::vector<RowNote> deleted_in_log;
  uint64_t sequences_raised = 0;
};

Result<RepairReport> Repair(LogReader* log, const RepairOptions& options);

}  // namespace kembar::restore

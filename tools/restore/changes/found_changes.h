// SPDX-License-Identifier: Apache-2.0
// found_changes.h — the rows that the agent has found deleted or overwritten when it copied tables
// again, as after a reload or a lost slot. No transaction of the application is known for them.
//
// Thread-safety: none. It uses the reader that it is given.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "tools/common/history/gone_rows.h"
#include "tools/restore/changes/transactions.h"

namespace kembar::changes {

// What one reconciliation has found in one table, without the rows that are back.
struct FoundChange {
  TableName table;
  uint64_t as_of = 0;  // the log had the rows at this record
  int64_t time_us = 0;
  bool is_dropped = false;  // no table could take its rows now
  history::GoneRows::Count rows = {};
  std::map<std::string, history::GoneRows::Count> packages = {};  // also kNoPackage
};

struct Reconciled {
  Transaction copy;
  std::set<TableName> tables;  // those whose rows were read; see Transaction::has_skipped_rows
};
// Empty sets select all. Those with the most rows of packages come first.
Result<std::vector<FoundChange>> FindChangesOfCopies(LogReader* log,
                                                     const capture::SchemaHistory& schema,
                                                     const std::vector<Reconciled>& copies,
                                                     const std::set<TableName>& tables,
                                                     const std::set<std::string>& packages);

}  // namespace kembar::changes

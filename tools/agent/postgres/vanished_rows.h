// SPDX-License-Identifier: Apache-2.0
// vanished_rows.h — finds the rows that a reconciliation must not delete in the log, because the
// database has lost them by damage (docs/internals/capture.md, "Rows that vanish"). It writes
// nothing.
//
// Thread-safety: none; as for reconcile.h.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "tools/agent/postgres/logged_rows.h"
#include "tools/agent/postgres/reconcile.h"
#include "tools/agent/postgres/table_past.h"

namespace kembar::agent {

struct KeptRows {
  Status failure;                     // the table could not be read, so nothing is decided
  const TableShape* table = nullptr;  // the table as it is now, perhaps with another name
  // By item. A row has its values here if it must be written again.
  std::map<std::string, std::optional<capture::Row>> rows;
  VanishedRows summary;
};

Result<TablePast> ReadTablePast(LogClient* log, const TableName& table);

// The rows that the database has must be taken from `logged`, and counted in `difference`.
Result<KeptRows> FindVanishedRows(const Reconciliation& job, const TableDifference& difference,
                                  LoggedRows* logged);

}  // namespace kembar::agent

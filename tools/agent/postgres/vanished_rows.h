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
  UnseenDeletions unseen;
};

// Reads the records of the tables whose items begin with `prefix`.
Result<std::vector<TableRecord>> ReadTableRecords(LogClient* log, const std::string& prefix);
// The past of a table before this reconciliation.
Result<TablePast> ReadTablePast(const Reconciliation& job, const TableName& table);
// What the reconciliation knows of the stream. It has counted no row yet.
Absence StreamOf(const Reconciliation& job);
// Whether the server may have lost commits since the log had this table whole.
bool IsDoubted(const Reconciliation& job, const TablePast& past);
// Whether a package needs this row. Without a mapping of packages, that may be so for any row.
bool IsOfPackage(const Reconciliation& job, const TableShape& table, const std::string& package);

// The rows that the database has must be taken from `logged`, and counted in `difference`. The
// summary also has the `changed` rows.
Result<KeptRows> FindVanishedRows(const Reconciliation& job, const TableDifference& difference,
                                  const VanishedRows& changed, LoggedRows* logged);

}  // namespace kembar::agent

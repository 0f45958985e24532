// SPDX-License-Identifier: Apache-2.0
// vanished_rows.h — finds the rows that a reconciliation must not delete in the log, because the
// database has lost them by damage (docs/internals/capture.md, "Rows that vanish"). It writes
// nothing.
//
// A missing row has vanished if the stream would have shown its deletion, and has not. If the
// server may have lost commits ("doubted"), each missing row that a package needs counts. A
// vanished row is "kept" in the log's newest state, or "dropped": only reported, as it cannot stay.
//
// Thread-safety: none; as for reconcile.h.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "tools/agent/postgres/reconcile/logged_rows.h"
#include "tools/agent/postgres/reconcile/reconcile.h"
#include "tools/agent/postgres/reconcile/table_history.h"

namespace kembar::agent {

struct KeptRows {
  struct Row {
    std::string package;
    std::optional<capture::Row> values;  // set if it must be written again
  };
  std::map<std::string, Row> rows;  // by the item that each has now
  VanishedRows summary;
  // Rows are missing, and the stream could not have shown their deletion (unseen_deletions.h).
  bool is_suspect = false;
  bool outside_counts = false;  // see SuspectTable
};

// What a copy has seen of one table.
struct CopiedTable {
  const TableDifference& difference;
  const CapturedTableHistory& table_history;
  LoggedRows* logged;        // the rows that the database has were taken from it
  std::vector<NameId> keys;  // of these rows, unless the table has had only its present name
  VanishedRows changed;      // the rows with damaged values
};

// What the reconciliation knows of the stream.
CopyFacts StreamOf(const Reconciliation& job);
// Whether the server may have lost commits since the log had this table whole.
bool IsDoubted(const Reconciliation& job, const CapturedTableHistory& table_history);
// Whether a package needs this row. Without a mapping of packages, that may be so for any row.
bool IsOfPackage(const Reconciliation& job, const TableShape& table, const std::string& package);

Result<KeptRows> FindVanishedRows(const Reconciliation& job, CopiedTable copied);

}  // namespace kembar::agent

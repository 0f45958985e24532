// SPDX-License-Identifier: Apache-2.0
// reconcile.h — makes the log equal to a snapshot of the database, and reports the differences
// (docs/internals/capture.md, "Reconciliation").
//
// The caller must bring the log to the snapshot's LSN or beyond, and then pause the stream. Rows
// that are newer in the log than in the snapshot are skipped (see TouchedRows). Each table is read
// separately and is locked only during that time. An unreadable table does not stop the others. The
// log's rows are listed once (logged_rows.h), and each table is read once. Only a table with rows
// that must be deleted is listed again, for their names. Rows that have vanished are not deleted.
//
// A table's record without TableShape::storage "marks" it: the log may lack rows until it is
// copied. A table's "heir" is the one that has its rows now, as after a rename.
//
// Thread-safety: none; all that a job points to belongs to the calling thread.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tools/agent/base/log_client.h"
#include "tools/agent/postgres/reconcile/table_history.h"
#include "tools/agent/postgres/rows/capturer.h"
#include "tools/agent/postgres/rows/unseen_deletions.h"
#include "tools/agent/postgres/rows/vanished_incident.h"
#include "tools/agent/postgres/server/database.h"
#include "tools/common/sql/sql.h"

namespace kembar::agent {

// Counts the rows in which the log differed from one table.
struct TableDifference {
  TableName table;
  Status failure;          // the table could not be read completely, and must be read again later
  uint64_t rows = 0;       // how many rows the database has
  uint64_t missing = 0;    // rows that are in the database, but not in the log
  uint64_t extra = 0;      // rows that are in the log, but not in the database
  uint64_t vanished = 0;   // those of the extra rows that the log keeps
  uint64_t damaged = 0;    // those of the differing rows whose values it keeps
  uint64_t differing = 0;  // rows whose content or package differs
  uint64_t records = 0;    // how many correct the log, also where only a row's details differ
  std::set<std::string> packages;  // the first few packages that have differences

  uint64_t differences() const { return missing + extra + differing; }
  // Those that a repair takes away.
  uint64_t corrections() const { return differences() - vanished - damaged; }
  void ForgetCorrections() {
    missing = 0;
    extra = vanished;
    differing = damaged;
    if (differences() == 0) packages.clear();
  }
};

// What tells damage from ordinary work (vanished_rows.h), and the damage that was found.
struct DamageWatch {
  // Each with the incident that its table had, if any.
  using Found = std::vector<std::pair<std::optional<Incident>, VanishedRows>>;

  // Gives each incident to the table that has its rows now.
  void Assign(const KeepingIncidents& keeping);
  const Incident* IncidentOf(const TableName& table) const;

  capture::Continuity stream;
  bool streams_truncate;
  bool marks_in_time;  // a table is marked before the log gets any row that follows its TRUNCATE
  TableHeirs heirs;
  uint64_t index;  // the log's last record before this reconciliation
  // Writes incidents at once, because the copy may be interrupted.
  std::function<Status(const Found&)> record;
  // Names a table for the note `deletions-unseen`, before its rows are deleted.
  std::function<Status(const UnseenNote&)> note_suspect;
  Found found = {};                 // what is not recorded yet
  bool approved = false;            // see VanishedRows
  KeepingIncidents incidents = {};  // by the present name of their table
};

struct Reconciliation {
  postgres::Connection* snapshot;   // a connection whose transaction uses the snapshot
  Lsn lsn;                          // the LSN of the snapshot
  const TableInventory* inventory;  // the tables as the snapshot shows them
  const TouchedRows* touches;       // the stream's changes since the snapshot was requested
  LogClient* log;
  BatchWriter* batches;  // null for CompareTables
  CapturedState* state;
  const mapping::Mapping* mapping;
  const mapping::Mapping* before;  // the one that placed the rows of the log; null: not known
  bool rewrite_packages;           // the mapping is new
  const std::set<TableName>* unrepaired;  // their differences are counted, but not corrected
  std::function<Status()> tick;           // called for each row, to keep the stream alive
  DamageWatch* damage = nullptr;          // null for CompareTables
  // Up to this record, rows with details of their package are written again even if they are equal,
  // because a new mapping may give other details.
  uint64_t restate_until = 0;
  std::map<TableName, Status> withheld = {};  // these stay unread, each with its reason
};

// The failure of a table whose snapshot has ended, as when the guard has let go of it.
Status CopyInterrupted();

// Passes each row of the table to `each`, and returns its error. If the server cannot read the
// table, that goes to `failure`, and the snapshot stays usable unless its connection is lost.
Status ReadSnapshotTable(postgres::Connection* snapshot, const postgres::TableInfo& table,
                         const std::function<Status(sql::FoundRow)>& each, Status* failure);

// Reconciles the tables, parents before their children, and returns the differences of those that
// are captured. A table that the database no longer has is deleted in the log. A table stays
// pending if it could not be read, or if the log has a newer shape of it. All names of one table
// are reconciled together.
Result<std::vector<TableDifference>> Reconcile(const Reconciliation& job,
                                               std::set<TableName> tables);
// Finds the same differences, and writes nothing. The tables must be in the inventory. The job's
// state is a scratch one, which has only the attachments of the log.
Result<std::vector<TableDifference>> CompareTables(const Reconciliation& job,
                                                   const std::set<TableName>& tables);

}  // namespace kembar::agent

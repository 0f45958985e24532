// SPDX-License-Identifier: Apache-2.0
// undo_plan.h — compares the history of an undo with the database, and plans the writes.
//
// One rule holds for values and for rows: what is certain is written, and the rest is named.
//
// Thread-safety: it only reads, inside the caller's transaction.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "tools/restore/changes/reference_checker.h"
#include "tools/restore/changes/undo_check.h"
#include "tools/restore/changes/undo_files.h"
#include "tools/restore/changes/undo_history.h"
#include "tools/restore/repair/repair_plan.h"
#include "tools/restore/rows/sequences.h"

namespace kembar::changes {

struct TableUndo {
  uint64_t updated = 0, values = 0;  // so many rows get so many earlier values
  uint64_t returned = 0;             // deleted rows that come back
};
struct UndoExample : NamedRow {  // without a column, the whole row comes back
  capture::Value now = {}, earlier = {};
};
struct HeldRow : NamedRow {  // without a column, the whole row stays away
  UndoObstacle obstacle = {};
};
struct UndoReport {
  std::map<TableName, TableUndo> tables;
  std::vector<UndoExample> examples;
  std::vector<NamedRow> staying;           // values that were changed later
  std::map<uint64_t, uint64_t> overtaken;  // of how many of these rows, by each later change
  std::vector<HeldRow> held_back;
  std::vector<NamedRow> deleted_later;
  std::vector<NamedRow> inserted, reinserted;
  std::set<std::string> dropped;  // see UndoHistory
  FilesReport files;
  // These are known only after the write.
  std::vector<restore::LowSequence> sequences;  // those that were raised
  std::vector<std::string> lacking_objects;     // see AddLargeObjects
  double locked_s = 0;
  // The packages that the undo has touched, and that are incomplete at the record `checked_at`.
  Result<std::map<std::string, IncompletePackage>> incomplete =
      std::map<std::string, IncompletePackage>();
  uint64_t checked_at = 0;

  TableUndo Total() const;
  // Whether every value, row and file that the changes had overwritten or deleted is back.
  bool IsComplete() const {
    return staying.empty() && deleted_later.empty() && held_back.empty() && files.missing.empty();
  }
};

struct UndoPlan {
  std::vector<restore::PlannedRow> rows;  // they point into `present`
  UndoReport report;
};
Result<UndoPlan> PlanUndo(postgres::Connection* connection,
                          const history::CapturedDatabase& present, UndoHistory* history,
                          UndoFiles* files);

}  // namespace kembar::changes

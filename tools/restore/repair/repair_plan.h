// SPDX-License-Identifier: Apache-2.0
// repair_plan.h — compares a selection with the database in use, and plans the writes.
//
// One rule holds for values, rows and files: what is certain is planned, and the rest is named as a
// conflict. A key is *taken* if its row was deleted and another has it now, or if the database's
// row belongs to another package. Nothing comes back that would hang on a taken key or a foreign
// file.
//
// Thread-safety: it only reads, inside the caller's transaction.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tools/restore/repair/file_planner.h"
#include "tools/restore/repair/reference_checker.h"
#include "tools/restore/rows/sequences.h"

namespace kembar::restore {

struct TableRepair {
  uint64_t inserted = 0, deleted = 0, unchanged = 0;
  uint64_t updated = 0, values = 0;  // so many rows get so many earlier values

  uint64_t Written() const { return inserted + updated + deleted; }
};
struct RepairExample : NamedRow {  // without a column, the whole row comes back
  capture::Value now = {}, earlier = {};
};
struct HeldRow : NamedRow {  // without a column, the whole row stays away
  Obstacle obstacle = {};
  bool is_taken = false;  // something else has its own key or number
};
// A row of the database that a restore updates or deletes, or would with `overwrite`.
struct ReplacedRow {
  std::string package;
  std::string item, found_as;  // its names in the log at the recovery point, and today
  bool loses_work = false;     // it is written, and was no older state
};
struct RepairReport {
  std::map<TableName, TableRepair> tables;
  std::vector<RepairExample> examples;
  std::vector<NamedRow> staying;           // values that were changed later
  std::map<uint64_t, uint64_t> overtaken;  // of how many of these rows, by each later change
  std::vector<HeldRow> held_back;
  std::vector<NamedRow> taken;  // keys that other packages have, each with that package
  std::vector<NamedRow> deleted_later;
  std::vector<NamedRow> deleted_in_log;  // by the recovery point; the database keeps them
  std::vector<ReplacedRow> replaced;
  std::map<Misfit, MisfitRows> misfits;
  FilesReport files;
  bool refused = false;  // for its conflicts; it then plans nothing
  // These are known only after the write.
  std::vector<LowSequence> sequences;        // those that were raised
  std::vector<std::string> lacking_objects;  // see AddLargeObjects
  double locked_s = 0;
  bool write_tried = false;      // a dry run has written its rows, and rolled them back
  std::optional<Msg> not_tried;  // why it could not

  TableRepair Total() const;
  bool HasWork() const { return Total().Written() > 0 || !files.brought.empty(); }
  bool HasConflict() const {
    return !staying.empty() || !held_back.empty() || !files.newer.empty();
  }
  bool LeavesRows() const;  // whether rows stay away because their table or parent is gone
};

enum class AtConflict : uint8_t {
  kRefuse,
  kWriteTheRest,
  kOverwrite,  // only a restore can; what is still in the way stays as with kWriteTheRest
};

struct RepairPlan {
  std::vector<PlannedRow> rows;  // they point into the selection
  RepairReport report;
  uint64_t before = kNewestRecord;  // a record at which the database had the inserted rows
};
// Without a selection, it plans only the wanted files. kPrecondition: it needs values from a
// person.
Result<RepairPlan> PlanRepair(postgres::Connection* connection, Selection* selection,
                              FilePlanner* files, AtConflict at_conflict);

}  // namespace kembar::restore

// SPDX-License-Identifier: Apache-2.0
// repair.h — writes a selection of rows and files into the database and the folder in use, as one
// transaction. The restores of packages and tables, and the undo, all end here.
//
// It plans twice. The first plan locks nothing, and is for the person. The second is made under the
// locks, and is written in the same transaction. Files are fetched between the two, and get their
// names just before the commit.
//
// Thread-safety: none.
#pragma once

#include <functional>
#include <vector>

#include "tools/common/client/log_handle.h"
#include "tools/restore/repair/repair_plan.h"

namespace kembar::restore {

struct RepairJob {
  history::LogReader* log = nullptr;
  // Both are null if there are only files. After an error, close the connection.
  postgres::Connection* connection = nullptr;
  Selection* selection = nullptr;
  FilePlanner* files = nullptr;
  AtConflict at_conflict = AtConflict::kRefuse;
  bool dry_run = false;
  bool tries_write = false;  // a dry run also writes the rows and rolls them back, if it can
  // These get the first plan, if there is something to write: before the files are fetched, and
  // afterwards. Their error ends the repair.
  std::function<Status(const RepairReport&)> confirm = {}, on_fetched = {};
  // Gets the rows of the second plan, which may still fail.
  std::function<Status(const std::vector<PlannedRow>&)> on_rows = {};
};

// After an error, nothing was written, unless the error says that this is not known.
Result<RepairReport> Repair(const client::LogHandle& handle, const RepairJob& job);

// The indexes of a damaged table still point to its lost rows. They would refuse these keys, or
// find other rows for them.
Status RebuildIndexes(const client::LogHandle& handle, postgres::Connection* connection,
                      const TableName& table);

}  // namespace kembar::restore

// SPDX-License-Identifier: Apache-2.0
// undo.h — undoes changes in the database in use, and keeps all later work.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>

#include "tools/common/client/log_handle.h"
#include "tools/restore/changes/undo_check.h"
#include "tools/restore/repair/repair_plan.h"

namespace kembar::changes {

struct UndoReport : restore::RepairReport {
  std::vector<restore::NamedRow> inserted = {}, reinserted = {};  // these rows stay as they are
  // The packages that the undo has touched, and that are incomplete at the record `checked_at`.
  Result<std::map<std::string, IncompletePackage>> incomplete =
      std::map<std::string, IncompletePackage>();
  uint64_t checked_at = 0;
};

struct UndoOptions {
  std::string dsn;
  restore::UploadsFolder uploads = {};
  std::set<uint64_t> changes;  // at least one
  restore::GivenValues given = {};
  bool dry_run = false;
  // Gets the first plan, if there is something to write. Its error ends the undo.
  std::function<Status(const UndoReport&)> confirm = {};
};

// After an error, nothing was written, unless the error says that this is not known.
Result<UndoReport> Undo(const client::LogHandle& handle, const UndoOptions& options);

}  // namespace kembar::changes

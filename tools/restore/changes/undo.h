// SPDX-License-Identifier: Apache-2.0
// undo.h — undoes changes in the database in use, and keeps all later work.
//
// It plans twice. The first plan locks nothing, and is for the person. The second is made under the
// locks, and is written in the same transaction. Files are fetched between the two, and get their
// names just before the commit.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>

#include "tools/common/client/log_handle.h"
#include "tools/restore/changes/undo_plan.h"

namespace kembar::changes {

struct UndoOptions {
  std::string dsn;
  UploadsFolder uploads = {};
  std::set<uint64_t> changes;  // at least one
  bool dry_run = false;
  // Gets the first plan, if there is something to write. Its error ends the undo.
  std::function<Status(const UndoReport&)> confirm = {};
};

// After an error, nothing was written, unless the error says that this is not known.
Result<UndoReport> Undo(const client::LogHandle& handle, const UndoOptions& options);

}  // namespace kembar::changes

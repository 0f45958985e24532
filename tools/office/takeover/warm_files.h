// SPDX-License-Identifier: Apache-2.0
// warm_files.h — which files a takeover need not read before SPSE starts, and their reading
// afterwards (docs/more/takeover.md, "Warm files").
//
// Thread-safety: none.
#pragma once

#include <memory>
#include <string>

#include "tools/office/takeover/journal.h"
#include "tools/office/takeover/takeover.h"
#include "tools/restore/files/trusted_files.h"
#include "tools/restore/plan/restore_plan.h"

namespace kembar::admin {

// Call it when the warm agent has left the directory of the journal.
Result<std::unique_ptr<documents::FileTrust>> FindTrustedFiles(const client::LogHandle& handle,
                                                               const FilesCopy& files,
                                                               const TakeoverJournal& journal);

// If files in `dir` were trusted, shows the `answer` at once, so that people can go on. Then it
// reads and repairs these files, and returns the answer with what it has found.
TakenOver ReadTrustedFiles(const client::LogHandle& handle, const FilesCopy& files,
                           const std::string& dir, TakenOver answer);

}  // namespace kembar::admin

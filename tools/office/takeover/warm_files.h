// SPDX-License-Identifier: Apache-2.0
// warm_files.h — which files a takeover need not read before SPSE starts, and their reading
// afterwards (docs/more/warm-copies.md, "Warm files").
//
// A file is trusted if all of this holds:
//   - The warm agent has written or read it in the last seven days.
//   - Its size, mtime, ctime and inode are as they were then.
//   - It is the newest version in the log, so the new agent will not record it again.
//   - It could be repaired while SPSE runs. For that, its file system must be local, give leases,
//     and exchange two files in one step. FileTrust tries that.
//
// Thread-safety: none.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "tools/office/takeover/journal.h"
#include "tools/office/takeover/takeover.h"
#include "tools/restore/files/trusted_files.h"
#include "tools/restore/plan/restore_plan.h"

namespace kembar::office {

// Call it when the warm agent has left the directory of the journal.
Result<std::unique_ptr<restore::FileTrust>> FindTrustedFiles(const client::LogHandle& handle,
                                                             const restore::FilesCopy& files,
                                                             const TakeoverJournal& journal);

// If files in `dir` were trusted, shows the `last_lines` at once, so that people can go on. Then it
// reads and repairs these files, and returns those lines with what it has found.
TakeoverResult ReadTrustedFiles(const client::LogHandle& handle, const restore::FilesCopy& files,
                                const std::string& dir,
                                const std::function<TakeoverResult(bool reads_files)>& last_lines);

}  // namespace kembar::office

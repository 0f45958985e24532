// SPDX-License-Identifier: Apache-2.0
// folder.h — inspects a folder into which a command would write. It changes nothing.
//
// The marks are Kembar's own files there: the canary, which the agent rewrites regularly, the
// marker of a warm standby, and the marker that names the log of the uploads. FolderSigns in
// signs.h defines what is gathered, and JudgeFolderSigns decides.
//
// It reads the marks and a sample of 48 files. A copy has the canary too, but with another ctime.
// So the canary shows the folder in use only if its ctime, or the folder's inode, is the recorded
// one. The other ctimes show uploads without a canary. A snapshot of a disk keeps all ctimes.
//
// Thread-safety: the functions use the reader that they are given.
#pragma once

#include <string>
#include <vector>

#include "tools/common/files/fetch.h"
#include "tools/common/history/log_reader.h"
#include "tools/common/target/signs.h"

namespace kembar::common {

// Inspects `dir` and the folders above it. Without a `log`, only the agents' marks count. A folder
// that does not exist is empty.
Result<TargetInspection> InspectFolder(history::LogReader* log, const std::string& dir);
// For a command that clears the folder: it also inspects all below it. `recorded` are the log's
// files. With them, it finds a part of the uploads that is mounted under another name.
Result<TargetInspection> InspectFolderTree(history::LogReader* log, const std::string& dir,
                                           const std::vector<files::PlacedDocument>& recorded);

// Whether the source's writer runs on this machine, and reads the path `dir`. The folder may be
// gone.
Result<bool> IsPathOfRunningAgent(history::LogReader* log, const std::string& dir);

// Says who has the folder `dir`, which is in use or foreign, and what the operator can do.
Status FolderRefusal(const TargetInspection& inspection, const std::string& dir);

// For a command that puts files of its own into `dir`. An agent must not record or delete them.
Status CheckFolderIsUnused(history::LogReader* log, const std::string& dir);
// For the agent of a warm standby. kInvalid: anybody but this warm standby uses the folder.
Status CheckFolderForStandby(history::LogReader* log, const std::string& dir);
// For a repair, which writes into its own office's uploads. It refuses those of another office.
Result<TargetInspection> InspectFolderToRepair(history::LogReader* log, const std::string& dir);

}  // namespace kembar::common

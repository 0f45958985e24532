// SPDX-License-Identifier: Apache-2.0
// suspect_files.h — the files that an incident may have damaged before its last good recovery
// point, which is only an estimate. They were overwritten or deleted in the day before that point.
// Such a change may be legitimate, so the plan names the file, and a person decides. The same holds
// for the new files of that day that may be the ransomware's renamed copies.
//
// Pure, apart from what the log answers.
#pragma once

#include <string>
#include <vector>

#include "tools/restore/plan/restore_plan.h"

namespace kembar::restore {

// Sets `suspects` and `suspect_copies`. `files->found` are the files that `request` restores.
Status FindSuspectFiles(history::LogReader* history, const PlanRequest& request, FilesCopy* files);
// Its commands restore the earlier versions. Each begins with `restore_command` (TargetFacts).
Loss LossOfSuspectFiles(std::vector<SuspectFile> files, const std::string& restore_command);
Loss LossOfSuspectCopies(const std::vector<std::string>& paths);

}  // namespace kembar::restore

// SPDX-License-Identifier: Apache-2.0
// restore_planning.h — how the commands `restore` ask for their plan, and show it.
//
// Thread-safety: none.
#pragma once

#include "tools/kembarctl/base/commands.h"
#include "tools/restore/files/restore.h"
#include "tools/restore/plan/remote_plan.h"
#include "tools/restore/plan/target_losses.h"

namespace kembar::ctl {

// Adds --package and --source to the scope. kPrecondition: an open incident needs --as-of.
Result<restore::PlanRequest> RequestOfRestore(Context* context, restore::RestoreScope scope);
// The folder into which this command has restored files by these rules.
restore::TargetFacts FolderTarget(const Context& context, const std::string& dir,
                                  const restore::RestoreRules& rules);

// The losses of a restore. People get them on standard error, before the answer.
struct ReportedLosses {
  restore::Losses losses;

  // Ends a long answer with a line that points back to them.
  std::string WithReminder(const std::string& answer) const;
  // A restore that has done all its work still fails if the policy for one of its losses says so.
  int ExitCode(bool is_complete = true) const;
};
ReportedLosses ReportLosses(const restore::RestorePlan& plan, const restore::TargetFacts& target);

// Says how many of the files were erased on purpose, if any were.
std::string ErasedFilesLine(const restore::DocumentSnapshot& found);

}  // namespace kembar::ctl

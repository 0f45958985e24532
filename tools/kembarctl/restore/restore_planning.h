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
// A file may be in `dir` before it is in the log, such as a new upload. If it fits what its
// rows state, it is no loss. This takes such files out of the plan's losses, and names them.
void AcceptFilesInPlace(const std::string& dir, restore::RestorePlan* plan);
// The folder into which this command has restored files by these rules.
restore::TargetFacts FolderTarget(const Context& context, const std::string& dir,
                                  const restore::RestoreRules& rules);
// Shows the losses, and adds them to the answer. The table of policies may change its exit code.
Answer WithPlan(const restore::RestorePlan& plan, const restore::TargetFacts& target,
                Answer answer);

}  // namespace kembar::ctl

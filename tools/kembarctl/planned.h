// SPDX-License-Identifier: Apache-2.0
// planned.h — how the commands `restore` ask for their plan, and show it.
//
// Thread-safety: none.
#pragma once

#include "tools/kembarctl/commands.h"
#include "tools/restore/files/restore.h"
#include "tools/restore/plan/ask.h"
#include "tools/restore/plan/fit.h"

namespace kembar::admin {

// Adds --package and --source to the scope. kPrecondition: an open incident needs --as-of.
Result<PlanRequest> RequestOfRestore(Context* context, RestoreScope scope);
// A file may be in `dir` before it is in the log, such as a new upload. If it fits what its
// rows state, it is no loss. This takes such files out of the plan's losses, and names them.
void AcceptFilesInPlace(const std::string& dir, RestorePlan* plan);
// The folder into which this command has restored files by these rules.
TargetFacts FolderTarget(const Context& context, const std::string& dir,
                         const documents::RestoreRules& rules);
// Shows the losses, and adds them to the answer. The table of policies may change its exit code.
Answer WithPlan(const RestorePlan& plan, const TargetFacts& target, Answer answer);

}  // namespace kembar::admin

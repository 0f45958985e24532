// SPDX-License-Identifier: Apache-2.0
// planned.h — how the commands `restore` ask for their plan, and show it.
//
// Thread-safety: none.
#pragma once

#include "tools/kembarctl/commands.h"
#include "tools/restore/plan/ask.h"
#include "tools/restore/plan/fit.h"

namespace kembar::admin {

// Adds --package and --source to the scope. kPrecondition: an open incident needs --as-of.
Result<PlanRequest> RequestOfRestore(Context* context, RestoreScope scope);
// Shows the losses, and adds them to the answer. The table of policies may change its exit code.
Answer WithPlan(const RestorePlan& plan, const TargetFacts& target, Answer answer);

}  // namespace kembar::admin

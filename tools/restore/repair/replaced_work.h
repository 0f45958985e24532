// SPDX-License-Identifier: Apache-2.0
// replaced_work.h — what a repair overwrites. Its target is in use, and keeps all later work that
// the repair does not replace (docs/reference/losses.md).
//
// Pure.
#pragma once

#include <vector>

#include "tools/restore/plan/restore_plan.h"
#include "tools/restore/repair/repair_plan.h"

namespace kembar::restore {

// Makes the plan's loss kLaterWork that of these rows, and of the files that have taken the place
// of another content.
void CountOnlyReplaced(const PlanRequest& request, const std::vector<ReplacedRow>& rows,
                       const std::vector<const files::PlacedDocument*>& files, RestorePlan* plan);

}  // namespace kembar::restore

// SPDX-License-Identifier: Apache-2.0
// replaced_work.h — what a repair overwrites. Its target is in use, and keeps all later work that
// the repair does not replace (docs/reference/losses.md).
//
// Pure, apart from what the log answers.
#pragma once

#include <vector>

#include "tools/restore/plan/restore_plan.h"
#include "tools/restore/repair/repair.h"

namespace kembar::restore {

struct ReplacedByRepair {
  std::vector<ReplacedRow> rows = {};
  std::vector<const files::PlacedDocument*> files = {};  // each in the place of another content
};

// Makes the plan's loss kLaterWork that of this repair. The repair is done, so what cannot be read
// from the log is kUncounted, and no error.
void CountOnlyReplaced(history::LogReader* log, const PlanRequest& request,
                       const ReplacedByRepair& replaced, RestorePlan* plan);

}  // namespace kembar::restore

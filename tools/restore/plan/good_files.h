// SPDX-License-Identifier: Apache-2.0
// good_files.h — replaces the files that an incident has damaged by good versions in a plan, and
// reports what that loses.
//
// Pure, apart from what the log answers.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tools/restore/plan/restore_plan.h"

namespace kembar::restore {

// `found` lists the files of `packages` (none: of all) at its record. Each file that has changed
// after the record `last_good` gets the version that good_version.h chooses.
Status TakeGoodFiles(history::LogReader* history, const std::vector<std::string>& packages,
                     uint64_t last_good, DocumentSnapshot* found);
// The shortfall describes the log's record, but the plan has chosen the `judged` files itself. No
// command after the restore is needed for them, and none may bring their damage back.
void CorrectJudgedFiles(const DocumentSnapshot& found, Shortfall* shortfall);
// `with_rows`: the rows are restored too.
Losses LossesOfGoodFiles(const GoodFiles& good, bool with_rows);

}  // namespace kembar::restore

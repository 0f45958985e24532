// SPDX-License-Identifier: Apache-2.0
// result_losses.h — how the result of a restore differs from its plan.
//
// Pure.
#pragma once

#include <vector>

#include "tools/restore/plan/restore_plan.h"
#include "tools/restore/rows/compare.h"
#include "tools/restore/rows/schema_objects.h"

namespace kembar::restore {

// One kRowsDiffer for each table with a difference that neither the plan nor `shown` has named.
Losses UnplannedRows(const CompareReport& report, const DatabaseCopy& copy, const Losses& shown);
// One kFilesDiffer for these files; nothing if there are none.
Losses UnplannedFiles(const std::vector<files::DocumentTrouble>& troubles, const FilesCopy& copy);

// One kNotValid for each such constraint, and one kRefusedParts for all the others.
Losses LossesOfRefused(const std::vector<RefusedPart>& refused);

// Whether a person who has accepted `shown` has accepted this loss of the result. A loss that could
// not be counted explains what follows from it. `refused`: the server has refused parts.
bool IsForeseen(const Loss& loss, const Losses& shown, bool refused);

// Takes the files that the target has kept out of the loss of missing files.
void ForgetStayingFiles(const FilesCopy& copy, Losses* losses);

// Corrects the plan after a restore of files. The `staying` files are in the folder and fit their
// rows, so they become a note. For `single_files`, the rest of an initial sync is no loss.
void SettleFileLosses(std::set<std::string> staying, bool single_files, RestorePlan* plan);

}  // namespace kembar::restore

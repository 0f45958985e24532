// SPDX-License-Identifier: Apache-2.0
// log_losses.h — what a log lacks at the record of a plan, and its proven recovery point.
//
// Pure, apart from what the log answers.
#pragma once

#include <cstdint>
#include <set>

#include "tools/restore/plan/restore_plan.h"

namespace kembar::restore {

// The plan has its tables and files. This adds its losses, notes, shortfall and proven recovery
// point.
Status FindLosses(history::LogReader* history, const PlanRequest& request, RestorePlan* plan);

// Counts the rows and files of the newest state that were written after the record `index`. `last`
// is the last record. Those of a source that is not being recorded are kUncounted.
Result<LossCost> CostOfGoingBack(history::LogReader* history, const RestoreScope& scope,
                                 uint64_t index, uint64_t last);

LossCost CostOfRows(const CountedRows& counted);

// Collects the subjects and the cost of a loss of files.
struct NamedFiles {
  std::set<std::string> paths;  // encoded
  LossCost cost;

  // The packages whose rows lead to the file count too.
  void Add(const std::string& package, const std::string& path,
           const ReferencedDocuments& referenced);
};

}  // namespace kembar::restore

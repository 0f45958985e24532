// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/repair/replaced_work.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "tools/restore/plan/log_losses.h"

namespace kembar::restore {
namespace {

// A row in a state from before the record `index` is later work only if SPSE has changed it back.
Status CountReplacedRows(history::LogReader* log, const std::vector<ReplacedRow>& rows,
                         uint64_t index, uint64_t last, LossCost* cost) {
  std::set<std::string> older;
  for (const ReplacedRow& row : rows) {
    if (row.older && !row.stays) older.insert(row.item);
  }
  ASSIGN_OR_RETURN(RowHistories now, FindHistories(log, last, older));
  for (const ReplacedRow& row : rows) {
    if (row.stays) continue;
    if (row.older && (now[row.item].put.index <= index || now[row.item].put.sha256 != row.sha256))
      continue;
    ++*cost->rows;
    cost->AddPackage(row.package);
  }
  return {};
}

}  // namespace

void CountOnlyReplaced(history::LogReader* log, const PlanRequest& request,
                       const ReplacedByRepair& replaced, RestorePlan* plan) {
  if (!request.as_of.has_index()) return;
  std::erase_if(plan->losses, [](const Loss& one) { return one.kind == LossKind::kLaterWork; });
  NamedFiles files;
  for (const files::PlacedDocument* const one : replaced.files) {
    if (!files::IsOwnFile(one->document.path))
      files.Add(one->package, common::JsonPath(one->document.path), plan->files.found.referenced);
  }
  LossCost& cost = files.cost;
  const Status counted = CountReplacedRows(log, replaced.rows, plan->index, request.last, &cost);
  if (!counted.ok()) {
    cost.rows = kUncounted;
    plan->notes.push_back(Msg("The replaced rows cannot be counted: {}.", {counted.what()}));
  }
  if (CostMsg(cost).empty()) return;
  plan->losses.push_back(
      {LossKind::kLaterWork,
       Msg("the repair replaces what was changed after record {}", {plan->index}),
       {},
       std::move(cost)});
  std::ranges::stable_sort(plan->losses, {}, &Loss::kind);
}

}  // namespace kembar::restore

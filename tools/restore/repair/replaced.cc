// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/repair/replaced.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "tools/restore/plan/log_losses.h"

namespace kembar::admin {
namespace {

// A row in a state from before the record `index` is later work only if SPSE has changed it back.
Status CountReplacedRows(restore::LogReader* log, const std::vector<restore::ReplacedRow>& rows,
                         uint64_t index, uint64_t last, Cost* cost) {
  std::set<std::string> older;
  for (const restore::ReplacedRow& row : rows) {
    if (row.older && !row.stays) older.insert(row.item);
  }
  ASSIGN_OR_RETURN(restore::RowHistories now, restore::FindHistories(log, last, older));
  for (const restore::ReplacedRow& row : rows) {
    if (row.stays) continue;
    if (row.older && (now[row.item].put.index <= index || now[row.item].put.sha256 != row.sha256))
      continue;
    ++*cost->rows;
    cost->AddPackage(row.package);
  }
  return {};
}

}  // namespace

void CountOnlyReplaced(restore::LogReader* log, const PlanRequest& request,
                       const ReplacedByRepair& replaced, RestorePlan* plan) {
  if (!request.as_of.has_index()) return;
  std::erase_if(plan->losses, [](const Loss& one) { return one.kind == LossKind::kLaterWork; });
  NamedFiles files;
  for (const documents::PlacedDocument* const one : replaced.files) {
    if (!documents::IsOwnFile(one->document.path))
      files.Add(one->package, JsonPath(one->document.path), plan->files.found.referenced);
  }
  Cost& cost = files.cost;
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

}  // namespace kembar::admin

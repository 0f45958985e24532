// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/repair/replaced_work.h"

#include <algorithm>
#include <utility>

#include "tools/restore/plan/log_losses.h"

namespace kembar::restore {

void CountOnlyReplaced(const PlanRequest& request, const std::vector<ReplacedRow>& rows,
                       const std::vector<const files::PlacedDocument*>& files, RestorePlan* plan) {
  if (!request.as_of.has_index()) return;
  std::erase_if(plan->losses, [](const Loss& one) { return one.kind == LossKind::kLaterWork; });
  NamedFiles named;
  for (const files::PlacedDocument* const one : files) {
    if (!files::IsOwnFile(one->document.path))
      named.Add(one->package, common::JsonPath(one->document.path), plan->files.found.referenced);
  }
  LossCost& cost = named.cost;
  for (const ReplacedRow& row : rows) {
    if (!row.loses_work) continue;
    ++*cost.rows;
    cost.AddPackage(row.package);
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

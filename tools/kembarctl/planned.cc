// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/planned.h"

#include <algorithm>
#include <utility>

#include "tools/restore/plan/incidents.h"
#include "tools/restore/plan/moment.h"

namespace kembar::admin {

Result<PlanRequest> RequestOfRestore(Context* context, RestoreScope scope) {
  const std::string& as_of = context->selected.as_of;
  RETURN_IF_ERROR(CheckAsOf(as_of, WallUs()).status());
  ASSIGN_OR_RETURN(const std::vector<std::string> packages, context->Packages());
  scope.packages.insert(scope.packages.end(), packages.begin(), packages.end());
  scope.source = context->selected.source;
  std::vector<Incident> open;
  if (as_of.empty() || (scope.files && as_of != kLastGood && as_of != kNewest)) {
    ASSIGN_OR_RETURN(open, OpenIncidents(context->handle));
  }
  RETURN_IF_ERROR(RequireChoice(context->handle, as_of, open));
  return RequestOf(context->handle, as_of, open, std::move(scope));
}

Answer WithPlan(const RestorePlan& plan, const TargetFacts& target, Answer answer) {
  const Losses losses = FitPlan(plan, target);
  Note(PlanText(plan.notes, losses));
  answer.json["losses"] = LossesJson(losses);
  if (!losses.empty()) {
    answer.layout = [layout = answer.layout,
                     above = Say(LossesAboveText(losses))](const Json& json) {
      constexpr ptrdiff_t kLinesBesideLosses = 14;  // more would push them off the screen
      const std::string text = layout(json);
      return std::ranges::count(text, '\n') > kLinesBesideLosses ? text + above : text;
    };
  }
  if (!Obstacles(losses, Restoring::kRestore, /*accept_loss=*/false).empty())
    answer.code = kExitFailed;
  return answer;
}

}  // namespace kembar::admin

// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/planned.h"

#include <utility>

#include "tools/plan/incidents.h"
#include "tools/plan/moment.h"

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
  if (!Obstacles(losses, Restoring::kRestore, /*accept_loss=*/false).empty())
    answer.code = kExitFailed;
  return answer;
}

}  // namespace kembar::admin

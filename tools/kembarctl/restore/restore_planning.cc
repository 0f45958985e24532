// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/restore/restore_planning.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "replicator/base/escape.h"
#include "tools/kembarctl/base/next_step.h"
#include "tools/office/takeover/preview_text.h"
#include "tools/restore/plan/incidents.h"
#include "tools/restore/plan/restore_target.h"

namespace kembar::ctl {

Result<restore::PlanRequest> RequestOfRestore(Context* context, restore::RestoreScope scope) {
  const restore::RestoreTarget& target = context->restore_target;
  RETURN_IF_ERROR(restore::CheckAsOf(target, WallUs()).status());
  ASSIGN_OR_RETURN(const std::vector<std::string> packages, context->Packages());
  scope.packages.insert(scope.packages.end(), packages.begin(), packages.end());
  scope.source = context->selected.source;
  std::vector<Incident> open;
  // Without --as-of, an open incident forces a choice. With a record or a time, RequestOf needs the
  // open incidents too: any of them makes later files suspect.
  if (!target.IsGiven() || (scope.files && !target.IsLastGood() && !target.IsNewest())) {
    ASSIGN_OR_RETURN(open, scope.packages.empty()
                               ? restore::OpenIncidents(context->handle)
                               : restore::OpenIncidentsForPackages(context->handle));
  }
  RETURN_IF_ERROR(restore::RequireChoice(context->handle, target, open,
                                         /*of_files=*/!scope.rows || !scope.IsPart()));
  return restore::RequestOf(context->handle, target, open, std::move(scope));
}

restore::TargetFacts FolderTarget(const Context& context, const std::string& dir,
                                  const restore::RestoreRules& rules) {
  std::string arguments = "restore documents --to " + ShellWord(dir);
  if (rules.owner && rules.owner_takes_all)
    arguments += " --owner " + ShellWord(rules.owner->Text());
  if (!context.selected.at.empty()) arguments += " --at " + ShellWord(context.selected.at);
  const std::string sudo = std::getenv("SUDO_USER") != nullptr ? "sudo " : "";
  return {.dir = dir,
          .keeps = rules.keeps,
          .restore_command = sudo + CommandForLog(context, arguments)};
}

ReportedLosses ReportLosses(const restore::RestorePlan& plan, const restore::TargetFacts& target) {
  restore::Losses losses = restore::LossesOnTarget(plan, target);
  const PackageLabels labels = LabelSource::Ask(office::PackagesOfOutcome({}, losses, {}));
  Note(restore::PlanText(plan.notes, losses) + office::ConcernedTendersText(losses, {}, labels));
  return {std::move(losses)};
}

std::string ReportedLosses::WithReminder(const std::string& answer) const {
  constexpr ptrdiff_t kLinesBesideLosses = 14;  // more would push them off the screen
  if (losses.empty() || std::ranges::count(answer, '\n') <= kLinesBesideLosses) return answer;
  return answer + Say(restore::LossesAboveText(losses));
}

int ReportedLosses::ExitCode(bool is_complete) const {
  const auto blocking =
      restore::BlockingLosses(losses, restore::RestoreKind::kRestore, /*accept_loss=*/false);
  return is_complete && blocking.empty() ? kExitOk : kExitFailed;
}

std::string ErasedFilesLine(const restore::DocumentSnapshot& found) {
  if (found.erased.empty()) return "";
  return SayLine(
      "The sites have erased the contents of {released:size} {file|files} on purpose. See "
      "kembarctl release list.",
      found.erased.size());
}

}  // namespace kembar::ctl

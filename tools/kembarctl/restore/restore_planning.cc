// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/restore/restore_planning.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "replicator/base/escape.h"
#include "tools/common/files/tree.h"
#include "tools/kembarctl/base/next_step.h"
#include "tools/office/takeover/old_places.h"
#include "tools/office/takeover/preview_text.h"
#include "tools/restore/plan/incidents.h"
#include "tools/restore/plan/restore_target.h"
#include "tools/restore/plan/result_losses.h"

namespace kembar::ctl {

Result<restore::PlanRequest> RequestOfRestore(Context* context, restore::RestoreScope scope) {
  const restore::RestoreTarget& target = context->restore_target;
  RETURN_IF_ERROR(restore::CheckAsOf(target, WallUs()).status());
  ASSIGN_OR_RETURN(const std::vector<std::string> packages, context->Packages());
  scope.packages.insert(scope.packages.end(), packages.begin(), packages.end());
  scope.source = context->selected.source;
  std::vector<Incident> open;
  if (!target.IsGiven() || (scope.files && !target.IsLastGood() && !target.IsNewest())) {
    ASSIGN_OR_RETURN(open, restore::OpenIncidents(context->handle));
  }
  RETURN_IF_ERROR(restore::RequireChoice(context->handle, target, open,
                                         /*of_files=*/!scope.rows || !scope.IsPart()));
  return restore::RequestOf(context->handle, target, open, std::move(scope));
}

void AcceptFilesInPlace(const std::string& dir, restore::RestorePlan* plan) {
  restore::FilesCopy& files = plan->files;
  const Result<files::Tree> tree = files::Tree::Open(dir);
  if (!tree.ok()) return;                               // then no file is in place
  files.staying = office::FindNeededFiles(files, dir);  // those with a hash
  for (const auto& [path, stated] : files.found.referenced.stated_of_dangling) {
    const Result<files::FileFacts> there = tree->Stat(path);
    const auto fits_by_size = [&there](const StatedFile& one) {
      return one.algorithm == HashKind::kNone &&
             (one.size ? *one.size == there->size : there->size > 0);
    };
    if (there.ok() && std::ranges::all_of(stated, fits_by_size)) files.staying.insert(path);
  }
  if (files.staying.empty()) return;
  restore::ForgetStayingFiles(files, &plan->losses);
  std::erase_if(files.found.referenced.dangling,
                [&files](const auto& one) { return files.staying.contains(one.path); });
  plan->notes.push_back(Msg(
      "These files are not in the log yet, but the folder has them, and they fit their rows: {}.",
      {restore::AbbreviatedList(files.staying)}));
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

Answer WithPlan(const restore::RestorePlan& plan, const restore::TargetFacts& target,
                Answer answer) {
  const restore::Losses losses = restore::LossesOnTarget(plan, target);
  const PackageLabels labels = LabelSource::Ask(office::PackagesOfOutcome({}, losses, {}));
  Note(restore::PlanText(plan.notes, losses) + office::ConcernedTendersText(losses, {}, labels));
  answer.json["losses"] = restore::LossesJson(losses);
  if (!losses.empty()) {
    answer.layout = [layout = answer.layout,
                     above = Say(restore::LossesAboveText(losses))](const common::Json& json) {
      constexpr ptrdiff_t kLinesBesideLosses = 14;  // more would push them off the screen
      const std::string text = layout(json);
      return std::ranges::count(text, '\n') > kLinesBesideLosses ? text + above : text;
    };
  }
  if (!restore::BlockingLosses(losses, restore::RestoreKind::kRestore, /*accept_loss=*/false)
           .empty())
    answer.code = kExitFailed;
  return answer;
}

}  // namespace kembar::ctl

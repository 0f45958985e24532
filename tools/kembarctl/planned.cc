// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/planned.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "replicator/base/escape.h"
#include "tools/common/files/tree.h"
#include "tools/kembarctl/next_step.h"
#include "tools/office/takeover/old_places.h"
#include "tools/restore/plan/incidents.h"
#include "tools/restore/plan/moment.h"
#include "tools/restore/plan/outcome.h"

namespace kembar::admin {

Result<PlanRequest> RequestOfRestore(Context* context, RestoreScope scope) {
  const RestoreTarget& target = context->restore_target;
  RETURN_IF_ERROR(CheckAsOf(target, WallUs()).status());
  ASSIGN_OR_RETURN(const std::vector<std::string> packages, context->Packages());
  scope.packages.insert(scope.packages.end(), packages.begin(), packages.end());
  scope.source = context->selected.source;
  std::vector<Incident> open;
  if (!target.IsGiven() || (scope.files && !target.IsLastGood() && !target.IsNewest())) {
    ASSIGN_OR_RETURN(open, OpenIncidents(context->handle));
  }
  RETURN_IF_ERROR(
      RequireChoice(context->handle, target, open, /*of_files=*/!scope.rows || !scope.IsPart()));
  return RequestOf(context->handle, target, open, std::move(scope));
}

void AcceptFilesInPlace(const std::string& dir, RestorePlan* plan) {
  FilesCopy& files = plan->files;
  const Result<documents::Tree> tree = documents::Tree::Open(dir);
  if (!tree.ok()) return;                       // then no file is in place
  files.staying = FindNeededFiles(files, dir);  // those with a hash
  for (const auto& [path, stated] : files.found.referenced.stated_of_dangling) {
    const Result<documents::FileFacts> there = tree->Stat(path);
    const auto fits_by_size = [&there](const StatedFile& one) {
      return one.algorithm == HashKind::kNone &&
             (one.size ? *one.size == there->size : there->size > 0);
    };
    if (there.ok() && std::ranges::all_of(stated, fits_by_size)) files.staying.insert(path);
  }
  if (files.staying.empty()) return;
  ForgetStayingFiles(files, &plan->losses);
  std::erase_if(files.found.referenced.dangling,
                [&files](const auto& one) { return files.staying.contains(one.path); });
  plan->notes.push_back(Msg(
      "These files are not in the log yet, but the folder has them, and they fit their rows: {}.",
      {FirstNames(files.staying)}));
}

TargetFacts FolderTarget(const Context& context, const std::string& dir,
                         const documents::RestoreRules& rules) {
  std::string words = "restore documents --to " + ShellWord(dir);
  if (rules.owner && rules.owner_takes_all) words += " --owner " + ShellWord(rules.owner->Text());
  if (!context.selected.at.empty()) words += " --at " + ShellWord(context.selected.at);
  const std::string sudo = std::getenv("SUDO_USER") != nullptr ? "sudo " : "";
  return {
      .dir = dir, .keeps = rules.keeps, .restore_command = sudo + CommandForLog(context, words)};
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

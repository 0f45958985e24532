// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/setup/spse_is_here.h"

#include "tools/kembarctl/base/next_step.h"
#include "tools/office/move/plan_text.h"
#include "tools/office/site/protect.h"
#include "tools/office/switching/failover.h"
#include "tools/office/switching/late_data.h"
#include "tools/office/switching/split_brain.h"

namespace kembar::ctl {
namespace {

Result<MoveReport> PlanAndMove(Context* context, const office::NamedPlaces& named, bool dry_run) {
  ASSIGN_OR_RETURN(office::MovePlan plan, office::PlanMove(context->handle, named));
  Note(office::DifferencesText(plan));
  if (const Msg steps = plan.database ? plan.database->to_run_there : Msg(); !steps.empty())
    return MoveReport{std::move(plan), steps};
  Note(office::MovePlanText(plan));
  if (!plan.diverged.empty() && plan.diverged != plan.site) {
    const Msg steps = office::StepsAtOtherSite(plan);
    return MoveReport{std::move(plan), steps};
  }
  if (dry_run) return MoveReport{std::move(plan)};
  RETURN_IF_ERROR(context->terminal.Confirm(Msg("Type {} to continue:", {"here"}), "here"));
  const std::string reason = "the takeover is taken back";
  if (!plan.diverged.empty()) {
    RETURN_IF_ERROR(office::RepairSite(plan.handle, plan.site, reason).status());
    RETURN_IF_ERROR(plan.handle.cluster()->Refresh());
    if (office::DivergedSite(plan.handle).empty()) Note(Msg("The sites have one log again."));
    return PlanAndMove(context, named, dry_run);
  }
  ASSIGN_OR_RETURN(office::MoveOutcome done, office::CarryOutMove(plan, reason));
  done.left_to_do += office::StepsAtOtherSite(plan);
  return MoveReport{std::move(plan), {}, done, NextStatusText(*context)};
}

}  // namespace

common::Json MoveReport::Json() const {
  const auto source = [](const office::PlannedSource& one) -> common::Json {
    const office::PlaceDifference& found = one.facts.difference;
    return {{"source", one.source},      {"place", one.place},       {"moves", one.moves()},
            {"equal", found.same},       {"only_here", found.added}, {"only_in_log", found.missing},
            {"differing", found.changed}};
  };
  common::Json displaced = common::Json::array();
  for (const auto& [package, late] : plan.Displaced().Late()) {
    displaced.push_back(
        {{"package", package}, {"rows", late.rows}, {"files", late.files}, {"names", late.names}});
  }
  const office::MoveOutcome outcome = done.value_or(office::MoveOutcome());
  return {{"sources", common::ListOf(plan.sources, source)},
          {"taken_back_from", common::OrNull(!plan.other_site.empty(), plan.other_site)},
          {"displaced", std::move(displaced)},
          {"in_doubt", common::ListOf(plan.doubts, office::DoubtEvidenceJson)},
          {"done", done.has_value()},
          {"dropped_slot", common::OrNull(!outcome.dropped_slot.empty(), outcome.dropped_slot)},
          {"left_to_do", common::OrNull(steps_first || !outcome.left_to_do.empty(),
                                        steps_first.value_or(outcome.left_to_do))}};
}

std::string MoveReport::Text() const {
  if (steps_first)
    return Say(*steps_first) + SayLine("Nothing was changed. Then type this command again.");
  if (!done) return SayLine("This was a dry run. Nothing was changed.");
  std::string text;
  for (const office::PlannedSource& one : plan.sources)
    text += SayLine("The agent records {source} from {place}.", one.source, one.place);
  return text + Say(office::LateAboveText(plan.Displaced())) + Say(done->left_to_do) + next;
}

Result<MoveReport> RunSpseIsHere(Context* context, const office::NamedPlaces& named, bool dry_run) {
  const office::DatabaseOptions& database = named.database;
  if (!database.dsn.empty() && (!database.name.empty() || !database.port.empty()))
    return WrongUsage(Msg("--dsn already names the database and its port"), Msg());
  if (database.name == office::kNoSourceAnswer || named.folder == office::kNoSourceAnswer) {
    return WrongUsage(Msg("--spse-is-here moves a source, but does not remove one"),
                      Msg("leave that option out"));
  }
  return PlanAndMove(context, named, dry_run);
}

}  // namespace kembar::ctl

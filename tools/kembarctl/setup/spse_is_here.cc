// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/setup/spse_is_here.h"

#include "tools/kembarctl/base/next_step.h"
#include "tools/office/move/move.h"
#include "tools/office/move/plan_text.h"
#include "tools/office/site/protect.h"
#include "tools/office/switching/failover.h"
#include "tools/office/switching/late_data.h"
#include "tools/office/switching/split_brain.h"

namespace kembar::ctl {
namespace {

common::Json MovePlanJson(const office::MovePlan& plan) {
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
  return {{"sources", common::ListOf(plan.sources, source)},
          {"taken_back_from", common::OrNull(!plan.other_site.empty(), plan.other_site)},
          {"displaced", std::move(displaced)},
          {"in_doubt", common::ListOf(plan.doubts, office::DoubtEvidenceJson)},
          {"done", false},
          {"dropped_slot", nullptr},
          {"left_to_do", nullptr}};
}

// The command cannot go on before people have done something on another machine.
Answer AnswerWithStepsElsewhere(common::Json json, const Msg& steps) {
  json["left_to_do"] = steps;
  return {std::move(json),
          Stack({Fixed(steps), Line("Nothing was changed. Then type this command again.")}),
          kExitFailed};
}

Result<Answer> PlanAndMove(Context* context, const office::NamedPlaces& named, bool dry_run) {
  ASSIGN_OR_RETURN(const office::MovePlan plan, office::PlanMove(context->handle, named));
  common::Json json = MovePlanJson(plan);
  Note(office::DifferencesText(plan));
  if (plan.database && !plan.database->to_run_there.empty())
    return AnswerWithStepsElsewhere(std::move(json), plan.database->to_run_there);
  Note(office::MovePlanText(plan));
  if (!plan.diverged.empty() && plan.diverged != plan.site)
    return AnswerWithStepsElsewhere(std::move(json), office::StepsAtOtherSite(plan));
  if (dry_run) return Answer{std::move(json), Line("This was a dry run. Nothing was changed.")};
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
  json.update({{"done", true},
               {"dropped_slot", common::OrNull(!done.dropped_slot.empty(), done.dropped_slot)},
               {"left_to_do", common::OrNull(!done.left_to_do.empty(), done.left_to_do)}});
  return Answer{std::move(json),
                Stack({Each("sources", Line("The agent records {source} from {place}.")),
                       Fixed(office::LateAboveText(plan.Displaced())), Fixed(done.left_to_do),
                       NextIsStatus(*context)})};
}

}  // namespace

Result<Answer> RunSpseIsHere(Context* context, const office::NamedPlaces& named, bool dry_run) {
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

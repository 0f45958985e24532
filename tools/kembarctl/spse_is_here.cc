// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/spse_is_here.h"

#include "tools/kembarctl/next_step.h"
#include "tools/office/move/move.h"
#include "tools/office/move/plan_text.h"
#include "tools/office/move/take_back.h"
#include "tools/office/site/protect.h"
#include "tools/office/switching/late_list.h"

namespace kembar::admin {
namespace {

Json MovePlanJson(const MovePlan& plan) {
  const auto source = [](const PlannedSource& one) -> Json {
    const PlaceDifference& found = one.facts.difference;
    return {{"source", one.source},      {"place", one.place},       {"moves", one.moves()},
            {"equal", found.same},       {"only_here", found.added}, {"only_in_log", found.missing},
            {"differing", found.changed}};
  };
  Json displaced = Json::array();
  for (const auto& [package, late] : plan.Displaced().Late()) {
    displaced.push_back(
        {{"package", package}, {"rows", late.rows}, {"files", late.files}, {"names", late.names}});
  }
  return {{"sources", ListOf(plan.sources, source)},
          {"taken_back_from", OrNull(!plan.other_site.empty(), plan.other_site)},
          {"displaced", std::move(displaced)},
          {"in_doubt", ListOf(plan.doubts, DoubtEvidenceJson)},
          {"done", false},
          {"dropped_slot", nullptr},
          {"left_to_do", nullptr}};
}

// The command cannot go on before people have done something on another machine.
Answer AnswerWithStepsElsewhere(Json json, const Msg& steps) {
  json["left_to_do"] = steps;
  return {std::move(json),
          Stack({Fixed(steps), Line("Nothing was changed. Then type this command again.")}),
          kExitFailed};
}

Result<Answer> PlanAndMove(Context* context, const NamedPlaces& named, bool dry_run) {
  ASSIGN_OR_RETURN(const MovePlan plan, PlanMove(context->handle, named));
  Json json = MovePlanJson(plan);
  Note(DifferencesText(plan));
  if (plan.database && !plan.database->to_run_there.empty())
    return AnswerWithStepsElsewhere(std::move(json), plan.database->to_run_there);
  Note(MovePlanText(plan));
  if (!plan.diverged.empty() && plan.diverged != plan.site)
    return AnswerWithStepsElsewhere(std::move(json), StepsAtOtherSite(plan));
  if (dry_run) return Answer{std::move(json), Line("This was a dry run. Nothing was changed.")};
  RETURN_IF_ERROR(context->terminal.Confirm(Msg("Type {} to continue:", {"here"}), "here"));
  const std::string reason = "the takeover is taken back";
  if (!plan.diverged.empty()) {
    RETURN_IF_ERROR(EndSplitBrain(plan.handle, plan.site, reason));
    Note(Msg("The sites have one log again."));
    return PlanAndMove(context, named, dry_run);
  }
  ASSIGN_OR_RETURN(MoveOutcome done, CarryOutMove(plan, reason));
  done.left_to_do += StepsAtOtherSite(plan);
  json.update({{"done", true},
               {"dropped_slot", OrNull(!done.dropped_slot.empty(), done.dropped_slot)},
               {"left_to_do", OrNull(!done.left_to_do.empty(), done.left_to_do)}});
  return Answer{std::move(json),
                Stack({Each("sources", Line("The agent records {source} from {place}.")),
                       Fixed(LateAboveText(plan.Displaced())), Fixed(done.left_to_do),
                       NextIsStatus(*context)})};
}

}  // namespace

Result<Answer> RunSpseIsHere(Context* context, const NamedPlaces& named, bool dry_run) {
  const DatabaseOptions& database = named.database;
  if (!database.dsn.empty() && (!database.name.empty() || !database.port.empty()))
    return WrongUsage(Msg("--dsn already names the database and its port"), Msg());
  if (database.name == kNothingOfIt || named.folder == kNothingOfIt) {
    return WrongUsage(Msg("--spse-is-here moves a source, but does not remove one"),
                      Msg("leave that option out"));
  }
  return PlanAndMove(context, named, dry_run);
}

}  // namespace kembar::admin

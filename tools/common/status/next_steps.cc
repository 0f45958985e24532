// SPDX-License-Identifier: Apache-2.0
#include "tools/common/status/next_steps.h"

#include <algorithm>

#include "replicator/health/diagnosis/steps.h"

namespace kembar::common {

SituationFacts FactsOfView(const LogView& view) {
  SituationFacts facts{.log = view.log,
                       .primary = view.primary,
                       .office = view.office,
                       .captures = !view.sources.empty(),
                       .names_log = view.names_log,
                       .primary_lost_data = view.primary_lost_data,
                       .here = view.here,
                       .takeover = view.takeover,
                       .shared_change = view.shared_change};
  const NodeRow* const best = BestMirror(view);
  for (const NodeRow& row : view.nodes) {
    const bool left_out = row.role == NodeRole::kLeftOut;
    if (!row.counts && !left_out && row.name != view.primary && &row != best) continue;
    facts.sites.insert(&row == best ? facts.sites.begin() : facts.sites.end(),
                       {row.name, row.answers(), left_out, row.hub, row.diverged,
                        row.versions_differ.has_value(), row.error});
  }
  for (const v1::SourceStatus& source : view.sources)
    facts.places[source.source()] = source.place();
  // An alarm that this version does not know needs a newer one, like an unknown state.
  for (const AlarmRow& row : view.alarms) {
    facts.alarms.push_back({row.alarm.value_or(Alarm{Condition::kStateUnknown}), row.nodes});
  }
  return facts;
}

Msg AdviceFor(const LogView& view, const AlarmRow& row) {
  if (!row.alarm) return {};
  const SituationFacts facts = FactsOfView(view);
  for (const Situation& one : SituationsOf(facts)) {
    const auto is_it = [&](size_t place) { return view.alarms[place].id == row.id; };
    if (!one.cause && row.alarm->Has(trait::kSiteSilent) && std::ranges::any_of(one.alarms, is_it))
      return AdviceOf(one.steps);
  }
  return AdviceOf(StepsOfAlarm(facts, {*row.alarm, row.nodes}));
}

Json StepsJson(const std::vector<NextStep>& steps) {
  return ListOf(steps, [](const NextStep& step) -> Json {
    const RunbookEntry* const page = FindInRunbook(step.page);
    return {{"when", OrNull(!step.when.empty(), step.when.English())},
            {"at", OrNull(!step.at.empty(), step.at)},
            {"text", step.text.English()},
            {"command", OrNull(!step.command.empty(), step.command)},
            {"page", page == nullptr ? Json() : Json(page->Address())}};
  });
}

Msg StepsText(const std::vector<NextStep>& steps) {
  if (steps.empty()) return {};
  return Msg("Next: {}", {Msg::Join(StepLines(steps), "\n")}) + "\n";
}

}  // namespace kembar::common

// SPDX-License-Identifier: Apache-2.0
#include "tools/common/status/next_steps.h"

#include <algorithm>

namespace kembar::admin {

std::vector<Situation> SituationsIn(const LogView& view) {
  SituationFacts facts{.log = view.log,
                       .primary = view.primary,
                       .office = view.office,
                       .captures = !view.sources.empty(),
                       .names_log = view.names_log};
  const NodeRow* const best = BestMirror(view);
  for (const NodeRow& row : view.nodes) {
    const bool left_out = row.role == NodeRole::kLeftOut;
    if (!row.counts && !left_out && row.name != view.primary && &row != best) continue;
    facts.sites.insert(&row == best ? facts.sites.begin() : facts.sites.end(),
                       {row.name, row.answers(), left_out, row.hub, row.diverged});
  }
  for (const v1::SourceStatus& source : view.sources)
    facts.places[source.source()] = source.place();
  // An alarm that this version does not know needs a newer one, like an unknown state.
  for (const AlarmRow& row : view.alarms) {
    facts.alarms.push_back({row.alarm.value_or(Alarm{Condition::kStateUnknown}), row.nodes});
  }
  return SituationsOf(facts);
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

}  // namespace kembar::admin

// SPDX-License-Identifier: Apache-2.0
// next_steps.h — the diagnosis of a log (replicator/health/diagnosis/situation.h), from the answers
// of all nodes.
//
// Pure.
#pragma once

#include <vector>

#include "replicator/health/diagnosis/situation.h"
#include "tools/common/status/log_view.h"

namespace kembar::common {

SituationFacts FactsOfView(const LogView& view);
// Their `alarms` are places in `view.alarms`.
inline std::vector<Situation> SituationsIn(const LogView& view) {
  return SituationsOf(FactsOfView(view));
}
// The key `advice`: the steps for one alarm, as a line. Empty: this version does not know it.
Msg AdviceFor(const LogView& view, const AlarmRow& row);
// The key `next`.
Json StepsJson(const std::vector<NextStep>& steps);
// "Next: " and the steps, with a line break at the end. Empty: there are none.
Msg StepsText(const std::vector<NextStep>& steps);

}  // namespace kembar::common

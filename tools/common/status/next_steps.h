// SPDX-License-Identifier: Apache-2.0
// next_steps.h — the situation of a log (replicator/health/situation.h), by the answers of all
// nodes.
//
// Pure.
#pragma once

#include <vector>

#include "replicator/health/situation.h"
#include "tools/common/status/log_view.h"

namespace kembar::admin {

// Their `alarms` are places in `view.alarms`.
std::vector<Situation> SituationsIn(const LogView& view);
// The key `next`.
Json StepsJson(const std::vector<NextStep>& steps);
// "Next: " and the steps, with a line break at the end. Empty: there are none.
Msg StepsText(const std::vector<NextStep>& steps);

}  // namespace kembar::admin

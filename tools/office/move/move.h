// SPDX-License-Identifier: Apache-2.0
// move.h — carries out the plan of `protect --spse-is-here` (plan.h).
//
// It keeps no journal. After an interruption, a new plan has the steps that are left: agent.toml is
// written only when the old place is no longer needed, and the log shows whether a source has
// moved.
//
// Thread-safety: none.
#pragma once

#include <string>

#include "tools/office/move/plan.h"

namespace kembar::office {

struct MoveOutcome {
  std::string dropped_slot = {};  // empty: none
  Msg left_to_do = {};            // for people, at the old place
};
// `reason` is recorded with a change of the primary site.
Result<MoveOutcome> CarryOutMove(const MovePlan& plan, const std::string& reason);

}  // namespace kembar::office

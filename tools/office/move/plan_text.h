// SPDX-License-Identifier: Apache-2.0
// plan_text.h — what `protect --spse-is-here` tells a person before it asks, and why it refuses.
//
// Thread-safety: none.
#pragma once

#include <string>

#include "tools/office/move/plan.h"

namespace kembar::office {

// For each source: what its place lacks, and what the log lacks.
Msg DifferencesText(const MovePlan& plan);
// The evidence of each open alarm `source-in-doubt`, and the commands for the likely databases.
Msg DoubtsText(const MovePlan& plan);
// Empty: no commit waits for the agent.
Msg SynchronousCommitText(const MovePlan& plan);
// What the command will change.
Msg MovePlanText(const MovePlan& plan);
// What the people of the site that had taken over must type; empty: no takeover is taken back.
Msg StepsAtOtherSite(const MovePlan& plan);

// OK: the verdict is no refusal.
Status RefusalOfMove(const MovePlan& plan, const PlannedSource& source, MoveVerdict verdict);
Status RefusalOfSynchronousCommit(const MovePlan& plan);
Status RefusalOfWarmStandby(const std::string& place);

}  // namespace kembar::office

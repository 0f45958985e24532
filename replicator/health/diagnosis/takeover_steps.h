// SPDX-License-Identifier: Apache-2.0
// takeover_steps.h — the steps for an alarm that the last takeover explains. The cause is known
// then, so the steps for the other causes are left out.
//
// Pure.
#pragma once

#include "replicator/health/conditions/remedy.h"
#include "replicator/health/diagnosis/situation.h"

namespace kembar {

// Null: the usual steps of the alarm apply.
const FixedList<StepRow, 7>* StepsAfterTakeover(const SituationFacts& facts, const Alarm& alarm);

}  // namespace kembar

// SPDX-License-Identifier: Apache-2.0
// causes.h — what to do about each cause. One remedy serves all alarms that name the cause, and all
// checks of `doctor` that find it.
//
// Pure.
#pragma once

#include "replicator/health/conditions/conditions.h"

namespace kembar {

// The condition of the steps for a PostgreSQL that fails at its start.
inline constexpr MsgPattern kDoesNotStart("it does not start");

// Null: this cause has none. A remedy without steps only gives the cause its layer.
const Remedy* RemedyOfCause(Cause cause);
// That of the alarm's cause, if it has steps. Otherwise that of its condition.
const Remedy& RemedyOf(const Alarm& alarm);

}  // namespace kembar

// SPDX-License-Identifier: Apache-2.0
// round.h — one run of kembar-notify: tells each receiver what it has not heard yet. What could not
// be delivered is sent again at the next run, and is an alarm for the other receivers.
#pragma once

#include "tools/notify/config.h"
#include "tools/notify/state.h"

namespace kembar::notify {

// Afterwards, state->undelivered has the receivers that were not reached. Servers are asked at the
// same time, so that a silent one holds up no other.
void RunRound(const NotifierConfig& config, Observation seen, int64_t now, NotifyState* state);
// Sends each receiver the test message. Returns the state of a notifier that has sent only this.
NotifyState RunTest(const NotifierConfig& config, int64_t now);

}  // namespace kembar::notify

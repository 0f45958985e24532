// SPDX-License-Identifier: Apache-2.0
// receiver_scope.h — what a receiver with `logs` may know: these logs, and the faults of the site
// itself.
//
// His news and his messages are made from nothing else, so they cannot tell of another office.
//
// Pure.
#pragma once

#include <string>
#include <vector>

#include "tools/notify/state.h"

namespace kembar::notify {

struct ReceiverScope {
  NotifyState state;  // of all that is remembered, only the alarms
  Observation seen;
};

// Without `logs`, it has everything.
ReceiverScope ScopeOfReceiver(const std::vector<std::string>& logs, const NotifyState& state,
                              const Observation& seen);

// What this receiver is to be told. He forgets the alarms that are no longer in his scope.
News NewsInScope(const ReceiverScope& scope, const std::string& receiver, int64_t now,
                 NotifyState* state);

}  // namespace kembar::notify

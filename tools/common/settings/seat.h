// SPDX-License-Identifier: Apache-2.0
// seat.h — where this process runs, in the words of a writer's claim (replicator/schema/writer.h).
//
// Thread-safety: any thread.
#pragma once

#include <string>

#include "replicator/schema/writer.h"

namespace kembar {

// The identity of a machine must not be shown to others, so only its hash gets into the log.
std::string SeatFingerprint(const std::string& a, const std::string& b);
// The item in which the agent at this seat says that it may not record the source.
std::string RefusedItem(const std::string& source, const Seat& seat);
// Without a place and an object.
Seat SeatOfThisProcess();
// Whether this process of this machine has that seat. It may run in a container.
bool IsSeatOfProcess(const Seat& seat, int process);
// True only if that is certain. A reload ends a capture before it starts the next one.
bool HasEnded(const Seat& other, const Seat& self);

}  // namespace kembar

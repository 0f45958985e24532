// SPDX-License-Identifier: Apache-2.0
// free_memory.h — returns the memory that a program has freed to the operating system.
//
// The allocator would keep it. Then the buffers of each initial sync, audit and count would stay
// resident for ever.
#pragma once

#include "node/service/workers.h"

namespace kembar {

// Does that every few seconds on one of these threads, until they stop.
void KeepReturningFreeMemory(Workers* workers);
// From now on, the process does that at each free, which is slower. Otherwise small objects break
// up the freed space of a very large value, and its next copy needs new memory.
void ReturnFreeMemoryAtOnce();

}  // namespace kembar

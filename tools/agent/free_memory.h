// SPDX-License-Identifier: Apache-2.0
// free_memory.h — returns the memory that the agent has freed to the operating system.
//
// The allocator would keep it. Then the buffers of each copy and audit would stay resident for
// ever, and so would each table of rows that a larger one has replaced.
//
// Thread-safety: it needs a thread of its own.
#pragma once

#include <stop_token>

namespace kembar::agent {

// Works until `stop`.
void ReturnFreeMemory(const std::stop_token& stop);

}  // namespace kembar::agent

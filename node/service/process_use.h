// SPDX-License-Identifier: Apache-2.0
// process_use.h — how many threads and how much memory this process uses now. gRPC 1.51 limits
// both, but does not say how much of a limit is used.
//
// Thread-safety: any thread.
#pragma once

#include <cstdint>

namespace kembar {

struct ProcessUse {
  uint64_t threads = 0;
  uint64_t resident_bytes = 0;
  bool no_descriptors = false;  // then the numbers cannot be read, and are 0
};
ProcessUse ReadProcessUse();

}  // namespace kembar

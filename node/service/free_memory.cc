// SPDX-License-Identifier: Apache-2.0
#include "node/service/free_memory.h"

#include <gperftools/malloc_extension_c.h>

#include <chrono>
#include <cstddef>

// A build with sanitizers has another allocator.
#pragma weak MallocExtension_SetNumericProperty
#pragma weak MallocExtension_ReleaseFreeMemory

namespace kembar {

void KeepReturningFreeMemory(Workers* workers) {
  constexpr std::chrono::seconds kReturnEvery{3};
  constexpr size_t kThreadCachesBytes = size_t{4} << 20;  // the default is 32 MiB
  if (&MallocExtension_ReleaseFreeMemory == nullptr) return;
  MallocExtension_SetNumericProperty("tcmalloc.max_total_thread_cache_bytes", kThreadCachesBytes);
  workers->Every(kReturnEvery, [] { MallocExtension_ReleaseFreeMemory(); });
}

void ReturnFreeMemoryAtOnce() {
  if (&MallocExtension_SetNumericProperty != nullptr)
    MallocExtension_SetNumericProperty("tcmalloc.aggressive_memory_decommit", 1);
}

}  // namespace kembar

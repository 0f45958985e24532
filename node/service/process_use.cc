// SPDX-License-Identifier: Apache-2.0
// process_use.cc — see process_use.h.
#include "node/service/process_use.h"

#include <fstream>
#include <string>

#include "node/service/fd.h"

namespace kembar {

ProcessUse ReadProcessUse() {
  ProcessUse use{.no_descriptors = !MakeSignal().ok()};
  std::ifstream status("/proc/self/status");
  for (std::string word; status >> word;) {
    if (word == "Threads:") status >> use.threads;
    if (word == "VmRSS:" && status >> use.resident_bytes) use.resident_bytes <<= 10U;
  }
  return use;
}

}  // namespace kembar

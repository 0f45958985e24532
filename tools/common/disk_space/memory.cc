// SPDX-License-Identifier: Apache-2.0
#include "tools/common/disk_space/memory.h"

#include <sstream>

#include "replicator/text/texts.h"

namespace kembar::common {

Status CheckAgentMemory(uint64_t rows, uint64_t files, const std::string& meminfo) {
  constexpr uint64_t kFixedBytes = 200'000'000, kRowBytes = 50, kFileBytes = 700;
  std::istringstream words(meminfo);
  std::string word;
  while (words && word != "MemAvailable:") words >> word;
  uint64_t available_kib = 0;
  if (!(words >> available_kib))
    return {Code::kNotFound, Msg("the free memory of this server is not known")};
  const uint64_t needed = kFixedBytes + rows * kRowBytes + files * kFileBytes;
  if (needed <= available_kib << 10) return {};
  return {Code::kFull,
          Msg("the agent needs about {} of memory, and this server has {} free",
              {BytesMsg(needed), BytesMsg(available_kib << 10)}),
          Msg("give the server more memory, so that SPSE keeps what it needs")};
}

}  // namespace kembar::common

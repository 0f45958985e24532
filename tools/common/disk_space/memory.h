// SPDX-License-Identifier: Apache-2.0
// memory.h — decides whether the agent fits into the memory of SPSE's server.
//
// Pure.
#pragma once

#include <cstdint>
#include <string>

#include "replicator/base/status.h"

namespace kembar::common {

// `meminfo` is the text of /proc/meminfo. kFull: the agent does not fit. kNotFound: that text does
// not say how much is available.
Status CheckAgentMemory(uint64_t rows, uint64_t files, const std::string& meminfo);

}  // namespace kembar::common

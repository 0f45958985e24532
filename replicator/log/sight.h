// SPDX-License-Identifier: Apache-2.0
// sight.h — how far a caller sees a log. While its mirror is silent, a primary *runs ahead*: it
// acknowledges and shows records that only its own disk has, to callers that ask for that. These
// records are not committed (docs/internals/protocol.md, "Running ahead").
#pragma once

#include <cstdint>

namespace kembar {

enum class Sight : uint8_t {
  kCommitted,  // up to the commit index
  kLocal,      // up to the local index, which is at least the commit index
};

}  // namespace kembar

// SPDX-License-Identifier: Apache-2.0
// feature.h — what the other site must understand before this one may use it.
//
// Thread-safety: pure functions and values.
#pragma once

#include <cstdint>
#include <utility>

namespace kembar {

// Each has the number of the first protocol with it (replicator/schema/protocols.h).
enum class Feature : uint8_t {
  kRunningAhead = 7,  // it takes over although contents of its records are still on their way
};

constexpr bool Understands(uint32_t newest_protocol, Feature feature) {
  return newest_protocol >= std::to_underlying(feature);
}

}  // namespace kembar

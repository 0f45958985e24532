// SPDX-License-Identifier: Apache-2.0
// noise.h — random bytes that do not compress; the same seed gives the same bytes.
#pragma once

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <random>
#include <string>

namespace kembar {

inline std::string Noise(uint64_t seed, size_t bytes) {
  std::mt19937_64 random(seed);
  std::string noise(bytes, '\0');
  for (size_t at = 0; at < bytes; at += sizeof(uint64_t)) {
    const uint64_t word = random();
    std::memcpy(noise.data() + at, &word, std::min(sizeof word, bytes - at));
  }
  return noise;
}

}  // namespace kembar

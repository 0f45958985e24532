// SPDX-License-Identifier: Apache-2.0
// spare_used.h — how much of its spare disk space a full log has used
// (docs/internals/operating-rules.md).
//
// A site may be full for months, and must then still take a deletion or a signature. So what was
// used is forgotten again, but so slowly that nobody can fill the disk with it.
//
// Pure.
#pragma once

#include <algorithm>
#include <cstdint>

namespace kembar {

class SpareSpaceUsed {
 public:
  uint64_t At(int64_t now_ms) const {
    constexpr double kWeekMs = 7 * 86'400'000.0;
    const double weeks = static_cast<double>(now_ms - added_ms_) / kWeekMs;
    return bytes_ - std::min(bytes_, static_cast<uint64_t>(weeks * static_cast<double>(a_week_)));
  }
  void Add(uint64_t bytes, uint64_t limit, int64_t now_ms) {
    constexpr uint64_t kAWeekMax = uint64_t{64} << 20;
    bytes_ = At(now_ms) + bytes;
    a_week_ = std::min(limit, kAWeekMax);
    added_ms_ = now_ms;
  }

 private:
  uint64_t bytes_ = 0;
  uint64_t a_week_ = 0;  // how many of them are forgotten in a week
  int64_t added_ms_ = 0;
};

}  // namespace kembar

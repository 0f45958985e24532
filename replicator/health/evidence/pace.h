// SPDX-License-Identifier: Apache-2.0
// pace.h — how long a copy will still take, at the rate of its last minutes.
//
// Pure. Thread-safety: none.
#pragma once

#include <cstdint>
#include <vector>

namespace kembar {

class CopyPace {
 public:
  static constexpr int64_t kWindowUs = 300'000'000;

  // Notes that so many more bytes have crossed the link.
  void Add(uint64_t bytes, int64_t now_us);
  // 0: not known, because the copy has only just begun, or is stalled.
  int64_t SecondsFor(uint64_t bytes, int64_t now_us) const;

 private:
  struct Sample {
    int64_t time_us = 0;
    uint64_t total = 0;
  };
  std::vector<Sample> samples_;  // the oldest first
  uint64_t total_ = 0;
};

}  // namespace kembar

// SPDX-License-Identifier: Apache-2.0
// copy_window.h — flow control: how far a copy of tables may get ahead of the link.
//
// All sources share one log. So uploads and reports wait behind the rows that a copy has sent, and
// the mirror is behind by that time. The copy therefore sends only what a few seconds can carry.
//
// Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>

namespace kembar::agent {

class CopyWindow {
 public:
  // Call it for each batch of the session, also outside a copy.
  void NoteSent(uint64_t bytes) { sent_ += bytes; }
  // Whether `bytes` more may be sent while `waiting` bytes are not acknowledged.
  bool HasCapacity(int64_t now_ms, uint64_t waiting, uint64_t bytes) {
    samples_.push_back({now_ms, sent_ - waiting});
    while (now_ms - samples_.front().ms > kCarriedWithinMs) samples_.pop_front();
    const uint64_t carried = samples_.back().acknowledged - samples_.front().acknowledged;
    return waiting == 0 || waiting + bytes <= std::max(carried, kBytesMin);
  }

 private:
  static constexpr int64_t kCarriedWithinMs = 3'000;
  static constexpr uint64_t kBytesMin = uint64_t{256} << 10;
  struct Sample {
    int64_t ms;
    uint64_t acknowledged;
  };
  uint64_t sent_ = 0;
  std::deque<Sample> samples_;
};

}  // namespace kembar::agent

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
  bool HasRoom(int64_t now_ms, uint64_t waiting, uint64_t bytes) {
    looks_.push_back({now_ms, sent_ - waiting});
    while (now_ms - looks_.front().ms > kCarriedWithinMs) looks_.pop_front();
    const uint64_t carried = looks_.back().acknowledged - looks_.front().acknowledged;
    return waiting == 0 || waiting + bytes <= std::max(carried, kBytesMin);
  }

 private:
  static constexpr int64_t kCarriedWithinMs = 3'000;
  static constexpr uint64_t kBytesMin = uint64_t{256} << 10;
  struct Look {
    int64_t ms;
    uint64_t acknowledged;
  };
  uint64_t sent_ = 0;
  std::deque<Look> looks_;
};

}  // namespace kembar::agent

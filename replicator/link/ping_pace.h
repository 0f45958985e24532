// SPDX-License-Identifier: Apache-2.0
// ping_pace.h — decides when one end of a link sends a ping.
//
// A ping has two jobs. It shows that this end is alive, and its acknowledgement shows how old the
// peer's packets are. But so does every other message. And it lets both nodes compare their clocks,
// which is news only after one of them was set.
//
// Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <cstdlib>

namespace kembar::link {

class PingPace {
 public:
  struct Clocks {
    int64_t wall_us = 0;
    int64_t peer_ahead_us = 0;  // by the peer's last ping
  };

  // This end is never silent for longer than `every_ms`.
  explicit PingPace(int64_t every_ms) : every_ms_(every_ms) {}

  // Nobody acknowledges a packet without a body, so it replaces no ping.
  void NoteWrite(int64_t now_ms, bool has_body = true) {
    wrote_ms_ = now_ms;
    if (has_body) spoke_ms_ = now_ms;
  }

  // Whether this end has written nothing for so long that the link is not at work.
  bool IsIdle(int64_t now_ms) const { return now_ms - wrote_ms_ >= kIdleMs; }

  // Whether a ping must leave now. If so, it counts as sent.
  bool TakeTurn(int64_t now_ms, const Clocks& now) {
    const int64_t waited_ms = now_ms - pinged_ms_;
    const bool was_set =
        std::abs((now.wall_us - last_sent_.wall_us) / 1'000 - waited_ms) > kClockNewsMs ||
        std::abs(now.peer_ahead_us / 1'000 - last_sent_.peer_ahead_us / 1'000) > kClockNewsMs;
    if (now_ms - spoke_ms_ < every_ms_ && waited_ms < kPeriodsMax * every_ms_ && !was_set) {
      return false;
    }
    wrote_ms_ = spoke_ms_ = pinged_ms_ = now_ms;
    last_sent_ = now;
    return true;
  }

  // After this time, TakeTurn must be called again.
  int64_t PauseMs(int64_t now_ms) const {
    return std::clamp<int64_t>(spoke_ms_ + every_ms_ - now_ms, 1, every_ms_);
  }

 private:
  static constexpr int64_t kIdleMs = 80;
  static constexpr int64_t kClockNewsMs = 500;
  // A ping that was delayed shows too small a difference, so the clocks are compared again.
  static constexpr int64_t kPeriodsMax = 30;

  const int64_t every_ms_;
  int64_t wrote_ms_ = 0, spoke_ms_ = 0, pinged_ms_ = 0;
  Clocks last_sent_;
};

}  // namespace kembar::link

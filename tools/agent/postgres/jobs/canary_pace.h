// SPDX-License-Identifier: Apache-2.0
// canary_pace.h — decides whether a canary (heartbeat) gets a new time or is an echo.
//
// An echo writes the row as it is. It comes through the stream like any change, which proves that
// the stream works, and the capturer then has nothing to record. A new time reaches the log, where
// it tells the server from an older copy. So every other record of the capture is followed by one.
//
// Pure.
#pragma once

#include <cstdint>
#include <optional>

namespace kembar::agent {

class CanaryPace {
 public:
  explicit CanaryPace(int64_t every_s) : every_s_(every_s) {}

  // `batches`: how many the session has sent to the log.
  bool EchoIsEnough(int64_t now_ms, uint64_t batches) const {
    return every_s_ >= kEchoesFromS && renewed_ms_ && batches == batches_with_canary_ &&
           now_ms - *renewed_ms_ + every_s_ * 1'000 <= kRenewWithinMs;
  }
  void NoteRenewed(int64_t now_ms, uint64_t batches) {
    renewed_ms_ = now_ms;
    batches_with_canary_ = batches + 1;
  }

 private:
  // Somebody who has chosen a shorter period wants to see each canary at the other site.
  static constexpr int64_t kEchoesFromS = 30;
  // By default, a warm standby of any release warns when it has seen no transaction for 300 s.
  static constexpr int64_t kRenewWithinMs = 260'000;

  const int64_t every_s_;
  std::optional<int64_t> renewed_ms_;
  uint64_t batches_with_canary_ = 0;
};

}  // namespace kembar::agent

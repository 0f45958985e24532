// SPDX-License-Identifier: Apache-2.0
// silence_proof.h — decides whether a site that the operator calls lost may be left out. A wrong
// "yes" gives the log two primaries.
//
// The site is asked without pause: an attempt begins each second, on a new connection and with the
// whole patience. It is lost only if all of this is true:
// - No attempt was ever answered.
// - The attempts have gone on for the whole patience just before now. That time begins again after
//   a pause in them, as in a suspended process, and when a connection is closed from the far end.
//   It also begins again at a new sign of life, because on a slow link a site that has returned
//   connects long before it can answer. A server that hangs gives the same sign in each attempt, so
//   that sign is new only once.
// - A last attempt has begun after the verdict was demanded, and has had time to connect.
// An attempt that fails after the demand, as at a closed port, replaces the last two conditions.
// But another attempt that has a connection then gets the patience to end.
//
// Pure. Times are monotonic milliseconds.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "node/connection/probe.h"

namespace kembar::client {

class SilenceProof {
 public:
  enum class Verdict : uint8_t { kOpen, kLost, kAnswers };
  static constexpr int64_t kLastAttemptMs = 500;

  SilenceProof(int64_t patience_ms, int64_t now_ms);

  // When the next attempt must begin. Each of the other calls may change that.
  int64_t NextAttemptMs() const;
  // Returns the number of the attempt.
  uint64_t Begin(int64_t now_ms);
  void Notice(uint64_t attempt, SignOfLife sign, int64_t now_ms);
  void End(uint64_t attempt, bool answered, int64_t now_ms);

  // Nothing is lost before this call. Each call asks for a new last attempt.
  void Demand(int64_t now_ms);
  Verdict Judge(int64_t now_ms) const;

 private:
  struct Attempt {
    int64_t begun_ms = 0;
    bool connected = false;
  };

  bool HasPaused(int64_t now_ms) const { return now_ms - begun_ms_ > 2 * interval_ms_; }
  int64_t LastAttemptDueMs() const;
  void BeginPatience(int64_t now_ms);

  const int64_t patience_ms_, interval_ms_;
  int64_t since_ms_;  // the patience has begun
  int64_t begun_ms_;  // the newest attempt
  uint64_t attempts_ = 0;
  std::map<uint64_t, Attempt> pending_;
  std::map<SignOfLife, int64_t> seen_ms_;  // when each was last seen
  bool answered_ = false;
  // Unset: no verdict is demanded. Otherwise the first attempt that begins after the demand.
  std::optional<uint64_t> first_demanded_;
  int64_t demanded_ms_ = 0;
  std::optional<int64_t> last_attempt_ms_;
  bool has_failed_ = false;  // an attempt after the demand
};

}  // namespace kembar::client

// SPDX-License-Identifier: Apache-2.0
// rate_limit.h — limits how much of this node's bandwidth is used for catching up. The rate depends
// on the time of day.
//
// All links of a node share one object, because they share the network. A large message is sent
// whole, and the next one then waits, so the rate holds on average.
//
// The caller passes the time in. Thread-safety: every method from any thread.
#pragma once

#include <cstdint>
#include <vector>

#include "node/service/mutex.h"

namespace kembar {

// A limit that applies from `from_minute` of the day (local time) until just before `to_minute`,
// which may lie on the next day.
struct LinkLimit {
  int from_minute = 0;
  int to_minute = 0;
  uint64_t bytes_per_s = 0;       // the limit for records; must be above 0
  uint64_t blob_bytes_per_s = 0;  // the limit for contents of documents; 0: no limit
  bool operator==(const LinkLimit&) const = default;
};

// Whether at least one minute belongs to both.
bool Overlap(const LinkLimit& a, const LinkLimit& b);
bool Covers(const LinkLimit& limit, int minute);
// The limit that applies at this minute of the day; null: none.
const LinkLimit* LimitAt(const std::vector<LinkLimit>& limits, int minute);
// How many bytes of documents a second the links may send at this minute; 0: no limit.
uint64_t BlobLimitAt(const std::vector<LinkLimit>& limits, int minute);

class RateLimit {
 public:
  struct Time {
    int64_t mono_ms = 0;
    int minute_of_day = 0;
  };

  // `limits` must not overlap.
  explicit RateLimit(std::vector<LinkLimit> limits) : limits_(std::move(limits)) {}

  // The new limits apply from the next message on.
  void SetLimits(std::vector<LinkLimit> limits);

  // How long to wait before more may be sent; 0: send now.
  int64_t WaitMs(Time now);
  // Counts `bytes` that the caller sends now.
  void Take(uint64_t bytes, Time now);

 private:
  // The rate that applies now; 0: no limit. Bytes sent under another rate no longer count.
  uint64_t RateAt(Time now) REQUIRES(mutex_);

  Mutex mutex_;
  std::vector<LinkLimit> limits_ GUARDED_BY(mutex_);
  uint64_t rate_ GUARDED_BY(mutex_) = 0;
  // When the network will have carried, at this rate, all that was sent.
  int64_t busy_until_us_ GUARDED_BY(mutex_) = 0;
};

}  // namespace kembar

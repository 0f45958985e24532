// SPDX-License-Identifier: Apache-2.0
#include "node/service/rate_limit.h"

#include <algorithm>
#include <utility>

namespace kembar {
namespace {

// A caller waits at least 10 ms. It asks again after a second, because the limit may have changed.
constexpr int64_t kWaitMsMin = 10;
constexpr int64_t kWaitMsMax = 1'000;
constexpr int64_t kBurstMs = 1'000;  // the bytes of this much time may be sent at once

}  // namespace

bool Covers(const LinkLimit& limit, int minute) {
  if (limit.from_minute < limit.to_minute) {
    return minute >= limit.from_minute && minute < limit.to_minute;
  }
  return minute >= limit.from_minute || minute < limit.to_minute;
}

const LinkLimit* LimitAt(const std::vector<LinkLimit>& limits, int minute) {
  const auto limit = std::find_if(limits.begin(), limits.end(),
                                  [minute](const LinkLimit& one) { return Covers(one, minute); });
  return limit == limits.end() ? nullptr : &*limit;
}

bool Overlap(const LinkLimit& a, const LinkLimit& b) {
  return Covers(a, b.from_minute) || Covers(b, a.from_minute);
}

uint64_t BlobLimitAt(const std::vector<LinkLimit>& limits, int minute) {
  const LinkLimit* const limit = LimitAt(limits, minute);
  return limit == nullptr ? 0 : limit->blob_bytes_per_s;
}

void RateLimit::SetLimits(std::vector<LinkLimit> limits) {
  const MutexLock lock(&mutex_);
  limits_ = std::move(limits);
}

uint64_t RateLimit::RateAt(Time now) {
  const LinkLimit* const limit = LimitAt(limits_, now.minute_of_day);
  const uint64_t rate = limit == nullptr ? 0 : limit->bytes_per_s;
  if (std::exchange(rate_, rate) != rate) busy_until_us_ = 0;
  return rate;
}

int64_t RateLimit::WaitMs(Time now) {
  const MutexLock lock(&mutex_);
  if (RateAt(now) == 0) return 0;
  const int64_t wait_ms = busy_until_us_ / 1'000 - kBurstMs - now.mono_ms;
  return wait_ms < 0 ? 0 : std::clamp(wait_ms, kWaitMsMin, kWaitMsMax);
}

void RateLimit::Take(uint64_t bytes, Time now) {
  const MutexLock lock(&mutex_);
  const uint64_t rate = RateAt(now);
  if (rate == 0) return;
  busy_until_us_ = std::max(busy_until_us_, now.mono_ms * 1'000) +
                   static_cast<int64_t>(bytes * 1'000'000 / rate);
}

}  // namespace kembar

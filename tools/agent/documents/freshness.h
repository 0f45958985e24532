// SPDX-License-Identifier: Apache-2.0
// freshness.h — decides which changes may be only in the page cache, and need a sync.
//
// Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <optional>

#include "node/service/clock.h"

namespace kembar::documents {

class Freshness {
 public:
  // Linux writes a change back after about half a minute.
  static constexpr int64_t kFreshNs = 600 * kSecondNs;

  // Returns the oldest ctime that needs a sync. `uptime_ns` counts from the boot. Call it often:
  // after the wall clock was set, a ctime tells no age, so everything is fresh for a while.
  int64_t Since(int64_t wall_ns, int64_t uptime_ns) {
    constexpr int64_t kSlackNs = 2 * kSecondNs;  // some file systems round their times down
    const int64_t boot_ns = wall_ns - uptime_ns;
    if (std::abs(boot_ns - boot_ns_.value_or(boot_ns)) > kSlackNs)
      doubts_until_ns_ = uptime_ns + kFreshNs;
    boot_ns_ = boot_ns;
    if (uptime_ns < doubts_until_ns_) return INT64_MIN;
    return std::max(boot_ns - kSlackNs, wall_ns - kFreshNs);
  }

 private:
  std::optional<int64_t> boot_ns_;  // by the wall clock of the last call
  int64_t doubts_until_ns_ = 0;     // an uptime
};

}  // namespace kembar::documents

// SPDX-License-Identifier: Apache-2.0
// quota_allowance.h — how far records may exceed a quota. File contents stop at the quota.
#pragma once

#include <algorithm>
#include <cstdint>

namespace kembar {

// The last batch of contents may pass the quota by 8 MiB, and must not use the allowance up.
constexpr uint64_t QuotaAllowance(uint64_t quota_bytes) {
  return std::min(quota_bytes, std::clamp(quota_bytes / 10, uint64_t{16} << 20, uint64_t{1} << 30));
}

}  // namespace kembar

// SPDX-License-Identifier: Apache-2.0
// utc_time.h — reads a timestamptz as the server writes it. All of Kembar's sessions have the zone
// UTC.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "replicator/base/time.h"

namespace kembar::history {

// 0: the text is no such time.
inline int64_t UtcTimeUs(std::string_view text) {
  if (!text.ends_with("+00")) return 0;
  const Result<int64_t> time_us = ParseTime(std::string(text.substr(0, text.size() - 3)) + " UTC");
  return time_us.ok() ? *time_us : 0;
}

}  // namespace kembar::history

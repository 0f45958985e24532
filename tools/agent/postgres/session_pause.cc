// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/session_pause.h"

#include <algorithm>
#include <utility>

namespace kembar::agent {

std::chrono::milliseconds SessionPause::After(std::string failure, Reach reach) {
  constexpr std::chrono::milliseconds kFirst{200}, kShort{3'000}, kLong{60'000};
  // The same failure may name another process or another position in the WAL.
  std::erase_if(failure, [](char c) { return (c >= '0' && c <= '9') || (c >= 'A' && c <= 'F'); });
  const bool repeats = std::exchange(failure_, failure) == failure;
  if (reach == Reach::kWorked) pause_ = {};
  pause_ = std::clamp(2 * pause_, kFirst, repeats && reach == Reach::kBegun ? kLong : kShort);
  return pause_;
}

}  // namespace kembar::agent

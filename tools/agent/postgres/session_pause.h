// SPDX-License-Identifier: Apache-2.0
// session_pause.h — the backoff between a failed session and the next one.
//
// Pure.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

namespace kembar::agent {

// A session that cannot begin costs nothing, and is tried every few seconds. One that has begun
// may read the whole database, so the pause grows to a minute while its failure repeats.
class SessionPause {
 public:
  enum class Reach : uint8_t { kNotBegun, kBegun, kWorked };
  std::chrono::milliseconds After(std::string failure, Reach reach);

 private:
  std::chrono::milliseconds pause_{0};
  std::string failure_;
};

}  // namespace kembar::agent

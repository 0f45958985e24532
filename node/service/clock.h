// SPDX-License-Identifier: Apache-2.0
// clock.h — the two clocks of a process. The steady one only goes forward: use it for waits and
// pauses. The wall clock is for timestamps that people or other machines read; it may jump.
//
// Thread-safety: any thread.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>

#include "replicator/base/cause.h"
#include "replicator/base/status.h"

namespace kembar {

inline constexpr int64_t kMsNs = 1'000'000;
inline constexpr int64_t kSecondNs = 1'000 * kMsNs;

inline int64_t MonoNs() {
  return std::chrono::duration_cast<std::chrono::nanoseconds>(
             std::chrono::steady_clock::now().time_since_epoch())
      .count();
}
inline int64_t MonoUs() { return MonoNs() / 1'000; }
inline int64_t MonoMs() { return MonoNs() / kMsNs; }

// The wall clock counts from 1970 UTC.
inline int64_t WallNs() {
  return std::chrono::duration_cast<std::chrono::nanoseconds>(
             std::chrono::system_clock::now().time_since_epoch())
      .count();
}
inline int64_t WallUs() { return WallNs() / 1'000; }

// Compares this wall clock with that of another node, which was asked and answered at these times.
// The time that the answer took never counts as a difference.
inline Status CheckClock(const std::string& node, int64_t its_us, int64_t asked_us,
                         int64_t answered_us) {
  constexpr int64_t kApartUsMax = 2'000'000;
  const int64_t behind_us = its_us - answered_us;
  const int64_t ahead_us = asked_us - its_us;
  const int64_t apart_us = std::max(behind_us, ahead_us);
  if (apart_us <= kApartUsMax) return {};
  return Status(Code::kPrecondition,
                Msg("the clock of this server is {} s {} that of {}",
                    {apart_us / 1'000'000, behind_us > 0 ? Msg("behind") : Msg("ahead of"), node}),
                Msg("on the server whose clock is wrong"))
      .Because(Cause::kClockWrong)
      .Fix("timedatectl set-ntp true");
}

// Returns the seconds since `start_ns`, a result of MonoNs(), rounded down to milliseconds.
inline double SecondsSince(int64_t start_ns) {
  const int64_t whole_ms = (MonoNs() - start_ns) / kMsNs;
  return static_cast<double>(whole_ms) / 1000;
}

}  // namespace kembar

// SPDX-License-Identifier: Apache-2.0
// lateness.h — the extra timeout for a silent peer on a link with high latency.
//
// TCP sends a lost packet again after the round trip and 200 ms, and doubles that time with each
// further loss. Nothing passes the lost packet meanwhile. With the default `silence_ms`, this
// allowance covers three losses in a row on a link with a round trip of 300 ms to one second.
//
// Pure.
#pragma once

#include <algorithm>
#include <cstdint>

namespace kembar::link {

class Lateness {
 public:
  // The shortest one counts, so that a full queue does not make a fast link seem slow. 0: not
  // known.
  void NoteRoundTrip(int64_t us) {
    if (us > 0 && (shortest_us_ == 0 || us < shortest_us_)) shortest_us_ = us;
  }

  int64_t ms() const {
    return std::clamp<int64_t>(kFactor * (shortest_us_ / 1'000 - kGoodLinkMs), 0, kMostMs);
  }

 private:
  static constexpr int64_t kGoodLinkMs = 100, kFactor = 12, kMostMs = 10'000;

  int64_t shortest_us_ = 0;
};

}  // namespace kembar::link

// SPDX-License-Identifier: Apache-2.0
// reader_clock.h — the clock for displayed text: which day is today, and how long ago something
// was. No decision reads this clock.
//
// Thread-safety: any thread.
#pragma once

#include <cstdint>

namespace kembar {

// The wall clock, unless a FixedReaderClock exists.
int64_t ReaderNowUs();

// While it exists, the same facts give the same text. Only one may exist at a time.
class FixedReaderClock {
 public:
  explicit FixedReaderClock(int64_t now_us);
  FixedReaderClock(const FixedReaderClock&) = delete;
  FixedReaderClock& operator=(const FixedReaderClock&) = delete;
  ~FixedReaderClock();
};

}  // namespace kembar

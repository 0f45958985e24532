// SPDX-License-Identifier: Apache-2.0
#include "node/service/reader_clock.h"

#include <atomic>

#include "node/service/clock.h"

namespace kembar {
namespace {

std::atomic<int64_t> fixed_reader_now_us = 0;  // 0: the clock runs

}  // namespace

int64_t ReaderNowUs() {
  const int64_t fixed_us = fixed_reader_now_us;
  return fixed_us != 0 ? fixed_us : WallUs();
}

FixedReaderClock::FixedReaderClock(int64_t now_us) { fixed_reader_now_us = now_us; }

FixedReaderClock::~FixedReaderClock() { fixed_reader_now_us = 0; }

}  // namespace kembar

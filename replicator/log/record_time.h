// SPDX-License-Identifier: Apache-2.0
// record_time.h — the timestamp of a record.
//
// A frame's `time_us` orders the log, so it never goes back. After a clock was ahead, it stalls
// until the clock reaches it, which may take years. It is therefore no time to show or to compare
// with. An ItemVersion carries the time of RecordTime.
//
// Pure.
#pragma once

#include <cstdint>

namespace kembar {

// When the record was appended, by the clock of its primary. It may be earlier than the time of the
// record before. Takes a Record, a RecordView or a v1::Record.
template <class AnyRecord>
int64_t RecordTime(const AnyRecord& record) {
  if constexpr (requires { record.clock_us(); }) {
    return record.clock_us() != 0 ? record.clock_us() : record.time_us();
  } else {
    return record.clock_us != 0 ? record.clock_us : record.time_us;
  }
}

}  // namespace kembar

// SPDX-License-Identifier: Apache-2.0
#include "replicator/log/time_search.h"

#include <algorithm>
#include <optional>

#include "replicator/log/record_time.h"

namespace kembar {
namespace {

// Record::time_us never falls. While the primary's clock is behind it, records repeat the last
// time_us (the log *stalls*), and have the clock's time in clock_us, which is otherwise 0.
// RecordTime is clock_us if that is set, and else time_us.
//
// Searches among the records up to `last`.
struct TimeSearch {
  // A binary search for the last record for which `holds` is true. The caller knows that it is true
  // for record `yes` (0: before the first record). Of the records after `yes`, those for which it
  // is true must come first.
  Result<uint64_t> LastThat(uint64_t yes, const std::function<bool(const Record&)>& holds) const {
    for (uint64_t no = last + 1; yes + 1 < no;) {
      const uint64_t middle = yes + (no - yes) / 2;
      // For records that the disk has damaged, the next one decides.
      uint64_t next = middle;
      Result<Record> record = read(next);
      while (record.status().code() == Code::kCorrupt && ++next < no) {
        record = read(next);
      }
      if (next < no) RETURN_IF_ERROR(record.status());
      const bool is_before = next < no && holds(*record);
      (is_before ? yes : no) = is_before ? next : middle;
    }
    return yes;
  }

  // The time_us at which the log stalls, if a clock was set back at most `within_us` after the
  // record that follows `after`. The steps grow with the distance, so a stall is found if it has at
  // least one record for every 64 before it, or if it still lasts.
  Result<std::optional<int64_t>> FindStalledTime(uint64_t after, int64_t within_us) const {
    std::optional<int64_t> first_us;
    for (uint64_t at = after; at < last;) {
      at = std::min(last, at + 1 + (at - after) / 64);
      const Result<Record> record = read(at);
      if (record.status().code() == Code::kCorrupt) continue;
      RETURN_IF_ERROR(record.status());
      if (!first_us) first_us = record->time_us;
      if (record->time_us - *first_us > within_us) break;
      if (record->clock_us != 0) return std::optional(record->time_us);
    }
    return std::optional<int64_t>();
  }

  const RecordAtFn& read;
  uint64_t last;
};

}  // namespace

Result<uint64_t> SearchTime(const RecordAtFn& read, uint64_t last, int64_t time_us) {
  const TimeSearch search{read, last};
  int64_t before_us = 0;  // the time of the record that was found so far
  ASSIGN_OR_RETURN(uint64_t found, search.LastThat(0, [&](const Record& record) {
    if (record.time_us > time_us) return false;
    before_us = record.time_us;
    return true;
  }));
  // The next records may be those of a clock that was ahead. After it was set back, all records
  // have one time_us until the clock reaches it, and only clock_us tells them apart.
  while (found < last) {
    ASSIGN_OR_RETURN(const std::optional<int64_t> stalled_us,
                     search.FindStalledTime(found, time_us - before_us));
    if (!stalled_us) break;
    // `ahead` is the last record before the stall. `by_clock` is the last one in the stall whose
    // own clock is not after `time_us`.
    ASSIGN_OR_RETURN(const uint64_t ahead, search.LastThat(found, [&](const Record& record) {
      return record.time_us < *stalled_us ||
             (record.time_us == *stalled_us && record.clock_us == 0);
    }));
    const int64_t earliest_us = before_us;
    ASSIGN_OR_RETURN(const uint64_t by_clock, search.LastThat(ahead, [&](const Record& record) {
      // A clock that shows an earlier time than before the jump is the one that is wrong.
      const int64_t at_us = RecordTime(record);
      if (record.time_us != *stalled_us || at_us < earliest_us || at_us > time_us) return false;
      before_us = at_us;
      return true;
    }));
    if (by_clock == ahead) break;
    found = by_clock;
  }
  return found;
}

}  // namespace kembar

// SPDX-License-Identifier: Apache-2.0
// doubt.h — what a capture reports about the application itself: when it last wrote, and whether it
// seems to have stopped using the other source (cross_check.h).
//
// Pure: value types.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace kembar {

// The application's last write to one source. Canaries do not count.
struct LastWrite {
  int64_t time_us = 0;  // 0: nothing is known
  bool seen = false;    // false: it has not written since `time_us`, and earlier times are unknown
  bool operator==(const LastWrite&) const = default;
};

// A directory's capture doubts the database, and a database's capture doubts the directories.
struct SourceDoubt {
  enum class Level : uint8_t { kNone, kNote, kAlarm };
  static constexpr size_t kFilesMax = 20;

  Level level = Level::kNone;
  int64_t since_us = 0;  // the first bid that has only one half; 0 without a note or an alarm
  int64_t limit_us = 0;  // the reported recovery point must not pass this time; 0: no limit
  // The alarm ended at this time. The limit stays until the other capture has come so far.
  int64_t ended_us = 0;
  uint64_t from = 0;  // the record from which a restarted agent reads again; 0: nothing is open
  std::vector<std::string> packages = {};  // with an alarm: they have files, but lack their rows
  // With an alarm: how many files lack their rows, or how many transactions lack their files.
  uint64_t unmatched = 0;
  std::vector<uint64_t> file_records = {};  // the records of the first of those files
  bool whole_bids_again = false;            // complete bids have followed the last of those files
  // This record has confirmed the other source during an alarm, and the application has not written
  // there since. If the alarm returns, it has the limit of the first one. 0: no such record.
  uint64_t confirmed_at = 0;
  int64_t first_limit_us = 0;
  bool operator==(const SourceDoubt&) const = default;
};

}  // namespace kembar

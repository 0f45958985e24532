// SPDX-License-Identifier: Apache-2.0
// log.h — questions about the logs, epochs and configurations of a State (model.h).
//
// Pure functions.
#pragma once

#include <algorithm>
#include <utility>

#include "tests/model/model.h"

namespace kembar::model {

constexpr int NumberOf(Epoch epoch) { return epoch >> 6; }
constexpr int DirectoryOf(Epoch epoch) { return epoch >> 3 & 7; }
constexpr int CountOf(Epoch epoch) { return epoch & 7; }
constexpr bool SamePrimary(Epoch a, Epoch b) { return a >> 3 == b >> 3; }

// A configuration: a bit for each directory that counts, two for each site; and the mode.
constexpr uint8_t MakeConfig(int voters, Mode mode) {
  return static_cast<uint8_t>(voters | static_cast<int>(mode) << 6);
}
constexpr uint8_t VotersOf(uint8_t config) { return config & 63; }
constexpr Mode ModeOf(uint8_t config) { return static_cast<Mode>(config >> 6); }

// The first record of the epoch in which the log ends.
inline uint8_t StartOf(const State& s, uint8_t log) {
  while (log != 0 && (s.records[log].flags & Record::kBegins) == 0) log = s.records[log].before;
  return log;
}

// Whether the record is in the log.
inline bool Holds(const State& s, uint8_t log, uint8_t record) {
  while (log > record) log = s.records[log].before;
  return log == record;
}

inline uint8_t Common(const State& s, uint8_t a, uint8_t b) {
  while (a != b) {
    uint8_t& later = a > b ? a : b;
    later = s.records[later].before;
  }
  return a;
}

// Whether one of the two went on, from where they part, on somebody's assurance.
inline bool MayPart(const State& s, uint8_t a, uint8_t b) {
  const uint8_t common = Common(s, a, b);
  for (uint8_t log : {a, b}) {
    for (; log != common; log = s.records[log].before) {
      if ((s.records[log].flags & (Record::kAssured | Record::kLater)) != 0) return true;
    }
  }
  return false;
}

inline uint8_t LengthOf(const State& s, uint8_t log) {
  uint8_t length = 0;
  for (; log != 0; log = s.records[log].before) ++length;
  return length;
}

// The later epoch counts first, then the longer log.
inline bool IsAhead(const State& s, uint8_t a, uint8_t b) {
  return std::pair(s.records[a].epoch, LengthOf(s, a)) >
         std::pair(s.records[b].epoch, LengthOf(s, b));
}

// Finds the last acknowledged record of this log. It skips records that another site acknowledged
// only later, on a false assurance, because the site that holds this log cannot know of that.
inline uint8_t LastCommitted(const State& s, uint8_t log) {
  constexpr int kHow = Record::kCommitted | Record::kLater;
  while (log != 0 && (s.records[log].flags & kHow) != Record::kCommitted) {
    log = s.records[log].before;
  }
  return log;
}

}  // namespace kembar::model

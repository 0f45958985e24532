// SPDX-License-Identifier: Apache-2.0
// restore_target.h — parses --as-of, and resolves it to a record of the log.
//
// Thread-safety: none. All but ResolveRestoreTarget is pure, except for the local time zone.
#pragma once

#include <string>

#include "tools/common/client/log_handle.h"

namespace kembar::restore {

inline constexpr char kLastGood[] = "last-good";
inline constexpr char kLastGoodFiles[] = "last-good-files";
inline constexpr char kNewest[] = "newest";

// The state that --as-of asks for.
struct RestoreTarget {
  enum class Kind {
    kNotGiven,       // the newest state, unless an incident is open
    kNewestState,    // the newest state, even while an incident is open
    kLastGoodState,  // the last good recovery point of an incident
    kGoodFiles,      // the newest state, but damaged files as they were before the incident
    kCut,            // the newest recovery point at which no document is missing
    kIndex,
    kTime,
    kInvalid,
  };
  Kind kind = Kind::kNotGiven;
  std::string text = {};  // as it was typed, for messages and for commands in hints
  v1::AsOf point = {};    // of kIndex and kTime
  bool has_zone = false;  // of kTime: the text names a time zone
  Status error = {};      // of kInvalid

  bool IsGiven() const { return kind != Kind::kNotGiven; }
  // By choice or by default.
  bool IsNewest() const { return kind == Kind::kNotGiven || kind == Kind::kNewestState; }
  bool IsLastGood() const { return kind == Kind::kLastGoodState; }
  bool IsLastGoodFiles() const { return kind == Kind::kGoodFiles; }
};

// Reads a keyword, or what ParseAsOf reads. ResolveRestoreTarget reports the error of an invalid
// target.
RestoreTarget ParseRestoreTarget(const std::string& text, int64_t now_us);
// Reads an index, or a time as ParseTime reads it, or as TimestampMsg prints it. A date means the
// end of that day, and an empty text means now. A time without a date is on the day of `now_us`.
Result<v1::AsOf> ParseAsOf(const std::string& text, int64_t now_us);
// Refuses a time in the future, which would restore the newest state. Returns a note that names the
// time zone, if the target is a time without one.
Result<Msg> CheckAsOf(const RestoreTarget& target, int64_t now_us);

// Finds the target in the log. `source` is as for FindCuts. The result is an index, or unset for
// the newest state. A time before the first record gives the index 0. kNotFound: no cut is whole.
Result<v1::AsOf> ResolveRestoreTarget(const client::LogHandle& handle, const RestoreTarget& target,
                                      const std::string& source);

}  // namespace kembar::restore

// SPDX-License-Identifier: Apache-2.0
// time.h — points in time as text, and back. They are microseconds since 1970 UTC.
//
// The machine's time zone is the one that TZ names, or else that of /etc/localtime.
// Thread-safety: functions may be called from any thread unless the environment is changed
// meanwhile.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "replicator/base/status.h"

namespace kembar {

inline constexpr int64_t kDayUs = int64_t{86'400} * 1'000'000;

// RFC 3339 in UTC, for programs and payloads: "2026-11-24T13:14:10.000678Z".
std::string JsonTime(int64_t time_us);

// For people, in the machine's zone: "2026-11-24 20:14:10 WIB". `form` is a format of strftime().
std::string FormatTime(int64_t time_us, const char* form = "%Y-%m-%d %H:%M:%S %Z");

// The minute of the day in the machine's zone, 0 to 1439.
int MinuteOfDay(int64_t time_us);

// Reads RFC 3339, or "YYYY-MM-DD[ HH:MM[:SS[.frac]]]" in the machine's zone. A day without a time
// means the beginning of that day. A time may be followed by WIB, WITA, WIT or UTC, so that this
// also reads what FormatTime writes. kInvalid for other texts, and for times that do not exist.
Result<int64_t> ParseTime(std::string_view text);

// Whether `text` is "YYYY-MM-DD" and the calendar has that day.
bool IsDate(std::string_view text);

}  // namespace kembar

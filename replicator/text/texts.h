// SPDX-License-Identifier: Apache-2.0
// texts.h — numbers, amounts, sites and times as people read them. Each is a message, because the
// languages write them differently.
//
// Pure functions, except for the machine's time zone (replicator/base/time.h).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/text/catalog.h"

namespace kembar {

// "1,285,340" or "1.285.340".
Msg CountMsg(uint64_t count);
// "1234567890" as "Rp 1,234,567,890". Sen are shown if there are any, and never rounded. Other text
// stays as it is.
Msg RupiahMsg(std::string_view decimal);
// The reverse: "1,285,340.50" and "Rp 1.285.340,50" as "1285340.50". Empty: it is not a number.
std::string PlainNumber(std::string_view text);
// "821 B", "14.9 kB", "800 MB": decimal units, at most one digit after the point, not rounded.
Msg BytesMsg(uint64_t bytes);
// A duration in its largest unit, rounded down: "41 s", "9 min", "26 days".
Msg DurationMsg(int64_t ms);
// Three letters for the months 1 to 12.
Msg MonthMsg(int month);
// "13:56:04 WIB" or "13.56.04 WIB"; if that is not the day of `now_us`, "17 Dec 2026 13:56:04 WIB".
Msg TimestampMsg(int64_t time_us, int64_t now_us);

// "tebo" as "Tebo": a site in a sentence.
std::string SiteName(std::string_view node);
// "Tebo", "Tebo and in Jambi", "Tebo, in Padang and in Jambi".
Msg InSites(const std::vector<std::string>& nodes);

// For a printer, which knows its reader.
inline std::string RupiahText(std::string_view decimal, Language language) {
  return TextIn(language, RupiahMsg(decimal));
}
inline std::string BytesText(uint64_t bytes, Language language) {
  return TextIn(language, BytesMsg(bytes));
}
inline std::string DurationText(int64_t ms, Language language) {
  return TextIn(language, DurationMsg(ms));
}
inline std::string TimestampText(int64_t time_us, int64_t now_us, Language language) {
  return TextIn(language, TimestampMsg(time_us, now_us));
}

}  // namespace kembar

// SPDX-License-Identifier: Apache-2.0
// texts.h — what people read on terminals and pages, in English and in Bahasa Indonesia: words,
// sentences, numbers and times.
//
// Programs write English. Translate finds the same text in a table (text_table.h). So a text
// stands in one place in both languages, and one that nobody has translated yet is still shown. The
// sentences of alarms have a table of their own (condition_table.h).
//
// Pure functions, except for the machine's time zone (replicator/base/time.h).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace kembar {

enum class Language : uint8_t { kIndonesian, kEnglish };

// The same text in both languages. Each "{}" in it stands for a value.
struct Words {
  std::string_view english;
  std::string_view indonesian;
  std::string_view In(Language language) const {
    return language == Language::kEnglish ? english : indonesian;
  }
};

// `english` is a text of the table, or an error, hint or note with values where the table has "{}".
// The parts of "doing: trouble" are translated one by one. What is not in the table stays English.
std::string Translate(std::string_view english, Language language);
// The reverse of Fill: the values at the placeholders of `pattern`; nothing if `text` differs.
std::optional<std::vector<std::string>> MatchText(std::string_view pattern, std::string_view text);
// Replaces each "{}" by a value. There must be as many values (CHECKed).
std::string Fill(std::string_view text, const std::vector<std::string>& values);
// How many "{}" there are.
size_t PlacesIn(std::string_view text);
// Returns all rows of the table, for tests.
std::vector<Words> AllTexts();

// Three letters for each month.
inline constexpr std::string_view kMonths = "Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec";

// "1285340" as "1,285,340" or "1.285.340".
std::string GroupDigits(std::string_view digits, Language language);
// "1234567890" as "Rp 1,234,567,890". Sen are shown if there are any, and never rounded. Other text
// is returned as it is.
std::string RupiahText(std::string_view decimal, Language language);
// "821 B", "14.9 kB", "800 MB": decimal units, at most one digit after the point, not rounded.
std::string BytesText(uint64_t bytes, Language language);
// "tebo" as "Tebo": a site in a sentence.
std::string SiteName(std::string_view node);
// "Tebo", "Tebo and in Jambi", "Tebo, in Padang and in Jambi".
std::string InSites(const std::vector<std::string>& nodes, Language language);
// A duration in its largest unit, rounded down: "41 s", "9 min", "26 days".
std::string DurationText(int64_t ms, Language language);
// "13:56:04 WIB" or "13.56.04 WIB"; if that is not the day of `now_us`, "17 Dec 2026 13:56:04 WIB".
std::string MomentText(int64_t time_us, int64_t now_us, Language language);

}  // namespace kembar

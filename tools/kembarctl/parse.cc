// SPDX-License-Identifier: Apache-2.0
// parse.cc — see parse.h.
#include "tools/kembarctl/parse.h"

#include <algorithm>
#include <cstdio>

#include "replicator/base/config_text.h"
#include "replicator/base/decimal.h"
#include "replicator/base/time.h"
#include "replicator/health/texts.h"

namespace kembar::ctl {

Result<Member> ParseMember(std::string_view text) {
  const std::string_view name = text.substr(0, text.find('='));
  const std::string_view address = text.substr(std::min(name.size() + 1, text.size()));
  const Result<HostPort> parsed = ParseHostPort(address);
  if (name.empty() || text.find_first_of(" \t,") != text.npos || !parsed.ok() ||
      parsed->port == 0) {
    return Status(Code::kInvalid, "\"" + std::string(text) + "\" is not NAME=HOST:PORT",
                  "for example tebo=10.1.2.3:7301");
  }
  return Member{.name = std::string(name), .address = std::string(address)};
}

std::string PlainNumber(std::string_view text) {
  if (text.starts_with("Rp")) text.remove_prefix(text.starts_with("Rp ") ? 3 : 2);
  const size_t first = std::min(text.find_first_of(".,"), text.size());
  const size_t last = text.find_last_of(".,");
  std::string sen;
  const bool only_groups = last != text.npos && first <= 3 && text[first] == text[last] &&
                           text.size() - last == 4;  // a separator and three digits
  if (last != text.npos && !only_groups) {
    sen = "." + std::string(text.substr(last + 1));
    text = text.substr(0, last);
  }
  std::string digits(text);
  if (first < text.size()) {
    const Language language = text[first] == ',' ? Language::kEnglish : Language::kIndonesian;
    std::erase(digits, text[first]);
    if (GroupDigits(digits, language) != text) return {};
  }
  return IsDecimal(digits + sen) ? digits + sen : std::string();
}

namespace {

// Returns 0 if no month has this name in any language.
int MonthNumber(std::string_view name) {
  for (const Language language : {Language::kEnglish, Language::kIndonesian}) {
    const size_t place = Translate(kMonths, language).find(name);
    if (name.size() == 3 && place % 4 == 0) return static_cast<int>(place / 4 + 1);
  }
  return 0;
}

// Rewrites "17 Dec 2026 13:56:04 WIB", "17 Des 2026 13.56.04 WIB" or "13:56:04 WIB" for ParseTime.
std::string Standard(std::string text, int64_t now_us) {
  int day = 0, year = 0, at = 0;
  char name[4] = "";
  std::string date = FormatTime(now_us, "%F ");
  if (std::sscanf(text.c_str(), "%2d %3s %4d %n", &day, name, &year, &at) == 3) {
    const int month = MonthNumber(name);
    if (month == 0) return text;
    char out[32];
    std::snprintf(out, sizeof out, "%04d-%02d-%02d ", year, month, day);
    date = out;
    text.erase(0, static_cast<size_t>(at));
  }
  if (text.size() < 5 || (text[2] != ':' && text[2] != '.')) return text;
  std::ranges::replace(text, '.', ':');
  return date + text;
}

}  // namespace

Result<v1::AsOf> ParseAsOf(const std::string& text, int64_t now_us) {
  v1::AsOf as_of;
  if (text.empty()) return as_of;
  if (const std::string number = PlainNumber(text); IsDigits(number)) {
    uint64_t index = 0;
    if (!ReadNumber(number, &index) || index == 0) {
      return Status(Code::kInvalid, "--as-of " + text + " is not the number of a record");
    }
    as_of.set_index(index);
    return as_of;
  }
  const Result<int64_t> time_us =
      ParseTime(IsDate(text) ? text + " 23:59:59.999999" : Standard(text, now_us));
  if (!time_us.ok()) {
    return Status(Code::kInvalid, "--as-of " + text + " is not a time",
                  "--as-of 2026-12-16 (the end of that day) or --as-of \"2026-12-16 14:30\"");
  }
  as_of.set_time_us(*time_us);
  return as_of;
}

}  // namespace kembar::ctl

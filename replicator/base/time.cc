// SPDX-License-Identifier: Apache-2.0
#include "replicator/base/time.h"

#include <algorithm>
#include <ctime>
#include <format>
#include <optional>
#include <utility>

#include "replicator/base/config_text.h"
#include "replicator/base/decimal.h"

namespace kembar {
namespace {

constexpr int64_t kSecondUs = 1'000'000;

std::time_t SecondsOf(int64_t time_us) {
  return time_us / kSecondUs - (time_us % kSecondUs < 0 ? 1 : 0);
}

std::tm LocalTime(int64_t time_us) {
  const std::time_t seconds = SecondsOf(time_us);
  std::tm parts{};
  tzset();
  localtime_r(&seconds, &parts);
  return parts;
}

// Whether `text` has a digit for each '0' of `form`, and otherwise the same characters.
bool HasForm(std::string_view text, std::string_view form) {
  return std::equal(text.begin(), text.end(), form.begin(), form.end(),
                    [](char c, char f) { return f == '0' ? c >= '0' && c <= '9' : c == f; });
}

// "2026-11-24 20:14:10". Nothing if there is no such day, or no such time of day.
std::optional<std::tm> ReadTimestamp(const std::string& text) {
  std::tm parts{};
  if (!HasForm(text, "0000-00-00 00:00:00") || text.starts_with("0000") ||
      ::strptime(text.c_str(), "%Y-%m-%d %H:%M:%S", &parts) == nullptr) {
    return std::nullopt;
  }
  std::tm real = parts;
  timegm(&real);  // turns 31 April into 1 May
  if (real.tm_mday != parts.tm_mday || real.tm_sec != parts.tm_sec) return std::nullopt;
  return parts;
}

// Returns minutes east of UTC, or nothing if `zone` is not a time zone.
std::optional<int> ZoneMinutes(std::string_view zone) {
  constexpr std::pair<std::string_view, int> kNames[] = {
      {"Z", 0}, {"z", 0}, {" UTC", 0}, {" GMT", 0}, {" WIB", 420}, {" WITA", 480}, {" WIT", 540}};
  for (const auto& [name, minutes] : kNames) {
    if (zone == name) return minutes;
  }
  if (zone.starts_with(' ')) zone.remove_prefix(1);
  const bool west = zone.starts_with('-');
  if (!west && !zone.starts_with('+')) return std::nullopt;
  // PostgreSQL writes "+07", and others write "+0700".
  std::string offset(zone.substr(1));
  if (offset.size() == 2) offset += "00";
  if (offset.size() == 4 && IsDigits(offset)) offset.insert(2, ":");
  const std::optional<int> minutes = ParseMinuteOfDay(offset);
  return minutes && west ? -*minutes : minutes;
}

// Seconds since 1970 UTC of a time in the machine's zone. Nothing if the zone skipped that time
// when the clock was put forward.
std::optional<int64_t> LocalSeconds(const std::tm& parts) {
  std::tm local = parts;
  local.tm_isdst = -1;
  local.tm_wday = -1;  // mktime sets it when it succeeds
  tzset();
  const std::time_t seconds = std::mktime(&local);
  const bool moved = local.tm_hour != parts.tm_hour || local.tm_min != parts.tm_min;
  if (local.tm_wday == -1 || moved) return std::nullopt;
  return seconds;
}

// See ParseTime. Returns nothing if `text` is not a time.
std::optional<int64_t> ReadTime(std::string_view text) {
  const std::string day(text.substr(0, 10));
  text.remove_prefix(day.size());
  const size_t zone_at = std::min(text.find_first_not_of("0123456789:.", 1), text.size());
  const std::string_view zone = text.substr(zone_at);
  std::string time(text.empty() ? " 00:00" : text.substr(0, zone_at));  // "T20:14:10.25"
  std::string fraction = "0";
  if (const size_t point = time.find('.'); point != time.npos) {
    fraction = time.substr(point + 1);
    time.resize(point);
    if (time.size() != 9 || !IsDigits(fraction) || fraction.size() > 9) return std::nullopt;
  }
  if (time.size() == 6) time += ":00";
  if (time.starts_with('T') || time.starts_with('t')) time.front() = ' ';
  std::optional<std::tm> parts = ReadTimestamp(day + time);
  if (!parts) return std::nullopt;
  std::optional<int64_t> seconds;
  if (zone.empty()) {
    seconds = LocalSeconds(*parts);
  } else if (const std::optional<int> minutes = ZoneMinutes(zone)) {
    seconds = timegm(&*parts) - int64_t{*minutes} * 60;
  }
  if (!seconds) return std::nullopt;
  int64_t micros = 0;
  fraction.resize(6, '0');  // digits below a microsecond are ignored
  ReadNumber(fraction, &micros);
  return *seconds * kSecondUs + micros;
}

}  // namespace

std::string JsonTime(int64_t time_us) {
  const std::time_t seconds = SecondsOf(time_us);
  std::tm utc{};
  gmtime_r(&seconds, &utc);
  return std::format("{:04}-{:02}-{:02}T{:02}:{:02}:{:02}.{:06}Z", utc.tm_year + 1900,
                     utc.tm_mon + 1, utc.tm_mday, utc.tm_hour, utc.tm_min, utc.tm_sec,
                     ((time_us % kSecondUs) + kSecondUs) % kSecondUs);
}

std::string FormatTime(int64_t time_us, const char* form) {
  const std::tm parts = LocalTime(time_us);
  char text[96];
  return {text, std::strftime(text, sizeof text, form, &parts)};
}

int MinuteOfDay(int64_t time_us) {
  const std::tm parts = LocalTime(time_us);
  return parts.tm_hour * 60 + parts.tm_min;
}

Result<int64_t> ParseTime(std::string_view text) {
  const std::optional<int64_t> time_us = ReadTime(text);
  if (time_us) return *time_us;
  return Status(Code::kInvalid, Msg("\"{}\" is not a time", {text}),
                Msg("write 2026-11-24, \"2026-11-24 20:14:10\" or 2026-11-24T20:14:10+07:00"));
}

bool IsDate(std::string_view text) {
  return ReadTimestamp(std::string(text) + " 00:00:00").has_value();
}

}  // namespace kembar

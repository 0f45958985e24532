// SPDX-License-Identifier: Apache-2.0
#include "tools/copies/import/date.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "replicator/base/decimal.h"
#include "replicator/base/time.h"
#include "tools/copies/import/text.h"

namespace kembar::import {
namespace {

constexpr size_t kDateBytesMax = 100;
constexpr std::string_view kDigitSigns = "0123456789";
constexpr std::string_view kLetterSigns = "abcdefghijklmnopqrstuvwxyz";

// Each spelling may be cut after three letters or more.
constexpr std::string_view kMonthNames[] = {" januari january",   " februari february pebruari",
                                            " maret march mrt",   " april",
                                            " mei may",           " juni june",
                                            " juli july",         " agustus august agt agst",
                                            " september",         " oktober october",
                                            " november nopember", " desember december"};
// 1 January 1970 was a Thursday.
constexpr std::string_view kWeekdayNames[] = {
    " kamis thursday", " jumat friday",   " sabtu saturday", " minggu ahad sunday",
    " senin monday",   " selasa tuesday", " rabu wednesday"};

// The place of `word` in `names`, counted from 1. 0: it is not there.
int NumberOfName(std::span<const std::string_view> names, std::string_view word) {
  for (size_t i = 0; word.size() >= 3 && i < names.size(); ++i) {
    if (names[i].find(" " + std::string(word)) != std::string::npos) return static_cast<int>(i + 1);
  }
  return 0;
}

// Removes the characters of `signs` from the beginning of `text`, and returns them.
std::string_view TakeRun(std::string_view* text, std::string_view signs) {
  const std::string_view run = text->substr(0, text->find_first_not_of(signs));
  text->remove_prefix(run.size());
  return run;
}

// A date, taken apart.
struct DateParts {
  int year = 0;
  int month = 0;
  int day = 0;
  int weekday = 0;             // its number in kWeekdayNames; 0: it is not written
  bool either_way = false;     // day and month are both numbers, and stand before the year
  bool year_in_doubt = false;  // "26-08-05" may begin with its year
  bool english_clock = false;
  bool midnight_in_utc = false;  // midnight in Indonesia, written as the evening before in UTC
};

// Reads what follows a date: nothing, or a time such as "T00:00:00Z" or "pukul 13.56 WIB".
bool ReadClock(std::string_view text, DateParts* parts) {
  TakeRun(&text, " ,.");
  if (text.empty()) return true;
  const std::string_view word = TakeRun(&text, kLetterSigns);
  if (!word.empty() && word != "t" && word != "pukul" && word != "jam" && word != "at") {
    return false;
  }
  TakeRun(&text, " ");
  const std::string_view clock = TakeRun(&text, "0123456789:.");
  const size_t colon = clock.find_first_of(":.");
  if (colon == 0 || colon > 2 || clock.size() < colon + 3) return false;
  TakeRun(&text, " ");
  parts->english_clock = text.starts_with("am") || text.starts_with("pm");
  if (parts->english_clock) text.remove_prefix(2);
  // Indonesia is 7 to 9 hours ahead, so its midnight is 15:00, 16:00 or 17:00 UTC.
  parts->midnight_in_utc = (text == "z" || text == "+00:00") && clock >= "15" && clock < "18" &&
                           clock.find_first_not_of("0:.", 2) == clock.npos;
  TakeRun(&text, " ");
  if (TakeRun(&text, kLetterSigns).size() > 5) return false;  // the zone's name
  if (text.starts_with('+') || text.starts_with('-')) TakeRun(&text, "+-0123456789:");
  return text.empty();
}

// Takes the three words of a date from `text`, and the signs that stand before each of them.
bool TakeDateWords(std::string_view* text, std::vector<std::string_view>* words,
                   std::vector<std::string_view>* gaps, DateParts* parts) {
  while (words->size() < 3) {
    const std::string_view gap = TakeRun(text, " ,./-");
    std::string_view word = TakeRun(text, kDigitSigns);
    if (word.empty()) word = TakeRun(text, kLetterSigns);
    if (word.empty()) return false;
    if (words->empty() && word.size() == 8 && IsDigits(word)) {
      *words = {word.substr(0, 4), word.substr(4, 2), word.substr(6)};
      gaps->resize(3);
    } else if (const int weekday = NumberOfName(kWeekdayNames, word); weekday != 0) {
      parts->weekday = weekday;
    } else if (word != "st" && word != "nd" && word != "rd" && word != "th" && word != "of" &&
               word != "tgl" && word != "tanggal") {
      words->push_back(word);
      gaps->push_back(gap);
    }
  }
  return true;
}

std::optional<DateParts> SplitDate(std::string_view typed) {
  if (typed.size() > kDateBytesMax) return std::nullopt;
  std::string folded = Folded(typed);
  std::erase(folded, '\'');  // as in "Jum'at" and "Agustus '26"
  std::string_view text = folded;
  DateParts parts;
  std::vector<std::string_view> words;
  std::vector<std::string_view> gaps;
  if (!TakeDateWords(&text, &words, &gaps, &parts) || !ReadClock(text, &parts)) return std::nullopt;
  const bool numbers = std::all_of(words.begin(), words.end(), IsDigits);
  if (numbers && gaps[1] != gaps[2]) return std::nullopt;
  // Put the words into the order day, month, year.
  if (words[0].size() == 4 && IsDigits(words[0])) {
    std::swap(words[0], words[2]);
  } else if (!IsDigits(words[0])) {
    std::swap(words[0], words[1]);
  } else {
    parts.either_way = numbers;
  }
  parts.month = NumberOfName(kMonthNames, words[1]);
  if (parts.month == 0 && (words[1].size() > 2 || !ReadNumber(words[1], &parts.month))) {
    return std::nullopt;
  }
  if (words[0].size() > 2 || !ReadNumber(words[0], &parts.day)) return std::nullopt;
  if (!ReadNumber(words[2], &parts.year)) return std::nullopt;
  if (words[2].size() == 2) {
    // A heuristic: in "26-08-05", the 26 may be a year of the 2020s, and the 05 a day.
    parts.year_in_doubt = numbers && gaps[1] == "-" && parts.day / 10 == 2 && parts.year <= 31 &&
                          parts.year != parts.day;
    parts.year += parts.year < 90 ? 2000 : 1900;
  }
  // A missing or extra digit in the year is the most common mistake.
  if (parts.year < 1990 || parts.year >= 2200) return std::nullopt;
  return parts;
}

std::string IsoDate(int year, int month, int day) {
  const auto two = [](int number) { return (number < 10 ? "-0" : "-") + std::to_string(number); };
  return std::to_string(year) + two(month) + two(day);
}

bool IsDoubtful(const DateParts& parts) {
  return parts.either_way && parts.day <= 12 && parts.month <= 12 && parts.day != parts.month;
}

}  // namespace

void DateStyle::Learn(std::string_view text) {
  const std::optional<DateParts> parts = SplitDate(text);
  if (!parts || !parts->either_way) return;
  std::string* proof = nullptr;
  if (IsDoubtful(*parts)) {
    proof = &doubtful;
  } else if (parts->day > 12 && IsDate(IsoDate(parts->year, parts->month, parts->day))) {
    proof = &day_first;
  } else if (parts->month > 12 && IsDate(IsoDate(parts->year, parts->day, parts->month))) {
    proof = &month_first;
  }
  if (proof != nullptr && proof->empty()) *proof = text;
}

Msg DateStyle::Note() const {
  const Result<std::string> date = ReadDate(doubtful, *this);
  if (!date.ok() || !day_first.empty()) return {};
  const Msg read = Msg("{} is read as {}", {QuotedExcerpt(doubtful), *date});
  if (month_first.empty()) return Msg("{}, with the day first", {read});
  return Msg("{}, because {} shows that the month comes first", {read, QuotedExcerpt(month_first)});
}

Result<std::string> ReadDate(std::string_view text, const DateStyle& style) {
  const auto wrong = [text](const Msg& why) {
    return Status(Code::kInvalid, Msg("{}{}", {QuotedExcerpt(text), why}));
  };
  std::optional<DateParts> parts = SplitDate(text);
  if (!parts)
    return wrong(Msg(" is not a date such as 2026-11-24, 24/11/2026 or 24 November 2026"));
  if (parts->year_in_doubt)
    return wrong(Msg(" may have the year first; write it with four digits"));
  const bool day_first = !style.day_first.empty();
  const bool month_first = !style.month_first.empty();
  // Refused if the file proves both orders, or none while "am" or "pm" hints at American usage.
  if (IsDoubtful(*parts) && day_first == month_first && (day_first || parts->english_clock)) {
    return wrong(Msg(" may have the day or the month first; write the name of the month"));
  }
  if (parts->either_way && parts->day <= 12 && month_first && !day_first) {
    std::swap(parts->day, parts->month);
  } else if (parts->either_way && parts->day <= 12 && parts->month > 12 && parts->month <= 31) {
    // "12/31/2026" beside "24/11/2026" is more likely a mistake than a date.
    return wrong(Msg(" has the month first, but the day must come first in this file"));
  }
  if (parts->midnight_in_utc) {
    return wrong(Msg(" is the next day in Indonesia; write the date without a time"));
  }
  std::string date = IsoDate(parts->year, parts->month, parts->day);
  const Result<int64_t> time_us = ParseTime(date + "T00:00:00Z");
  if (!time_us.ok()) return wrong(Msg(" is not a day of the calendar"));
  if (parts->weekday != 0 && *time_us / kDayUs % 7 + 1 != parts->weekday) {
    return wrong(Msg(" names the wrong day of the week"));
  }
  return date;
}

std::string DateOfDays(std::string_view decimal, bool since_1904) {
  double days = 0;
  const auto [end, error] = std::from_chars(decimal.data(), decimal.data() + decimal.size(), days);
  days -= since_1904 ? 24'107 : 25'569;  // now they count from 1970
  if (error != std::errc() || !(days >= 0 && days < 100'000)) return {};
  const int64_t seconds = std::llround(days * 86'400);
  const std::string time = JsonTime(seconds * 1'000'000);
  return time.substr(0, 10) + (seconds % 86'400 == 0 ? "" : " " + time.substr(11, 8));
}

}  // namespace kembar::import

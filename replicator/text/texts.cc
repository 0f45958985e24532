// SPDX-License-Identifier: Apache-2.0
#include "replicator/text/texts.h"

#include <algorithm>
#include <array>
#include <iterator>

#include "replicator/base/decimal.h"
#include "replicator/base/time.h"

namespace kembar {
namespace {

std::string GroupedDigits(std::string_view digits) {
  std::string out;
  for (size_t i = 0; i < digits.size(); ++i) {
    if (i > 0 && (digits.size() - i) % 3 == 0) out += ',';
    out += digits[i];
  }
  return out;
}

}  // namespace

Msg CountMsg(uint64_t count) { return {Msg::Kind::kNumber, GroupedDigits(std::to_string(count))}; }

Msg RupiahMsg(std::string_view decimal) {
  if (!IsDecimal(decimal)) return Msg::Plain(decimal);
  const bool negative = decimal.starts_with('-');
  const std::string_view digits = decimal.substr(negative ? 1 : 0);
  const size_t point = std::min(digits.find('.'), digits.size());
  std::string_view whole = digits.substr(0, point);
  std::string sen(digits.substr(std::min(point + 1, digits.size())));
  whole.remove_prefix(std::min(whole.find_first_not_of('0'), whole.size() - 1));
  sen.erase(sen.find_last_not_of('0') + 1);
  if (sen.size() == 1) sen += '0';
  return {Msg::Kind::kNumber,
          (negative ? "-Rp " : "Rp ") + GroupedDigits(whole) + (sen.empty() ? "" : "." + sen)};
}

std::string PlainNumber(std::string_view text) {
  if (text.starts_with("Rp")) text.remove_prefix(text.starts_with("Rp ") ? 3 : 2);
  const size_t first = std::min(text.find_first_of(".,"), text.size());
  const size_t last = text.find_last_of(".,");
  std::string sen;
  // Both languages use '.' and ',', with opposite meanings. The last one begins the sen (cents),
  // unless the number can be read as groups of three digits.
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
    if (TextIn(language, {Msg::Kind::kNumber, GroupedDigits(digits)}) != text) return {};
  }
  return IsDecimal(digits + sen) ? digits + sen : std::string();
}

Msg BytesMsg(uint64_t bytes) {
  constexpr std::string_view kUnits[] = {" B", " kB", " MB", " GB", " TB", " PB", " EB"};
  size_t unit = 0;
  uint64_t scale = 1;
  while (unit + 1 < std::size(kUnits) && bytes / scale >= 1000) {
    scale *= 1000;
    ++unit;
  }
  std::string out = std::to_string(bytes / scale);
  const uint64_t tenth = unit == 0 ? 0 : bytes % scale / (scale / 10);
  if (bytes / scale < 100 && tenth > 0) out += "." + std::to_string(tenth);
  return {Msg::Kind::kNumber, out.append(kUnits[unit])};
}

Msg DurationMsg(int64_t ms) {
  const int64_t seconds = std::max<int64_t>(ms, 0) / 1'000;
  if (seconds >= 2 * 86'400) return Msg("{} {day|days}", {seconds / 86'400});
  if (seconds >= 3'600) return Msg("{} h", {seconds / 3'600});
  return seconds >= 60 ? Msg("{} min", {seconds / 60}) : Msg("{} s", {seconds});
}

Msg MonthMsg(int month) {
  static constexpr std::array kMonths = {MsgPattern("Jan"), MsgPattern("Feb"), MsgPattern("Mar"),
                                         MsgPattern("Apr"), MsgPattern("May"), MsgPattern("Jun"),
                                         MsgPattern("Jul"), MsgPattern("Aug"), MsgPattern("Sep"),
                                         MsgPattern("Oct"), MsgPattern("Nov"), MsgPattern("Dec")};
  return kMonths.at(static_cast<size_t>(month - 1));
}

Msg TimestampMsg(int64_t time_us, int64_t now_us) {
  Msg clock(Msg::Kind::kClock, FormatTime(time_us, "%H:%M:%S %Z"));
  if (FormatTime(time_us, "%F") == FormatTime(now_us, "%F")) return clock;
  return std::to_string(std::stoi(FormatTime(time_us, "%d"))) + " " +
         MonthMsg(std::stoi(FormatTime(time_us, "%m"))) + FormatTime(time_us, " %Y ") + clock;
}

std::string SiteName(std::string_view node) { return Capitalised(Msg::Plain(node)).English(); }

Msg InSites(const std::vector<std::string>& nodes) {
  Msg text;
  for (size_t i = 0; i < nodes.size(); ++i) {
    if (i > 0) text += i + 1 < nodes.size() ? Msg(", in ") : Msg(" and in ");
    text += Msg::Plain(SiteName(nodes[i]));
  }
  return text;
}

}  // namespace kembar

// SPDX-License-Identifier: Apache-2.0
// texts.cc — see texts.h.
#include "replicator/text/texts.h"

#include <algorithm>
#include <iterator>
#include <optional>

#include "replicator/base/check.h"
#include "replicator/base/decimal.h"
#include "replicator/base/time.h"
#include "replicator/health/text_table.h"

namespace kembar {
namespace {

std::vector<Words> JoinedParts(std::span<text_table::Part* const> parts) {
  std::vector<Words> rows;
  for (text_table::Part* part : parts) rows.insert(rows.end(), part().begin(), part().end());
  return rows;
}

const std::vector<Words>& TextRows() {
  static const std::vector<Words> rows = JoinedParts(text_table::kTextParts);
  return rows;
}

const std::vector<Words>& MessageRows() {
  static const std::vector<Words> rows = JoinedParts(text_table::kMessageParts);
  return rows;
}

std::string DecimalPoint(Language language) { return language == Language::kEnglish ? "." : ","; }

}  // namespace

std::optional<std::vector<std::string>> MatchText(std::string_view pattern, std::string_view text) {
  std::vector<std::string> values;
  size_t place = pattern.find("{}");
  if (!text.starts_with(pattern.substr(0, place))) return std::nullopt;
  if (place == pattern.npos && text.size() != pattern.size()) return std::nullopt;
  text.remove_prefix(std::min(place, text.size()));
  while (place != pattern.npos) {
    pattern.remove_prefix(place + 2);
    place = pattern.find("{}");
    const std::string_view literal = pattern.substr(0, place);
    size_t end = text.find(literal);
    if (place == pattern.npos)
      end = text.ends_with(literal) ? text.size() - literal.size() : text.npos;
    if (end == text.npos) return std::nullopt;
    values.emplace_back(text.substr(0, end));
    text.remove_prefix(end + literal.size());
  }
  return values;
}

std::string Translate(std::string_view english, Language language) {
  if (language == Language::kEnglish) return std::string(english);
  for (const Words& words : TextRows()) {
    const auto values = MatchText(words.english, english);
    const auto is_place = [](const std::string& value) {
      return value.starts_with('{') && value.find('}') == value.size() - 1;
    };
    if (values && std::ranges::all_of(*values, is_place)) return Fill(words.indonesian, *values);
  }
  for (const Words& words : MessageRows()) {
    if (const auto values = MatchText(words.english, english))
      return Fill(words.indonesian, *values);
  }
  for (const std::string_view between : {"\n", ": ", "; "}) {
    const size_t at = english.find(between);
    if (at == english.npos) continue;
    return Translate(english.substr(0, at), language) + std::string(between) +
           Translate(english.substr(at + between.size()), language);
  }
  return std::string(english);
}

std::string Fill(std::string_view text, const std::vector<std::string>& values) {
  std::string filled;
  for (const std::string& value : values) {
    const size_t place = text.find("{}");
    CHECK(place != text.npos);
    filled.append(text.substr(0, place)).append(value);
    text.remove_prefix(place + 2);
  }
  CHECK(text.find("{}") == text.npos);
  return filled.append(text);
}

size_t PlacesIn(std::string_view text) {
  size_t count = 0;
  for (size_t at = text.find("{}"); at != text.npos; at = text.find("{}", at + 2)) ++count;
  return count;
}

std::vector<Words> AllTexts() {
  std::vector<Words> all = TextRows();
  all.insert(all.end(), MessageRows().begin(), MessageRows().end());
  return all;
}

std::string GroupDigits(std::string_view digits, Language language) {
  std::string out;
  for (size_t i = 0; i < digits.size(); ++i) {
    if (i > 0 && (digits.size() - i) % 3 == 0) out += language == Language::kEnglish ? ',' : '.';
    out += digits[i];
  }
  return out;
}

std::string RupiahText(std::string_view decimal, Language language) {
  if (!IsDecimal(decimal)) return std::string(decimal);
  const bool negative = decimal.starts_with('-');
  const std::string_view digits = decimal.substr(negative ? 1 : 0);
  const size_t point = std::min(digits.find('.'), digits.size());
  std::string_view whole = digits.substr(0, point);
  std::string sen(digits.substr(std::min(point + 1, digits.size())));
  whole.remove_prefix(std::min(whole.find_first_not_of('0'), whole.size() - 1));
  sen.erase(sen.find_last_not_of('0') + 1);
  if (sen.size() == 1) sen += '0';
  return (negative ? "-Rp " : "Rp ") + GroupDigits(whole, language) +
         (sen.empty() ? "" : DecimalPoint(language) + sen);
}

std::string BytesText(uint64_t bytes, Language language) {
  constexpr std::string_view kUnits[] = {" B", " kB", " MB", " GB", " TB", " PB", " EB"};
  size_t unit = 0;
  uint64_t scale = 1;
  while (unit + 1 < std::size(kUnits) && bytes / scale >= 1000) {
    scale *= 1000;
    ++unit;
  }
  std::string out = std::to_string(bytes / scale);
  const uint64_t tenth = unit == 0 ? 0 : bytes % scale / (scale / 10);
  if (bytes / scale < 100 && tenth > 0) out += DecimalPoint(language) + std::to_string(tenth);
  return out.append(kUnits[unit]);
}

std::string SiteName(std::string_view node) {
  std::string name(node);
  if (!name.empty() && name[0] >= 'a' && name[0] <= 'z') name[0] = static_cast<char>(name[0] - 32);
  return name;
}

std::string InSites(const std::vector<std::string>& nodes, Language language) {
  std::string text;
  for (size_t i = 0; i < nodes.size(); ++i) {
    if (i > 0) text += Translate(i + 1 < nodes.size() ? ", in " : " and in ", language);
    text += SiteName(nodes[i]);
  }
  return text;
}

std::string DurationText(int64_t ms, Language language) {
  const int64_t seconds = std::max<int64_t>(ms, 0) / 1'000;
  const auto say = [&](std::string_view unit, int64_t unit_s) {
    return Fill(Translate(unit, language), {std::to_string(seconds / unit_s)});
  };
  if (seconds >= 2 * 86'400) return say("{} days", 86'400);
  if (seconds >= 3'600) return say("{} h", 3'600);
  return seconds >= 60 ? say("{} min", 60) : say("{} s", 1);
}

std::string MomentText(int64_t time_us, int64_t now_us, Language language) {
  std::string text = FormatTime(time_us, "%H:%M:%S %Z");
  if (language == Language::kIndonesian) std::replace(text.begin(), text.end(), ':', '.');
  if (FormatTime(time_us, "%F") == FormatTime(now_us, "%F")) return text;
  const std::string months = Translate(kMonths, language);
  const auto month = static_cast<size_t>(std::stoi(FormatTime(time_us, "%m")) - 1);
  return std::to_string(std::stoi(FormatTime(time_us, "%d"))) + " " + months.substr(month * 4, 3) +
         FormatTime(time_us, " %Y ") + text;
}

}  // namespace kembar

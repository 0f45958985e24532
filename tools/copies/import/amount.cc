// SPDX-License-Identifier: Apache-2.0
#include "tools/copies/import/amount.h"

#include <algorithm>
#include <initializer_list>
#include <optional>
#include <utility>

#include "replicator/base/decimal.h"
#include "tools/copies/import/text.h"

namespace kembar::import {
namespace {

constexpr int kDigitsMax = 60;
constexpr size_t kAmountBytesMax = 200;

// An amount, taken apart.
struct AmountParts {
  bool negative = false;
  bool rupiah = false;  // the currency is written
  int power = 0;        // 6 for "juta"
  std::string whole;
  std::string fraction;
  char groups = 0;        // the sign between groups of three digits
  char point = 0;         // the sign before the fraction
  bool doubtful = false;  // like "750.000": `groups` may be a point instead
};

// These two remove the first of `words` that stands at that end of `text`, and a blank beside it.
bool CutFront(std::string_view* text, std::initializer_list<std::string_view> words) {
  for (const std::string_view word : words) {
    if (!text->starts_with(word)) continue;
    text->remove_prefix(word.size());
    if (text->starts_with(' ')) text->remove_prefix(1);
    return true;
  }
  return false;
}
bool CutBack(std::string_view* text, std::initializer_list<std::string_view> words) {
  for (const std::string_view word : words) {
    if (!text->ends_with(word)) continue;
    text->remove_suffix(word.size());
    if (text->ends_with(' ')) text->remove_suffix(1);
    return true;
  }
  return false;
}

// Removes sign, currency and a word such as "juta", and notes them in `parts`.
std::string_view CutWords(std::string_view text, AmountParts* parts) {
  CutFront(&text, {"'"});  // tells a spreadsheet that the cell is text
  const auto cut_sign = [&] {
    if (parts->negative || text == "-") return;
    parts->negative = CutFront(&text, {"-"}) ||
                      (text.starts_with('(') && CutBack(&text, {")"}) && CutFront(&text, {"("}));
    if (!parts->negative) CutFront(&text, {"+"});
  };
  cut_sign();
  parts->rupiah = CutFront(&text, {"rp.", "rp", "idr"}) || CutBack(&text, {"rupiah", "idr", "rp"});
  cut_sign();
  parts->power = CutBack(&text, {"ribu", "rb", "thousand"})           ? 3
                 : CutBack(&text, {"juta", "jt", "million"})          ? 6
                 : CutBack(&text, {"miliar", "milyar", "billion"})    ? 9
                 : CutBack(&text, {"triliun", "trilyun", "trillion"}) ? 12
                                                                      : 0;
  return text;
}

// Sets `whole` and `groups`. False: the signs in `text` do not separate groups of three digits.
bool Ungroup(std::string_view text, AmountParts* parts) {
  const size_t first = text.find_first_of("., '");
  if (first == 0) return false;
  parts->whole = text;
  if (first != text.npos) {
    parts->groups = text[first];
    for (size_t i = 0; i < text.size(); ++i) {
      // The separator must be every fourth character from the end, and nowhere else.
      if ((text[i] == parts->groups) != ((text.size() - i) % 4 == 0)) return false;
    }
    std::erase(parts->whole, parts->groups);
  }
  return IsDigits(parts->whole);
}

std::optional<AmountParts> SplitAmount(std::string_view typed) {
  if (typed.size() > kAmountBytesMax) return std::nullopt;
  const std::string folded = Folded(typed);
  AmountParts parts;
  std::string_view text = CutWords(folded, &parts);
  if (text == "-") text = "0";
  const size_t last = text.find_last_of(".,");
  if (CutBack(&text, {",-", ",--", ".-"})) {  // no sen
    if (!Ungroup(text, &parts) || parts.groups == ',') return std::nullopt;
    return parts;
  }
  if (last != text.npos && text.find(text[last]) == last) {
    const bool alone = text.find_first_of("., '") == last;
    // One separator after one to three digits and before exactly three may group thousands.
    parts.doubtful = alone && last <= 3 && text.size() - last == 4 && text[0] != '0';
    if (!parts.doubtful) {
      parts.point = text[last];
      parts.fraction = text.substr(last + 1);
      text = text.substr(0, last);
      // In "Rp 1500.000" somebody has left out a dot.
      const bool mistake =
          alone && last > 3 && parts.fraction.size() == 3 && (parts.rupiah || parts.point == ',');
      if (mistake || !IsDigits(parts.fraction)) return std::nullopt;
    }
  }
  if (!Ungroup(text, &parts)) return std::nullopt;
  return parts;
}

}  // namespace

void AmountStyle::Learn(std::string_view text) {
  const std::optional<AmountParts> parts = SplitAmount(text);
  if (!parts || parts->power != 0 || (parts->doubtful && !parts->rupiah)) return;
  if (parts->groups == '.' || parts->point == ',') indonesian = true;
  if (parts->groups == ',' || parts->point == '.') english = true;
}

Result<std::string> ReadAmount(std::string_view text, AmountStyle style) {
  if (IsShortened(text)) {
    std::string number(text);
    std::ranges::replace(number, ',', '.');
    std::string exact = ExactDecimal(number);
    // No digit is lost if the exponent adds no zeros to those written, as in "9.8000000E+07".
    const bool is_whole =
        !exact.empty() && exact.size() < text.find_first_of("eE") + (IsDigits(exact) ? 0 : 1);
    return is_whole ? Result<std::string>(std::move(exact)) : DigitsLost(text);
  }
  const std::optional<AmountParts> parts = SplitAmount(text);
  if (parts && parts->doubtful) {
    const bool proved =
        style.indonesian != style.english && style.indonesian == (parts->groups == '.');
    if (parts->power != 0 || !(parts->rupiah || proved)) {
      return Status(Code::kInvalid,
                    Msg("{} can mean two amounts; write all its digits without dots and commas",
                        {QuotedExcerpt(text)}));
    }
  }
  std::string amount;
  if (parts) {
    amount = ExactDecimal((parts->negative ? "-" : "") + parts->whole +
                          (parts->fraction.empty() ? "" : "." + parts->fraction) + "e" +
                          std::to_string(parts->power));
  }
  if (!amount.empty()) return amount;
  return Status(Code::kInvalid,
                Msg("{} is not an amount in rupiah such as 150000000 or Rp 150.000.000,50",
                    {QuotedExcerpt(text)}));
}

bool IsShortened(std::string_view text) {
  const size_t e = text.find_first_of("eE");
  if (e == text.npos || !text.substr(e + 1).starts_with('+')) return false;
  const bool has_point = e > 2 && (text[1] == '.' || text[1] == ',');
  return IsDigits(text.substr(0, 1)) && IsDigits(text.substr(e + 2)) &&
         (e == 1 || (has_point && IsDigits(text.substr(2, e - 2))));
}

Status DigitsLost(std::string_view text) {
  return {
      Code::kInvalid,
      Msg("{} has lost digits in a spreadsheet; format the cell as text, and type the number again",
          {QuotedExcerpt(text)})};
}

std::string ExactDecimal(std::string_view text) {
  int exponent = 0;
  if (const size_t e = text.find_first_of("eE"); e != std::string_view::npos) {
    std::string_view power = text.substr(e + 1);
    if (power.starts_with('+')) power.remove_prefix(1);
    if (!ReadNumber(power, &exponent) || exponent < -kDigitsMax || exponent > kDigitsMax) return {};
    text = text.substr(0, e);
  }
  if (!IsDecimal(text)) return {};
  const std::string sign = text.starts_with('-') ? "-" : "";
  text.remove_prefix(sign.size());
  // The exponent moves the point, perhaps over zeros that are not written.
  const int point = static_cast<int>(std::min(text.find('.'), text.size())) + exponent;
  std::string digits(text);
  std::erase(digits, '.');
  if (point < 1) digits.insert(0, static_cast<size_t>(1 - point), '0');
  const auto whole = static_cast<size_t>(std::max(point, 1));
  digits.resize(std::max(digits.size(), whole), '0');
  if (digits.size() > kDigitsMax) return {};
  if (digits.size() > whole) digits.insert(whole, 1, '.');
  return AddDecimals(sign + digits, "0");  // without leading zeros
}

std::string ShortDecimal(std::string decimal) {
  if (decimal.find('.') == decimal.npos) return decimal;
  decimal.erase(decimal.find_last_not_of('0') + 1);
  if (decimal.ends_with('.')) decimal.pop_back();
  return decimal;
}

bool IsZero(std::string_view decimal) {
  return decimal.find_first_not_of("-0.") == std::string_view::npos;
}

}  // namespace kembar::import

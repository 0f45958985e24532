// SPDX-License-Identifier: Apache-2.0
// decimal.h — numbers as text. Amounts are exact decimals, such as "999995334.78", and never
// floating point: budgets have two digits after the point, and totals are larger than a double
// holds exactly.
//
// Pure functions.
#pragma once

#include <charconv>
#include <string>
#include <string_view>
#include <system_error>

namespace kembar {

// Whether `text` has one digit or more, and nothing else.
bool IsDigits(std::string_view text);

// Reads the whole of `text` as an integer. False if it is not one, or does not fit.
template <class Number>
bool ReadNumber(std::string_view text, Number* out, int base = 10) {
  const char* const end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, *out, base);
  return error == std::errc() && stop == end;
}

// Whether `text` has the form [-]digits[.digits].
bool IsDecimal(std::string_view text);
// Both must be decimals (CHECKed). The sum has as many digits after the point as the longer one.
std::string AddDecimals(std::string_view a, std::string_view b);
// Negative if a < b, 0 if they are equal, positive if a > b.
int CompareDecimals(std::string_view a, std::string_view b);

}  // namespace kembar

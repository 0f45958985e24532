// SPDX-License-Identifier: Apache-2.0
// amount.h — reads amounts of rupiah as people and spreadsheets write them, in Indonesian and in
// English. Every importer uses it. The result is an exact decimal (replicator/base/decimal.h).
//
// Pure.
#pragma once

#include <string>
#include <string_view>

#include "replicator/base/status.h"

namespace kembar::import {

// What the amounts of one file prove about its way to write them.
struct AmountStyle {
  bool indonesian = false;  // one of them is like "150.000.000" or "1500,50"
  bool english = false;     // one of them is like "150,000,000" or "1500.50"

  void Learn(std::string_view text);
};

// Reads "150000000.5", "Rp 150.000.000,50", "IDR 150,000,000", "150.000,-", "1,5 juta" and the
// like. A dash alone is 0, as in accounts. "750.000" and "750,000" can mean two things. They are
// thousands after "Rp", or if the file's `style` proves it. kInvalid says why a text is not read.
Result<std::string> ReadAmount(std::string_view text, AmountStyle style = {});

// Whether the text is like "2,02608E+15". A spreadsheet shortens long numbers in this way.
bool IsShortened(std::string_view text);
// The error for such a text.
Status DigitsLost(std::string_view text);

// Rewrites a JSON number without exponent and leading zeros: "1.5e3" becomes "1500". Returns an
// empty text if it is not a number, or would have more than 60 digits.
std::string ExactDecimal(std::string_view text);
// Removes the zeros at the end of a fraction: "5.50" becomes "5.5", and "5.0" becomes "5".
std::string ShortDecimal(std::string decimal);
// Whether the amount is zero. An empty text counts as zero.
bool IsZero(std::string_view decimal);

}  // namespace kembar::import

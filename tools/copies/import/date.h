// SPDX-License-Identifier: Apache-2.0
// date.h — reads dates as people and spreadsheets write them, in Indonesian and in English. Every
// importer uses it. The result is "YYYY-MM-DD", between 1990 and 2199.
//
// Pure.
#pragma once

#include <string>
#include <string_view>

#include "replicator/base/status.h"

namespace kembar::import {

// What the dates of one file prove about the order of day and month.
struct DateStyle {
  std::string day_first;    // the first date like "31/12/2026"; empty: there is none
  std::string month_first;  // the first date like "12/31/2026"
  std::string doubtful;     // the first date like "05/08/2026"

  void Learn(std::string_view text);
  // Says how the doubtful dates are read, unless the file proves that the day comes first.
  Msg Note() const;
};

// Reads "2026-08-05", "5/8/2026", "05-Agu-26", "Rabu, 5 Agustus 2026", "August 5, 2026" and the
// like. A time of day may follow. In "05/08/2026" the day comes first, unless the file's `style`
// proves the opposite. kInvalid says why a text is not read.
Result<std::string> ReadDate(std::string_view text, const DateStyle& style = {});

// A workbook holds a date as a number of days since 1900 or 1904. Returns "YYYY-MM-DD", followed by
// " HH:MM:SS" if the number has a fraction. Empty: it is not such a number.
std::string DateOfDays(std::string_view decimal, bool since_1904);

}  // namespace kembar::import

// SPDX-License-Identifier: Apache-2.0
// manual.h — reads a CSV file of contracts that were made by hand during an outage
// (docs/manual-procurement.md).
//
// Package and contract number identify a contract and give its item "manual/KEY". So the same
// contract, imported again, is the same item. The payload is a JSON object with the columns.
//
// Pure. Errors name the row and the column. Amounts are exact decimals, never ambiguous. Rows have
// the numbers that a spreadsheet shows: the first row is 1, and blank rows count.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/base/status.h"
#include "tools/import/import.h"

namespace kembar::import {

struct CsvRow {
  uint64_t number = 0;
  std::vector<std::string> fields;
  std::string broken;  // what is wrong with the row, and where; empty: nothing

  bool blank() const;  // it contains only blanks
};

// Reads comma-separated values (RFC 4180) in UTF-8. The reader is strict and guesses nothing:
// quotes must enclose a whole field, and a quote inside such a field is doubled. Rows end with LF
// or CRLF. If a row breaks one of these rules, only this row is lost: reading continues at the next
// line. The time is linear in the size of the input.
std::vector<CsvRow> ReadCsv(std::string_view bytes, char separator = ',');

// Sets all fields of `file` except path and hash. The header decides whether columns are separated
// by commas or by semicolons. kInvalid: the file is not such a CSV file.
Status ReadManual(std::string_view bytes, ImportFile* file);

// Reads "150000000", "150000000.5", "150.000.000", "150.000.000,50" or "150.000.000,-", with or
// without "Rp", as a decimal. Returns an empty text for anything else, also for "150.000", which
// means different amounts in Indonesia and elsewhere.
std::string ReadAmount(std::string_view text);
// Reads "2026-11-24", "24-11-2026" or "24/11/2026" as an ISO date. Empty: no such date.
std::string ReadDate(std::string_view text);

}  // namespace kembar::import

// SPDX-License-Identifier: Apache-2.0
// sheet.h — the cells of a CSV file or of an Excel workbook, before anybody knows what they mean.
//
// Only rows and cells that hold something are kept, so a million empty rows need no memory. Rows
// have the numbers that a spreadsheet shows: the first row is 1, and empty rows count.
//
// Pure. The time is linear in the size of the input.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/base/status.h"

namespace kembar::import {

struct Cell {
  // A CSV file has only text. A number is an exact decimal, and a date is as DateOfDays writes it.
  enum class Kind : uint8_t { kText, kNumber, kDate, kFormulaWithoutValue };

  uint32_t column = 0;  // counted from 0
  Kind kind = Kind::kText;
  std::string text = {};  // without white space at its ends
};

struct SheetRow {
  uint64_t number = 0;
  std::vector<Cell> cells = {};  // from left to right
  uint32_t fields = 0;           // CSV only: how many fields the row has, with the empty ones
  bool ended = true;             // false: the file ends without a line break, and may be cut
  Msg broken = {};               // CSV only: what is wrong with the row's last field

  // An empty cell if the row has nothing in this column.
  const Cell& At(size_t column) const;
};

struct Sheet {
  std::string name;
  std::vector<SheetRow> rows = {};
  bool since_1904 = false;  // see DateOfDays
};

// Counts what one file has brought, and refuses more than bounds.h allows.
class SheetBudget {
 public:
  Status AddRow();
  Status AddCell(size_t bytes);

 private:
  size_t rows_ = 0;
  size_t cells_ = 0;
  size_t bytes_ = 0;
};

// How a cell in quotes writes a quote. With kBackslash, two backslashes stand for one.
enum class CsvQuotes : uint8_t { kDoubled, kBackslash };
// Reads separated values (RFC 4180), up to `rows_max` rows that hold something. Rows end with LF,
// CRLF or CR. A row with a wrong quote is `broken`, and reading continues at the next line.
Result<Sheet> ReadCsv(std::string_view text, char separator, size_t rows_max = SIZE_MAX,
                      CsvQuotes quotes = CsvQuotes::kDoubled);

inline bool IsZipArchive(std::string_view bytes) { return bytes.starts_with("PK\x03\x04"); }
// Reads the visible sheets of an .xlsx file. kInvalid also names other kinds of zip archives.
Result<std::vector<Sheet>> ReadWorkbook(std::string_view bytes);

}  // namespace kembar::import

// SPDX-License-Identifier: Apache-2.0
// table.h — finds the table in a CSV file or a workbook. Every importer uses it.
//
// It finds the encoding, the separator, the sheet and the header. It leaves out what people put
// around a table: title rows, column numbers, repeated headers, totals and signatures.
//
// Pure.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/base/status.h"
#include "tools/copies/import/import.h"
#include "tools/copies/import/sheet.h"

namespace kembar::import {

// A column's name in one spelling: "No. Kontrak" becomes "no_kontrak", "Pagu (Rp)" becomes "pagu".
std::string ColumnKey(std::string_view name);

struct Table {
  SheetRow header;
  std::vector<std::string> keys;  // the ColumnKey of each column; empty: it has no name
  std::vector<SheetRow> rows;     // below the header
  std::vector<Reject> notes;      // as in ImportFile
  char separator = 0;             // 0: it is a workbook
  uint32_t fields = 0;            // CSV only: how many fields a row may have
  bool since_1904 = false;        // see DateOfDays

  // The column's name as the header has it, or else its letter.
  std::string NameOf(size_t column) const;
  // An error that names the column.
  Status Wrong(size_t column, const Msg& what) const;
  // Rejects a row whose cells may stand in the wrong columns. The row needs its first `needed`
  // fields; a program may have left out the empty ones after them.
  Status CheckShape(const SheetRow& row, size_t needed) const;
  // Rejects a cell that is not UTF-8, or that shows an error of the spreadsheet.
  Status CheckCell(const Cell& cell) const;
};

// The header is the row, among the first 100, with most columns for whose key `is_known` is true.
// kInvalid: there is no such row, or several sheets have one.
using KnownColumn = std::function<bool(const std::string& key)>;
Result<Table> ReadTable(std::string_view bytes, const KnownColumn& is_known);

}  // namespace kembar::import

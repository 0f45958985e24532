// SPDX-License-Identifier: Apache-2.0
// row.h — turns one JSON row into a draft, and knows the columns of the published formats.
//
// Pure.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "replicator/base/status.h"
#include "tools/copies/import/amount.h"
#include "tools/copies/import/date.h"
#include "tools/copies/import/import.h"

namespace kembar::import {

// Where a row comes from.
struct RowSource {
  size_t offset = 0;      // its place in a JSON file, for messages
  bool compiled = false;  // see JsonRow
  bool of_table = false;  // it was made of the cells of a table, which has these styles:
  AmountStyle amounts = {};
  DateStyle dates = {};
};

struct MappedRow {
  RowDraft draft;  // without its number
  Msg note;        // see ImportFile::notes; empty: there is none
};

// kInvalid: the row is rejected, and the message says why.
Result<MappedRow> MapRow(ImportFormat format, std::string_view json, const RowSource& source = {});

// The format to which a row or a table belongs. `has` says whether it has a column with this key.
std::optional<ImportFormat> FormatOfColumns(const std::function<bool(const std::string&)>& has);
std::optional<ImportFormat> FormatOfRow(std::string_view json);

// These two take a ColumnKey (table.h). An export column is one by which a header is recognised.
bool IsAmountColumn(const std::string& key);
bool IsExportColumn(const std::string& key);

// "kembarctl import rup".
std::string ImportCommand(ImportFormat format);

}  // namespace kembar::import

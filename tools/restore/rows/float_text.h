// SPDX-License-Identifier: Apache-2.0
// float_text.h — rewrites rows of a log so that their floating-point numbers have the text that one
// server gives them.
//
// Rows are compared by their text. But PostgreSQL 10 and 11 write 80.1 as 80.0999999999999943, and
// newer versions write 80.1. Such numbers are also in arrays, points, ranges and composite values.
// So the server itself reads these values and writes them again.
//
// Thread-safety: use it on the thread that owns the connection, inside a transaction.
#pragma once

#include <map>
#include <span>
#include <string>
#include <vector>

#include "tools/common/history/captured.h"
#include "tools/common/sql/sql.h"

namespace kembar::restore {

// Returns an SQL expression for the text that the server writes for `value` in this column.
std::string TextInColumn(const TableName& table, const std::string& column,
                         const std::string& value);

// Deletes up to `count` rows that have the values of `payload`. Returns how many there were.
Result<int64_t> DeleteRowsLike(postgres::Connection* connection, const TableName& table,
                               const std::string& payload, int64_t count);

class FloatText {
 public:
  // Finds the columns that can hold such numbers, and that have the same type in `captured`. Call
  // it before SetSearchPath, which changes the names of types.
  static Result<FloatText> Find(postgres::Connection* connection,
                                const history::CapturedDatabase& captured);

  bool Concerns(const TableName& table) const { return columns_.contains(table); }
  // Rewrites the payloads of these rows, and sets their sha256 and item to those that ReadRows
  // would give; a row without a key keeps its number. Rows of other tables stay as they are, and so
  // do rows with a value that the server refuses.
  Status Rewrite(std::span<history::Version> rows) const;

 private:
  FloatText(postgres::Connection* connection, const history::CapturedDatabase* captured)
      : connection_(connection), captured_(captured) {}
  void Replace(const capture::Row& row, history::Version* version) const;

  postgres::Connection* connection_;
  const history::CapturedDatabase* captured_;
  std::map<TableName, std::vector<std::string>> columns_;
};

}  // namespace kembar::restore

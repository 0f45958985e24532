// SPDX-License-Identifier: Apache-2.0
// row.h — a captured row as a payload: a JSON object of column name to text or null, in column
// order. The encoding is canonical (no blanks; only what JSON must escape is escaped), so that
// equal rows have equal bytes and a SHA-256 tells whether two rows are equal
// (docs/internals/formats.md).
//
// Values are PostgreSQL's text forms and must be UTF-8; nothing is interpreted, so NaN, infinity,
// arrays and bytea pass unchanged, and NULL differs from the empty text.
//
// Thread-safety: pure functions.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/base/digest.h"
#include "replicator/base/status.h"

namespace kembar::capture {

// nullopt is NULL.
using Value = std::optional<std::string>;
using ValueView = std::optional<std::string_view>;

struct Row {
  std::vector<std::string> columns;
  std::vector<Value> values;  // one for each column

  // Returns null if there is no such column.
  const Value* Find(std::string_view column) const;
  // Returns nullopt if the value is NULL, or if there is no such column.
  ValueView Text(std::string_view column) const {
    const Value* value = Find(column);
    return value == nullptr ? ValueView() : ValueView(*value);
  }
  bool operator==(const Row&) const = default;
};

// `columns` and `values` must have the same length. Otherwise the program aborts.
std::string EncodeRow(std::span<const std::string> columns, std::span<const ValueView> values);
// Accepts any bytes. kCorrupt: `payload` is not a JSON object of texts and nulls.
Result<Row> DecodeRow(std::string_view payload);

// COPY has a line for each row: \N for NULL, backslash escapes, and a tab between columns.
// https://www.postgresql.org/docs/15/sql-copy.html

// Appends the line of a payload, with its newline. `keys` are the expected columns in JSON form,
// such as `"id":`. False, and `out` is unchanged: the payload has other columns, or is not a row.
bool AppendCopyLine(std::string_view payload, std::span<const std::string> keys, std::string* out);
// Parses a line without its newline; accepts any bytes. `storage` keeps the unescaped texts. The
// views are valid as long as `storage` and `line` are.
Result<std::vector<ValueView>> ParseCopyLine(std::string_view line,
                                             std::vector<std::string>* storage);

// A payload may be too large for one record, such as a row with a file in it. It is then cut into
// parts, and each part has a record of its own. The item of a part contains the SHA-256 of the
// whole payload, so a part never changes, and older versions of a row keep theirs. The record of
// the row holds a reference: the parts' common prefix and their number, "payload-part/SHA256/18".

// Returns what the item's record holds: the payload itself, or a reference to its parts.
std::string StoredPayload(std::string payload);
// Returns the SHA-256 of StoredPayload. The log's index has it, so rows can be compared by it.
Digest StoredDigest(std::string_view payload);

// Returns the item and the bytes of each part; the bytes point into `payload`. The parts must be in
// the log before the reference. A payload that fits into a record has no parts.
std::vector<std::pair<std::string, std::string_view>> PartsOf(std::string_view payload);

bool IsReference(std::string_view stored);
// Reads and joins the parts. kCorrupt: they do not have the SHA-256 that the reference names.
using GetPart = std::function<Result<std::string>(const std::string& item)>;
Result<std::string> ReadParts(std::string_view reference, const GetPart& get);

}  // namespace kembar::capture

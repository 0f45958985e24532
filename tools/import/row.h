// SPDX-License-Identifier: Apache-2.0
// row.h — reads the fields of one JSON row by path, as decimals and texts for a draft.
//
// A path is a JSON Pointer (RFC 6901) through objects, "/tender/value/amount". The contents of
// arrays are checked but not kept. Numbers keep their text from the file.
//
// Pure. Errors are kInvalid with a reason for people. Bytes are counted from the file's beginning.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "replicator/base/status.h"
#include "tools/import/import.h"

namespace kembar::import {

struct Field {
  enum class Type { kNull, kBool, kNumber, kString, kObject, kArray };
  Type type = Type::kNull;
  std::string text;  // a number as written, or a decoded string; otherwise empty
};

class Row {
 public:
  // Null when the row has no such field.
  const Field* Find(std::string_view path) const;
  bool Has(std::string_view path) const { return Find(path) != nullptr; }
  // The field's text, tidied, if it is a string; otherwise empty.
  std::string Text(std::string_view path) const;
  // The field's exact decimal if it is a number or a string with a number; otherwise empty.
  std::string Decimal(std::string_view path) const;

 private:
  friend class RowBuilder;
  std::map<std::string, Field, std::less<>> fields_;
};

// Parses one JSON object. Rejects invalid UTF-8, repeated keys, and nesting deeper than 128.
Result<Row> ParseRow(std::string_view slice, size_t slice_begin);

// Replaces white space and control characters by single spaces and removes them at both ends. Cuts
// the text to `bytes_max` between two characters and adds an ellipsis. `utf8` must be valid.
std::string Tidy(std::string_view utf8, size_t bytes_max);

// Some text from `pos` on, in quotes, for a message.
std::string Excerpt(std::string_view bytes, size_t pos);

// "-?digits[.digits]" without leading zeros, equal to the JSON number `text` ("1.5e3" is "1500");
// empty if it is not a number, or would have more than 60 digits.
std::string ExactDecimal(std::string_view text);
// Whether the amount is zero. An empty text counts as zero.
bool IsZero(std::string_view decimal);

// A code such as kd_tender or id: a number or a string of digits from 1 to 2^63-1.
Result<std::string> ReadCode(const Row& row, std::string_view key);

// Turns a row into a draft: one function for each format. `payload` and `row` of the draft are
// already set. The function sets the other fields. kInvalid: the row is rejected, and the message
// says why.
Status MapRup(const Row& row, Draft* draft);
Status MapOcds(const Row& row, Draft* draft);
Status MapIsb(const Row& row, Draft* draft);

}  // namespace kembar::import

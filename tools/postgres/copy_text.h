// SPDX-License-Identifier: Apache-2.0
// copy_text.h — PostgreSQL's COPY text format: \N for NULL, backslash escapes, tab between columns,
// newline after each row. https://www.postgresql.org/docs/15/sql-copy.html
//
// Thread-safety: pure functions. The parser accepts any bytes: it returns values or kCorrupt.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/base/status.h"
#include "tools/capture/row.h"

namespace kembar::postgres {

// Appends one row, newline included.
void AppendCopyRow(std::span<const capture::ValueView> values, std::string* out);
// Appends a captured row directly from its payload, without decoding it. `keys` are the expected
// columns in JSON form, such as `"id":`. Returns false and leaves `out` unchanged if the payload
// has other columns, or a character that COPY escapes differently.
bool AppendPayload(std::string_view payload, std::span<const std::string> keys, std::string* out);
// Parses one row without its newline. `storage` keeps the unescaped texts. The views are valid as
// long as `storage` and `line` are.
Result<std::vector<capture::ValueView>> ParseCopyRow(std::string_view line,
                                                     std::vector<std::string>* storage);

}  // namespace kembar::postgres

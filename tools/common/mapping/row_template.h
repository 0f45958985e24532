// SPDX-License-Identifier: Apache-2.0
// row_template.h — a text that is taken from a row: a column, a field of a JSON column, or a
// template over such values (docs/reference/mapping.md, "Values").
//
// Thread-safety: pure functions and values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/base/status.h"
#include "replicator/schema/row.h"

namespace kembar::mapping {

class RowTemplate {
 public:
  // Reads "blb_path", "meta->file->path" or "{day:%Y/%m}/{id:08}/{name}". The empty text gives a
  // template without a value. kInvalid says what is wrong.
  static Result<RowTemplate> Parse(std::string_view text);

  // Returns nothing if a column or field is NULL, is missing, or does not fit its format. A time
  // that has a zone is written as it is `zone_s` seconds east of UTC.
  capture::Value Of(const capture::Row& row, int64_t zone_s = 0) const;
  std::vector<std::string> Columns() const;

 private:
  struct Part {
    std::string before;  // literal text
    std::string column;  // empty: the part is only `before`
    std::vector<std::string> fields;
    std::string format;
  };
  std::vector<Part> parts_;
};

}  // namespace kembar::mapping

// SPDX-License-Identifier: Apache-2.0
// row_item.h — the item that a fitted row has in a shape of its table.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tools/common/sql/sql.h"

namespace kembar::sql {

// nullopt: the table has no key, or the row lacks a value of it.
inline std::optional<std::string> ItemByKey(const capture::TableShape& table,
                                            const capture::Row& row) {
  const Result<RowKey> key = KeyOf(row, table.key);
  if (!key.ok() || key->empty()) return std::nullopt;
  return RowItem(table.name, std::vector<std::string_view>(key->begin(), key->end()));
}

}  // namespace kembar::sql

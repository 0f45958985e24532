// SPDX-License-Identifier: Apache-2.0
// unread_table.h — the one fact of a record "table/…" that a node needs.
//
// Pure.
#pragma once

#include <string_view>

#include "replicator/base/json.h"

namespace kembar {

// The agent names a table's storage only when it has read all its rows.
inline bool IsUnreadTable(std::string_view payload) {
  const nlohmann::json table = ParseJson(payload);
  return table.is_object() && !table.contains("storage");
}

}  // namespace kembar

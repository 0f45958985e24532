// SPDX-License-Identifier: Apache-2.0
// storage_text.h — the beginning of TableShape::storage.
#pragma once

#include <string>

#include "replicator/schema/database_items.h"

namespace kembar::postgres {

// Returns OID/FILE/NUMBERS. It is made from the identity, so that both describe the same state.
// An old storage with a new identity would say that the log has the rows of a rewritten table.
inline std::string StorageText(const capture::TableIdentity& identity) {
  std::string text = std::to_string(identity.table) + "/" + std::to_string(identity.file) + "/";
  for (const capture::ColumnIdentity& column : identity.columns)
    text += std::to_string(column.number) + ",";
  return text;
}

}  // namespace kembar::postgres

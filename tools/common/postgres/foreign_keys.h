// SPDX-License-Identifier: Apache-2.0
// foreign_keys.h — the foreign keys that a database declares.
//
// Thread-safety: the function uses the given connection, on its thread.
#pragma once

#include <string>
#include <vector>

#include "tools/common/postgres/connection.h"

namespace kembar::postgres {

struct ForeignKey {
  TableName child, parent;
  std::vector<std::string> child_columns, parent_columns;
  bool cascades = false;  // deleting the parent deletes the child
};

Result<std::vector<ForeignKey>> ListForeignKeys(Connection* connection);

}  // namespace kembar::postgres

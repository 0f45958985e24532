// SPDX-License-Identifier: Apache-2.0
// heirs.h — the tables whose rows a query of another table shows too: its partitions, and the
// tables that inherit from it.
//
// Thread-safety: the function uses the given connection, on its thread.
#pragma once

#include <map>
#include <set>

#include "tools/common/postgres/connection.h"

namespace kembar::postgres {

// Each table with its children, their children, and so on.
using Heirs = std::map<TableName, std::set<TableName>>;
Result<Heirs> ListHeirs(Connection* connection);

}  // namespace kembar::postgres

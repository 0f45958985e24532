// SPDX-License-Identifier: Apache-2.0
// package_rows.h — the database's side of a comparison of some packages (compare.h). It asks for
// rows by their keys, and by the keys of their parents.
//
// Thread-safety: it uses the connection it is given, after Connection::BeginReading.
#pragma once

#include <map>
#include <set>
#include <unordered_map>

#include "tools/common/mapping/mapping.h"
#include "tools/common/sql/sql.h"

namespace kembar::restore {

using PayloadsByItem = std::unordered_multimap<std::string, std::string>;
using LoggedRows = std::multimap<std::string, std::pair<history::Version, ItemName>>;  // by item
using KeysByTable = std::map<TableName, std::set<sql::RowKey>>;

// Returns the rows that are `logged`, and those that the mapping leads to one of `keys`. It adds
// the keys of the latter, so tables must be read in the order of Mapping::Rank.
Result<PayloadsByItem> ReadPackageRows(postgres::Connection* connection,
                                       const mapping::Mapping& mapping,
                                       const capture::TableShape& shape,
                                       const std::vector<std::string>& columns,
                                       const LoggedRows& logged, KeysByTable* keys);

}  // namespace kembar::restore

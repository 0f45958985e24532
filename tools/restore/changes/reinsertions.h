// SPDX-License-Identifier: Apache-2.0
// reinsertions.h — finds the rows that one change has only reinserted under new keys
// (tools/restore/repair/reinserted_rows.h).
//
// Thread-safety: the function uses the reader that it is given.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "tools/restore/changes/transactions.h"
#include "tools/restore/repair/reinserted_rows.h"

namespace kembar::changes {

struct Reinsertions {
  std::vector<restore::ReinsertedRow> reinserted;
  std::set<std::string> deleted;  // the items of all rows that the change has deleted
  bool replaces_keys = false;     // some table loses and gains rows besides the reinserted ones
};
// `keys` are the database's foreign keys, as far as the caller knows them. Rows that refer to
// an old key are searched in `package`; empty: in all packages.
Result<Reinsertions> FindReinsertions(LogReader* log, Transaction change,
                                      const std::vector<postgres::ForeignKey>& keys,
                                      const std::string& package);

}  // namespace kembar::changes

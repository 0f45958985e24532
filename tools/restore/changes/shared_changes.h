// SPDX-License-Identifier: Apache-2.0
// shared_changes.h — finds the changes that have damaged a package together with others. One undo
// repairs them all, whereas `restore package` would be needed for each.
//
// Thread-safety: the functions use the reader that they are given.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "tools/restore/changes/transactions.h"

namespace kembar::changes {

struct SharedChange {
  TransactionBoundary end;
  bool has_all = false;  // it has made all the deletions in question
};

// Looks at the changes with the records `deletions`, and at those that have deleted rows of a table
// of files which the package still needs. One counts only if another package still lacks something
// that it has deleted, and if nothing shows that its undo would be refused. The newest comes first.
Result<std::vector<SharedChange>> FindSharedChanges(LogReader* log, const std::string& package,
                                                    std::set<uint64_t> deletions);

}  // namespace kembar::changes

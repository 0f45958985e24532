// SPDX-License-Identifier: Apache-2.0
// own_deletions.h — reads from the log which of its own rows and files a package has lost last.
//
// Thread-safety: the functions use the reader that they are given.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "tools/restore/plan/item_versions.h"
#include "tools/restore/repair/deletion.h"

namespace kembar::restore {

struct OwnDeletions {
  std::optional<Deletion> last;
  // Rows that lost their reference to the package when it was deleted (ON DELETE SET NULL), each
  // with the hash of what it then became. They count as deleted.
  std::map<std::string, Digest> detached;
  // The deleted rows that are ItemChange::unseen, of the last three such copies of each table.
  std::vector<ItemChange> unseen;
};
// `items` has all versions of the package's items up to `as_of`. They need no payloads.
Result<OwnDeletions> FindOwnDeletions(history::LogReader* log, const std::string& package,
                                      const std::map<std::string, ItemVersions>& items,
                                      const v1::AsOf& as_of);

// An item moves by a deletion that the next record follows with the same item in another package.
// Returns these next records, by the index of the deletion.
Result<std::map<uint64_t, v1::Record>> FindMoves(history::LogReader* log,
                                                 const std::map<uint64_t, std::string>& deleted);

}  // namespace kembar::restore

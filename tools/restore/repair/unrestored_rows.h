// SPDX-License-Identifier: Apache-2.0
// unrestored_rows.h — finds the rows that were deleted with a package, but are not restored with
// it.
//
// Thread-safety: the function uses the node and the reader that it is given.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "tools/restore/repair/earlier_state.h"

namespace kembar::restore {

struct UnrestoredRows {
  std::set<std::string> items;     // of rows without a package, which are still deleted
  std::set<std::string> packages;  // other packages that lost rows in the same transaction
  std::set<uint64_t> deletions;    // the records that have deleted the rows of these packages
};

// `deletions` are those of the package's rows among `wanted`.
Result<UnrestoredRows> FindUnrestoredRows(client::NodeStubs* node, const std::string& log_name,
                                          history::LogReader* log, const std::string& source,
                                          const WantedRows& wanted,
                                          std::vector<history::Version> deletions);

}  // namespace kembar::restore

// SPDX-License-Identifier: Apache-2.0
// dependents.h — the rows tied to a package by foreign keys, although the mapping does not name
// their tables. The database deletes them with the package, so they must come back with it.
//
// Thread-safety: the function uses the reader it is given.
#pragma once

#include <cstdint>
#include <vector>

#include "tools/common/history/captured.h"
#include "tools/common/postgres/foreign_keys.h"
#include "tools/restore/repair/lineage.h"

namespace kembar::restore {

// Finds the rows without a package that refer to one of `rows` as of `index`, directly or through
// each other. `rows` and the result have their payloads.
Result<std::vector<history::Version>> FindDependents(history::LogReader* log,
                                                     const TableShapes& present,
                                                     const std::vector<postgres::ForeignKey>& keys,
                                                     uint64_t index,
                                                     std::vector<history::Version> rows);

}  // namespace kembar::restore

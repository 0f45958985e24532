// SPDX-License-Identifier: Apache-2.0
// dependents.h — the rows that hang on a package by foreign keys, although the mapping does not
// name their tables. The database deletes them with the package, so they must come back with it.
//
// Thread-safety: the function uses the reader it is given.
#pragma once

#include <cstdint>
#include <vector>

#include "tools/postgres/foreign_keys.h"
#include "tools/read/captured.h"

namespace kembar::restore {

// Finds the rows without a package that refer to one of `rows` as of `index`, directly or through
// each other. `rows` and the result have their payloads.
Result<std::vector<Version>> FindDependents(LogReader* log, const Captured& captured,
                                            const std::vector<postgres::ForeignKey>& keys,
                                            uint64_t index, std::vector<Version> rows);

}  // namespace kembar::restore

// SPDX-License-Identifier: Apache-2.0
// dependents.h — the rows tied to a package by foreign keys, although the mapping does not name
// their tables. The database deletes them with the package, so they must come back with it.
//
// Thread-safety: the function uses the reader it is given.
#pragma once

#include <cstdint>
#include <vector>

#include "tools/common/history/captured.h"
#include "tools/common/mapping/mapping.h"
#include "tools/common/postgres/foreign_keys.h"
#include "tools/common/postgres/heirs.h"
#include "tools/restore/repair/lineage.h"

namespace kembar::restore {

// Finds the rows without a package that refer to one of `rows` as of `index`, directly or through
// each other. `rows` and the result have their payloads.
Result<std::vector<history::Version>> FindDependents(history::LogReader* log,
                                                     const TableShapes& present,
                                                     const std::vector<postgres::ForeignKey>& keys,
                                                     uint64_t index,
                                                     std::vector<history::Version> rows);

struct InheritedRow {
  history::Version version;
  mapping::Placement place;  // with the files that the row needs
};
// Finds the rows of `package` that the log holds without a package as of `index`, because their
// table inherits from one of the mapping. Earlier agents recorded them so. `rows` are the others.
Result<std::vector<InheritedRow>> FindInherited(history::LogReader* log,
                                                const history::CapturedDatabase& captured,
                                                const postgres::Heirs& heirs, uint64_t index,
                                                const std::string& package,
                                                const std::vector<history::Version>& rows);

}  // namespace kembar::restore

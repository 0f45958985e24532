// SPDX-License-Identifier: Apache-2.0
// late_files.h — the files that SPSE had accepted at some record of a log, but that come after it.
// A file waits until it is stable, and for the link. So a restore of an earlier record lacks them.
// The same holds for a migration.
//
// Pure.
#pragma once

#include <string>
#include <vector>

#include "replicator/plan/shortfall.h"

namespace kembar {

struct LateFiles {
  bool possible = false;            // the restore may lack a change from before the restore target
  std::vector<Spoiled> known = {};  // the versions that were surely written before it
};

// `scope.safe_until_us` is that time. It reads up to the reports that have passed it.
Result<LateFiles> FindLateFiles(LogHistory* log, const ShortfallScope& scope);

// The agent sees a migration some time after its commit. True: the database `source` records one
// after `scope.as_of`, and before its reports have passed the restore target.
Result<bool> MayLackMigration(LogHistory* log, const std::string& source,
                              const ShortfallScope& scope);

}  // namespace kembar

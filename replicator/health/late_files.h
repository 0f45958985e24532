// SPDX-License-Identifier: Apache-2.0
// late_files.h — the files that SPSE had accepted at some record of a log, but that come after it.
// A file waits until it is stable, and for the line. So a restore of an earlier record lacks them.
//
// Pure.
#pragma once

#include <cstdint>
#include <vector>

#include "replicator/health/shortfall.h"

namespace kembar {

struct LateFiles {
  bool possible = false;            // the restore may lack a change from before the moment
  std::vector<Spoiled> known = {};  // the versions that were surely written before it
};

// `scope.safe_until_us` is that moment. It reads up to the reports that have passed it.
Result<LateFiles> FindLateFiles(LogPast* log, const ShortfallScope& scope);

}  // namespace kembar

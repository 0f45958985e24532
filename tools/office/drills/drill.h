// SPDX-License-Identifier: Apache-2.0
// drill.h — runs a restore test with the code of a takeover (docs/more/drill.md).
//
// Thread-safety: none.
#pragma once

#include <string>
#include <vector>

#include "replicator/health/evidence/drill.h"
#include "tools/common/client/log_handle.h"
#include "tools/restore/plan/loss.h"

namespace kembar::office {

struct DrillOptions {
  std::string config;
  std::string directory;  // where it restores to
  std::string programs;   // the directory with initdb and pg_ctl; empty: the newest installed
  bool due = false;       // run only the drills that are due; the timer sets this
};

struct DrillOutcome {
  Drill drill;
  restore::Losses losses;
};
// Restores the copy of the site that `handle` reads, or else that of a mirror. Compares it with the
// log, deletes it, and records the result in the log, where all sites see it.
Result<DrillOutcome> DrillAndRecord(const client::LogHandle& handle, const DrillOptions& options);

// The logs that `node` mirrors and whose drill is due, in the order in which to drill them. The
// order is random, with failed ones last, so that a drill that crashes cannot starve the others.
std::vector<std::string> LogsDueForDrill(const client::NodeView& node, int64_t every_days);

}  // namespace kembar::office

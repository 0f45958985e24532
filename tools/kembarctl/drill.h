// SPDX-License-Identifier: Apache-2.0
// drill.h — a test restore. It restores one site's copy of a log into a temporary database and
// directory, and compares them with the log (docs/restore.md, "Drill").
//
// Thread-safety: none; kembarctl runs one command on one thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "replicator/health/drill.h"
#include "tools/kembarctl/context.h"

namespace kembar::ctl {

// A query for the restored database, and its expected result.
struct DrillCheck {
  std::string sql;
  std::string expect;  // as psql -At prints it
  std::string log;     // empty: every log
};
struct DrillConfig {
  int64_t every_days = 30;
  // The site's own limits; 0: no limit. A drill that exceeds one has failed.
  int64_t seconds_max = 0;      // until everything is restored and checked
  int64_t age_seconds_max = 0;  // of the restored moment
  std::vector<DrillCheck> checks;
};
inline constexpr char kDrillConfig[] = "/etc/kembar/drill.toml";
// If `file` is empty, reads kDrillConfig if it exists.
Result<DrillConfig> ReadDrillConfig(const std::string& file);

struct DrillOptions {
  std::string config;
  std::string directory;  // where it restores to; it needs room for twice the log
  std::string programs;   // of the PostgreSQL server; empty: of the newest that is installed
  bool due = false;       // run only the drills that are due; the timer sets this
};
// Restores from `site`, and then deletes everything. Errors are part of the result.
Drill RunDrill(Context* context, const DrillOptions& options, const std::string& site);

}  // namespace kembar::ctl

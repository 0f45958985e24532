// SPDX-License-Identifier: Apache-2.0
// drill.h — the settings of a site for its test restores (docs/restore.md, "Drill").
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "replicator/base/status.h"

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

}  // namespace kembar::ctl

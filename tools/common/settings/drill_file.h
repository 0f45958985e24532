// SPDX-License-Identifier: Apache-2.0
// drill_file.h — drill.toml: the questions and limits of a site's drills (docs/reference/files.md).
//
// Thread-safety: any thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "node/service/config_file.h"
#include "replicator/base/status.h"

namespace kembar::common {

inline constexpr char kDrillConfig[] = "/etc/kembar/drill.toml";

// A query for the restored database, and its expected result.
struct DrillCheck {
  std::string sql;
  std::string expect;  // the expected result, as psql -At prints it
  std::string log;     // the log that the check applies to; empty: every log
};
struct DrillConfig {
  int64_t every_days = 30;
  // The site's own limits. A drill that exceeds one has failed.
  int64_t seconds_max = 0;      // how long the restore and its checks may take; 0: by its size
  int64_t age_seconds_max = 0;  // how old the restored recovery point may be; 0: no limit
  uint64_t reserve_bytes = 0;   // what must stay free on the drill's disk; 0: what the node needs
  int64_t sample_files = 0;     // how many files a drill restores; 0: all
  std::vector<DrillCheck> checks;
};
std::vector<ConfigKey> DrillKeys(DrillConfig* config);
std::vector<ConfigKey> DrillCheckKeys(DrillCheck* check);
// If `file` is empty, reads /etc/kembar/drill.toml if it exists.
Result<DrillConfig> ReadDrillConfig(const std::string& file);

}  // namespace kembar::common

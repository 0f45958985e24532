// SPDX-License-Identifier: Apache-2.0
#include "tools/common/settings/drill_file.h"

#include <filesystem>

namespace kembar::common {

std::vector<ConfigKey> DrillKeys(DrillConfig* config) {
  return {
      {"every_days", &config->every_days, Between(1, 365),
       "days between two drills of the same office"},
      {"seconds_max", &config->seconds_max, Between(0, INT64_MAX),
       "the drill is stopped and fails after this many seconds. With 0, the limit is two hours, "
       "plus a second for every 3 MiB and for every 20 files, but at most 20 hours"},
      {"age_seconds_max", &config->age_seconds_max, Between(0, INT64_MAX),
       "the drill fails if this site's recovery point is older than this many seconds; 0: no "
       "limit"},
      {"reserve", &config->reserve_bytes, BytesBetween(0, uint64_t{1} << 50),
       "disk space that must stay free. 0 means twice `node.disk_reserve` in `kembard.toml`, plus "
       "128 MiB, so that a drill cannot stop replication by filling the disk. Lower it only if "
       "Kembar's data is on another disk than the drill's folder"},
      {"sample_files", &config->sample_files, Between(0, INT64_MAX),
       "restore only [a sample](../more/drill.md#a-sample-of-the-files) of this many files; 0: "
       "all. After a failed drill, this is ignored until a full drill has passed"}};
}

std::vector<ConfigKey> DrillCheckKeys(DrillCheck* check) {
  return {{"sql", &check->sql, kNotEmpty, "a query", "SELECT count(*) > 100 FROM paket"},
          {"expect", &check->expect, kAnyText, "its result, as `psql -At` prints it"},
          {"log", &check->log, kAnyText,
           "at a site that mirrors several offices: the one log for which the query runs; empty: "
           "all"}};
}

Result<DrillConfig> ReadDrillConfig(const std::string& file) {
  DrillConfig config;
  std::error_code error;
  if (file.empty() && !std::filesystem::exists(kDrillConfig, error)) return config;
  const std::string path = file.empty() ? kDrillConfig : file;
  ASSIGN_OR_RETURN(const std::string text, ReadConfigFile(path));
  ASSIGN_OR_RETURN(const ConfigFile toml,
                   ConfigFile::Parse(text, path, {"[drill]", "[[drill_check]]"}));
  RETURN_IF_ERROR(toml.One("drill").Read(DrillKeys(&config)));
  for (const ConfigSection& section : toml.All("drill_check")) {
    RETURN_IF_ERROR(section.Read(DrillCheckKeys(&config.checks.emplace_back())));
  }
  return config;
}

}  // namespace kembar::common

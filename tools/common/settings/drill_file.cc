// SPDX-License-Identifier: Apache-2.0
#include "tools/common/settings/drill_file.h"

#include <filesystem>

#include "node/service/config_file.h"

namespace kembar::common {

Result<DrillConfig> ReadDrillConfig(const std::string& file) {
  DrillConfig config;
  std::error_code error;
  if (file.empty() && !std::filesystem::exists(kDrillConfig, error)) return config;
  const std::string path = file.empty() ? kDrillConfig : file;
  ASSIGN_OR_RETURN(const std::string text, ReadConfigFile(path));
  ASSIGN_OR_RETURN(const ConfigFile toml,
                   ConfigFile::Parse(text, path, {"[drill]", "[[drill_check]]"}));
  RETURN_IF_ERROR(toml.One("drill").Read(
      {{"every_days", &config.every_days, Between(1, 365), "how often the mirror tries a restore"},
       {"seconds_max", &config.seconds_max, Between(0, INT64_MAX), "how long it may take"},
       {"age_seconds_max", &config.age_seconds_max, Between(0, INT64_MAX),
        "how old the recovery point may be"},
       {"reserve", &config.reserve_bytes, BytesBetween(0, uint64_t{1} << 50),
        "what must stay free on its disk"},
       {"sample_files", &config.sample_files, Between(0, INT64_MAX),
        "how many files it restores"}}));
  for (const ConfigSection& section : toml.All("drill_check")) {
    DrillCheck& check = config.checks.emplace_back();
    RETURN_IF_ERROR(
        section.Read({{"sql", &check.sql, kNotEmpty, "a query", "SELECT count(*) > 100 FROM paket"},
                      {"expect", &check.expect, kAnyText, "its answer"},
                      {"log", &check.log, kAnyText, "only of this log"}}));
  }
  return config;
}

}  // namespace kembar::common

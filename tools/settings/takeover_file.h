// SPDX-License-Identifier: Apache-2.0
// takeover_file.h — takeover.toml. If it exists, this site was set up to take over.
//
// Thread-safety: any thread.
#pragma once

#include <string>
#include <vector>

#include "replicator/base/status.h"

namespace kembar::admin {

inline constexpr char kTakeoverFile[] = "takeover.toml";

struct TakeoverConfig {
  bool exists = false;
  std::string log, database, port, dir, owner;
  std::string set_aside;                // a database of this server that may be renamed
  std::vector<std::string> extensions;  // a superuser may create these
};

Result<TakeoverConfig> ReadTakeoverConfig(const std::string& config_dir);
Status WriteTakeoverConfig(const std::string& config_dir, const std::string& log);
// Writes the values of `given` that are not empty into the file, and makes the file if there is
// none. All other lines stay.
Status RememberInTakeoverConfig(const std::string& config_dir, const TakeoverConfig& given);

}  // namespace kembar::admin

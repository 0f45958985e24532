// SPDX-License-Identifier: Apache-2.0
// takeover_file.h — takeover.toml. If it exists, this site was set up to take over.
//
// Thread-safety: any thread.
#pragma once

#include <string>

#include "replicator/base/status.h"

namespace kembar::admin {

inline constexpr char kTakeoverFile[] = "takeover.toml";

struct TakeoverConfig {
  bool exists = false;
  std::string log, database, port, dir, owner;
};

Result<TakeoverConfig> ReadTakeoverConfig(const std::string& config_dir);
Status WriteTakeoverConfig(const std::string& config_dir, const std::string& log);

}  // namespace kembar::admin

// SPDX-License-Identifier: Apache-2.0
// takeover_file.h — takeover.toml. If it exists, this site was set up to take over.
//
// Thread-safety: any thread.
#pragma once

#include <string>
#include <vector>

#include "node/service/config_file.h"
#include "replicator/base/status.h"
#include "tools/common/settings/takeover_options.h"

namespace kembar::common {

inline constexpr char kTakeoverFile[] = "takeover.toml";

struct TakeoverConfig {
  bool exists = false;
  std::string port;
  TakeoverOptions options;  // the log, and those that have a key
};
std::vector<ConfigKey> TakeoverKeys(TakeoverConfig* config);

Result<TakeoverConfig> ReadTakeoverConfig(const std::string& config_dir);
Status WriteTakeoverConfig(const std::string& config_dir, const std::string& log);
// Writes the values of `given` that are not empty into the file, and makes the file if there is
// none. All other lines stay.
Status RememberInTakeoverConfig(const std::string& config_dir, const TakeoverOptions& given);

}  // namespace kembar::common

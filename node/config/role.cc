// SPDX-License-Identifier: Apache-2.0
#include "node/config/role.h"

#include <algorithm>
#include <filesystem>

#include "node/service/files.h"

namespace kembar {

bool IsHubFor(const NodeConfig& config, const std::string& log) {
  if (config.hub_for.empty()) return config.looks_like_hub;
  return std::ranges::any_of(
      config.hub_for, [&log](const std::string& one) { return one == kEveryLog || one == log; });
}

// In every release, only a hub's draft names no log. People may have renamed the draft. But `init`
// writes a peer above [mirror] unless the site begins alone, and later peers come at the end.
bool LooksLikeHub(const std::string& config_file, const std::string& text) {
  const std::string draft = ContentOrNothing(BesideFile("notify.draft.toml", config_file));
  if (draft.find("\nnodes = ") != draft.npos) return draft.find("logs = ") == draft.npos;
  return text.starts_with("# Written by kembarctl init.") &&
         text.find("\n[mirror]") < text.find("\n[[peer]]") && !IsPreparedForSpse(config_file);
}

bool IsPreparedForSpse(const std::string& config_file) {
  std::error_code error;
  return std::filesystem::exists(BesideFile("agent.toml", config_file), error) ||
         std::filesystem::exists(BesideFile("takeover.toml", config_file), error);
}

}  // namespace kembar

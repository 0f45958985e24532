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

bool IsOnlyHub(const NodeConfig& config, const HubSigns& signs) {
  return IsHubFor(config, kEveryLog) ||
         (config.hub_for.empty() && signs.logs > 1 && !signs.prepared_for_spse);
}

bool IsHubOfPeer(const NodeConfig& config, const HubSigns& signs, const std::string& peer,
                 const std::vector<std::string>& shared_logs) {
  const auto is_hub_for = [&config](const std::string& log) { return IsHubFor(config, log); };
  if (is_hub_for(kEveryLog) || std::ranges::any_of(shared_logs, is_hub_for) || signs.logs > 1)
    return true;
  // A hub has never asked its office, and is not prepared to run SPSE.
  return std::ranges::count(config.peers, peer, &PeerConfig::name) > 0 && !signs.asks_other_sites &&
         !signs.prepared_for_spse;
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

// SPDX-License-Identifier: Apache-2.0
#include "node/config/role.h"

#include <algorithm>
#include <filesystem>

#include "node/service/files.h"

namespace kembar {

bool IsHubFor(const NodeConfig& config, const std::string& log) {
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

bool IsPreparedForSpse(const std::string& config_file) {
  std::error_code error;
  return std::filesystem::exists(BesideFile("agent.toml", config_file), error) ||
         std::filesystem::exists(BesideFile("takeover.toml", config_file), error);
}

}  // namespace kembar

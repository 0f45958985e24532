// SPDX-License-Identifier: Apache-2.0
// role.h — whether a site is a hub: it only keeps the copy of a log, and cannot run its SPSE.
//
// `mirror.hub_for` says so. It names logs, because the mirror of one office may be the hub of
// others. All rules for a site's own role are here. HasEntryOfHub only reads which rights it has
// given to a peer.
//
// Thread-safety: any thread. All but the last function are pure.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "node/config/config.h"

namespace kembar {

// As `log`: the site is nothing but a hub.
inline constexpr char kEveryLog[] = "*";

bool IsHubFor(const NodeConfig& config, const std::string& log);

// People may have written the files of a hub. So `init` and `invite` also look at these signs.
struct HubSigns {
  size_t logs = 0;                 // that the node holds
  bool prepared_for_spse = false;  // see IsPreparedForSpse
  bool asks_other_sites = false;   // kembarctl.toml names several nodes
};
// Whether a site that becomes the hub of a log is nothing but a hub.
bool IsOnlyHub(const NodeConfig& config, const HubSigns& signs);
// Whether the site only keeps copies for `peer`, with which it shares these logs.
bool IsHubOfPeer(const NodeConfig& config, const HubSigns& signs, const std::string& peer,
                 const std::vector<std::string>& shared_logs);

bool IsPreparedForSpse(const std::string& config_file);

}  // namespace kembar

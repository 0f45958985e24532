// SPDX-License-Identifier: Apache-2.0
// lost_agents.h — finds the agents that an earlier failover has left behind. Nobody can start them,
// so a takeover does not wait for them.
//
// Thread-safety: none. The first two functions are pure.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "replicator/log/control.h"
#include "tools/common/client/log_handle.h"

namespace kembar::office {

// `epochs` are the one in which an agent has last reported, and all later ones.
// Whether the primary site of that report was lost, and its disk has not come back.
bool WasLostWithItsSite(const std::vector<ControlState>& epochs);
// Whether a site that is left out now has counted at the time of that report, or later.
bool WasSiteLeftOutSince(const std::vector<ControlState>& epochs);

// Returns their sources, for a takeover by `site`. An agent of which the log cannot tell is not
// lost. The handle is open.
std::set<std::string> FindLostAgents(const client::LogHandle& handle, const std::string& site);

}  // namespace kembar::office

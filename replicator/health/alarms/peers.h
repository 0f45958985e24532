// SPDX-License-Identifier: Apache-2.0
// peers.h — the alarms of a node about other sites, and who may see them.
//
// Such an alarm has no `log`, but it counts only for the logs of those sites. So one office of a
// hub cannot make the others unsafe. A peer without a log raises its alarm too, which counts for no
// log.
//
// Pure.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "replicator/health/alarms/alarms.h"

namespace kembar {

// A site that is left out is still a site of the log.
bool IsSiteOfLog(const std::string& site, const ReplicaStatus& log);

// About refused links and wrong clocks.
std::vector<Alarm> PeerAlarms(const NodeFacts& facts);
// RenewalAlarms, in which the CA of a foreign peer concerns only that institution's logs.
std::vector<Alarm> RenewalAlarmsOfNode(const NodeFacts& facts);

// For a reader who sees only the logs that are left in `facts`. Removes what is known about every
// peer that is no site of these logs, and none of the reader's `own` nodes.
void HideOtherPeers(const std::set<std::string>& own, NodeFacts* facts);

// For an office of a hub that holds other logs too. The errors of the hub may quote a file with the
// names of all offices, so only the alarms stay.
void HideErrorsOfHub(NodeFacts* facts);

}  // namespace kembar

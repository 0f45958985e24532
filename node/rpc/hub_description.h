// SPDX-License-Identifier: Apache-2.0
// hub_description.h — what a node says about its role as a hub, in the answer to Admin.Status.
//
// Thread-safety: any thread.
#pragma once

#include "kembar/v1/admin.pb.h"
#include "node/config/config.h"
#include "node/rpc/links.h"
#include "replicator/health/alarms/alarms.h"

namespace kembar {

void DescribeHub(const NodeFacts& facts, const NodeConfig& config, v1::HubStatus* out);
// Adds what only callers of the node's own institution get. They may ask from another node.
void DescribeHubToItsStaff(const NodeFacts& facts, const NodeConfig& config, const PeerViews& peers,
                           v1::HubStatus* out);

}  // namespace kembar

// SPDX-License-Identifier: Apache-2.0
// hub_nodes.h — what the answers of a hub's nodes say about each other, for Cluster::AskWholeHub.
// Only nodes of this program's own institution are believed, so no office can add a node to a hub.
//
// Thread-safety: any thread.
#pragma once

#include <string>
#include <vector>

#include "tools/common/client/cluster.h"

namespace kembar::client {

// Returns name and address of the nodes in any mirror.hub_nodes that `views` do not contain.
std::vector<NodeView> UnaskedHubNodes(const std::vector<NodeView>& views);
// Sets `in_hub_list`, and gives a silent address the name that the list has for it.
void MarkHubNodes(std::vector<NodeView>* views);
// The node of a hub that trusts the CA of this site, if this program does not. Otherwise empty.
std::string OnlyNodeThatTrusts(const std::string& site, const std::vector<NodeView>& views);
// For a log that no view holds: an error if a node of the hub is silent or was not asked.
Status CheckWholeHubAnswered(const std::vector<NodeView>& views, const std::string& log);

}  // namespace kembar::client

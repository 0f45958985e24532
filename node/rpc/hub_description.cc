// SPDX-License-Identifier: Apache-2.0
#include "node/rpc/hub_description.h"

#include "node/config/role.h"
#include "node/connection/credentials.h"

namespace kembar {

void DescribeHub(const NodeFacts& facts, const NodeConfig& config, v1::HubStatus* out) {
  out->set_only_hub(IsHubFor(config, kEveryLog));
  for (const auto& [name, log] : facts.logs) {
    if (log.hub) out->add_logs(name);
    if (log.without_receiver) out->add_without_receiver(name);
  }
}

void DescribeHubToItsStaff(const NodeFacts& facts, const NodeConfig& config, const PeerViews& peers,
                           v1::HubStatus* out) {
  for (const auto& [name, address] : HubNodesOf(config)) {
    v1::HubNode* const node = out->add_nodes();
    node->set_name(name);
    node->set_address(address);
  }
  for (const auto& [name, log] : facts.logs) {
    if (!log.hub) continue;
    for (const auto* sites : {&log.control.config.members, &log.control.config.left_out}) {
      for (const Member& site : *sites) {
        const auto peer = peers.find(site.name);
        if (peer != peers.end() && TrustsInstitution(peer->second.institution))
          (*out->mutable_institutions())[site.name] = peer->second.institution;
      }
    }
  }
}

}  // namespace kembar

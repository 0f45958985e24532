// SPDX-License-Identifier: Apache-2.0
#include "tools/common/client/hub_nodes.h"

#include <map>
#include <set>

#include "node/connection/credentials.h"

namespace kembar::client {
namespace {

const v1::HubStatus& BelievedHubStatus(const NodeView& view) {
  const bool is_ours = OwnIdentity() == nullptr || OwnIdentity()->institution == view.institution;
  return is_ours ? view.status.hub() : v1::HubStatus::default_instance();
}

// The names, by address.
std::map<std::string, std::string> ListedHubNodes(const std::vector<NodeView>& views) {
  std::map<std::string, std::string> names;
  for (const NodeView& view : views) {
    for (const v1::HubNode& node : BelievedHubStatus(view).nodes())
      names[node.address()] = node.name();
  }
  return names;
}

}  // namespace

std::vector<NodeView> UnaskedHubNodes(const std::vector<NodeView>& views) {
  std::set<std::string> asked;  // addresses, and the names of the nodes that have answered
  for (const NodeView& view : views) {
    asked.insert(view.address);
    if (view.reachable) asked.insert(view.name);
  }
  std::vector<NodeView> fresh;
  for (const auto& [address, name] : ListedHubNodes(views)) {
    if (!asked.contains(name) && !asked.contains(address))
      fresh.push_back({.name = name, .address = address});
  }
  return fresh;
}

void MarkHubNodes(std::vector<NodeView>* views) {
  for (const auto& [address, name] : ListedHubNodes(*views)) {
    for (NodeView& view : *views) {
      if (view.name.empty() && view.address == address) view.name = name;
      if (view.address == address || view.name == name) view.in_hub_list = true;
    }
  }
}

std::string OnlyNodeThatTrusts(const std::string& site, const std::vector<NodeView>& views) {
  std::string node;
  for (const NodeView& view : views) {
    const auto& institutions = BelievedHubStatus(view).institutions();
    const auto its = institutions.find(site);
    if (its == institutions.end()) continue;
    if (TrustsInstitution(its->second)) return {};
    node = view.name;
  }
  return node;
}

Status CheckWholeHubAnswered(const std::vector<NodeView>& views, const std::string& log) {
  for (const NodeView& view : views) {
    if (!view.in_hub_list || view.reachable) continue;
    return {
        Code::kUnavailable,
        Msg("no responding node holds the log {}, and {} is not responding", {log, view.label()}),
        Msg::Plain("kembarctl hub status")};
  }
  if (UnaskedHubNodes(views).empty()) return {};
  return {Code::kNotFound, Msg("there is no log {}", {log}),
          Msg("another node of this hub may hold it: kembarctl log list")};
}

}  // namespace kembar::client

// SPDX-License-Identifier: Apache-2.0
#include "tools/notify/hub_watch.h"

#include <algorithm>

namespace kembar::notify {
namespace {

constexpr int kWatchersOfNode = 2;

AlarmNotice SilentNodeNotice(const client::NodeView& node, const HubNodeSeen* last) {
  const std::string& name = node.name.empty() && last != nullptr ? last->name : node.name;
  const std::string who = name.empty() ? node.address : name + " (" + node.address + ")";
  const Msg what =
      last != nullptr
          ? Msg("the hub's node {}, which mirrors {} {office|offices}, is not responding",
                {who, last->offices})
          : Msg("the hub's node {} is not responding, and it is not known how many offices it "
                "mirrors",
                {who});
  return {.severity = "critical",
          .id = kHubNodeSilent,
          .text = InBoth(what + ": " + node.error.what()),
          .advice = InBoth(Msg("run kembarctl doctor on that node. If its server is lost, follow "
                               "\"The hub is lost\" in docs/more/hub.md")),
          .away_s = -1};  // it may be a restart, and nobody knows since when
}

}  // namespace

HubWatch::HubWatch(const NotifierConfig& config, const NotifyState& state,
                   const std::vector<client::NodeView>& nodes)
    : config_(config), state_(state), nodes_(nodes) {
  for (const client::NodeView& node : nodes) {
    if (!client::IsSame(NameOf(node), config.site)) continue;
    if (own_ == nullptr || node.reachable) own_ = &node;
    is_at_hub_ |= node.reachable ? node.IsHub() : state.hub_nodes.contains(node.address);
  }
  // A server without a node may watch a whole hub.
  if (own_ == nullptr) is_at_hub_ = std::ranges::any_of(nodes, &client::NodeView::IsHub);
}

std::string HubWatch::NameOf(const client::NodeView& node) const {
  const auto last = state_.hub_nodes.find(node.address);
  return node.name.empty() && last != state_.hub_nodes.end() ? last->second.name : node.name;
}

// A seed is an address in `nodes` of notify.toml. The other nodes are learnt from the seeds.
bool HubWatch::IsSeed(const client::NodeView& node) const {
  return std::ranges::count(config_.nodes, node.address) > 0;
}

// A silent address that has a name, and was never seen as a hub, is a site of some log.
bool HubWatch::IsOtherHubNode(const client::NodeView& node) const {
  if (!is_at_hub_ || client::IsSame(NameOf(node), config_.site)) return false;
  if (node.in_hub_list) return true;
  if (!IsSeed(node)) return false;
  return node.reachable ? node.IsHub()
                        : node.name.empty() || state_.hub_nodes.contains(node.address);
}

bool HubWatch::HasOtherNodes() const {
  return std::ranges::any_of(nodes_, [this](const auto& node) { return IsOtherHubNode(node); });
}

std::set<std::string> HubWatch::OwnLogs() const {
  std::set<std::string> logs;
  for (const client::NodeView& node : nodes_) {
    const bool is_own = &node == own_ || (IsSeed(node) && !IsOtherHubNode(node));
    if (is_at_hub_ && own_ != nullptr && !is_own) continue;
    for (const v1::LogStatus& log : node.status.logs()) logs.insert(log.log());
  }
  return logs;
}

// The list is a ring. A silent node cannot watch, so the one after it takes its turn.
bool HubWatch::IsOneOfNextTwo(const client::NodeView& silent) const {
  if (own_ == nullptr) return true;
  const auto& list = own_->status.hub().nodes();
  const auto found = std::ranges::find(list, silent.address, &v1::HubNode::address);
  if (found == list.end()) return false;
  int watchers = 0;
  for (int step = 1; step < list.size() && watchers < kWatchersOfNode; ++step) {
    const std::string& next =
        list[static_cast<int>((found - list.begin() + step) % list.size())].name();
    if (next == own_->name) return true;
    const auto node = std::ranges::find(nodes_, next, &client::NodeView::name);
    if (node != nodes_.end() && node->reachable) ++watchers;
  }
  return false;
}

void HubWatch::AddNodes(Observation* seen) const {
  // The list comes from a node, so nothing is forgotten while that one is away.
  if (!own_error().ok() || std::ranges::none_of(nodes_, &client::NodeView::reachable))
    seen->hub_nodes = state_.hub_nodes;
  if (!is_at_hub_) return;
  for (const client::NodeView& node : nodes_) {
    if (&node != own_ && !IsOtherHubNode(node)) continue;
    const auto found = state_.hub_nodes.find(node.address);
    const HubNodeSeen* const last = found == state_.hub_nodes.end() ? nullptr : &found->second;
    if (node.reachable) {
      seen->hub_nodes[node.address] = {node.name, node.status.logs_size()};
      continue;
    }
    if (last != nullptr) seen->hub_nodes[node.address] = *last;
    // Whoever has raised the alarm keeps it, even if a nearer node comes back.
    const std::string key = std::string(" ") + kHubNodeSilent + " " + node.address;
    if (&node != own_ && (IsSeed(node) || IsOneOfNextTwo(node) || state_.alarms.contains(key)))
      seen->alarms[key] = SilentNodeNotice(node, last);
  }
}

}  // namespace kembar::notify

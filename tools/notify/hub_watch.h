// SPDX-License-Identifier: Apache-2.0
// hub_watch.h — how the nodes of a hub share the watching, without any agreement between them.
//
// Each notifier judges the offices of its own node. A silent node is reported by the next two in
// mirror.hub_nodes that respond, and by every notifier that has it in `nodes`. That alarm has no
// log, so no office hears of it (receiver_scope.h).
//
// Pure.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "tools/common/client/cluster.h"
#include "tools/notify/config.h"
#include "tools/notify/state.h"

namespace kembar::notify {

class HubWatch {
 public:
  // The arguments must outlive this object.
  HubWatch(const NotifierConfig& config, const NotifyState& state,
           const std::vector<client::NodeView>& nodes);

  // The logs that this notifier judges, if its configuration names none.
  std::set<std::string> OwnLogs() const;
  // Why this server's node of a hub is not responding. OK: it responds, or there is no such node.
  Status own_error() const { return own_ != nullptr && is_at_hub_ ? own_->error : Status(); }
  // Whether the hub has other nodes. Then it is no fault that this one has no office yet.
  bool HasOtherNodes() const;
  // Adds an alarm for each silent node that this notifier must report, and what it must remember.
  void AddNodes(Observation* seen) const;

 private:
  // For a silent node, as it was at its last response; empty: not known.
  std::string NameOf(const client::NodeView& node) const;
  bool IsSeed(const client::NodeView& node) const;
  bool IsOtherHubNode(const client::NodeView& node) const;
  bool IsOneOfNextTwo(const client::NodeView& silent) const;

  const NotifierConfig& config_;
  const NotifyState& state_;
  const std::vector<client::NodeView>& nodes_;
  const client::NodeView* own_ = nullptr;  // null: this server has no node that anybody knows
  bool is_at_hub_ = false;
};

}  // namespace kembar::notify

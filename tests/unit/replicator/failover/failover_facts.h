// SPDX-License-Identifier: Apache-2.0
// failover_facts.h — nodes for the tests of replicator/failover.
#pragma once

#include <string>
#include <vector>

#include "replicator/failover/plan.h"
#include "replicator/log/epoch_history.h"

namespace kembar::failover {

inline ControlState MakeControl(Mode mode, std::vector<std::string> members,
                                uint32_t sync_mirrors = 1) {
  ControlState state;
  state.log_uuid = "uuid";
  state.primary = members.front();
  for (const std::string& name : members) {
    state.config.members.push_back({name, name + ":7301", DirectoryOf(name)});
  }
  state.config.mode = mode;
  state.config.sync_mirrors = sync_mirrors;
  return state;
}

// A reachable node that holds the log up to record `durable`.
inline NodeFact MakeNode(const std::string& name, const ControlState& control,
                         uint64_t durable = 100, uint64_t epoch = 1) {
  NodeFact fact{.name = name, .address = name + ":7301", .reachable = true};
  fact.is_primary = control.primary == name;
  fact.epoch = fact.held.seen_epoch = fact.promised_epoch = epoch * kFirstEpoch;
  fact.last_index = fact.held.durable_index = fact.commit_index = durable;
  fact.promised_to = control.primary;
  fact.held.name = name;
  fact.held.directory = DirectoryOf(name);
  for (uint64_t number = 1; number <= epoch; ++number) {
    fact.held.history.Append({number * kFirstEpoch, number});
  }
  fact.held.control = control;
  fact.contact_ms_ago = 5'000;
  fact.in_sync_ms_ago = 6'500;
  fact.documents.checked_to = durable;
  return fact;
}

inline NodeFact MakeSilent(const std::string& name) {
  return NodeFact{.name = name, .address = name + ":7301"};
}

}  // namespace kembar::failover

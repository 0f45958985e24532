// SPDX-License-Identifier: Apache-2.0
// primaries.h — finds the changes of a log's primary that nobody of this site has ordered.
//
// A change is ordered if the order was given at this node, or if the first record of its epoch
// carries the operator's signature. The operator must belong to this node's institution, or to the
// office whose log this is: the institution of its first primary. The names in a record prove
// nothing, because the new primary writes them.
//
// Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "replicator/checkpoints/state.h"
#include "replicator/core/replica.h"
#include "replicator/health/conditions/conditions.h"

namespace kembar {

struct PrimaryFacts {
  std::string institution;  // of this node. Empty: nobody is known, so no change is unordered
  // Reads the first record of an epoch.
  std::function<Result<ControlState>(uint64_t index)> control_at;
  // The institution of a node; empty: not known.
  std::function<std::string(const std::string& node)> institution_of;
  // The institution of the person who has signed the order of this epoch. Empty: nobody has who may
  // give such an order.
  std::function<std::string(uint64_t epoch, const ControlState& control)> ordered_by;
};

void NotePrimaryOrder(PrimaryOrder order, PrimariesSeen* seen);
// Judges the epochs that are new. The first call judges none, because what happened before a node
// held the log is no news. After an error, call it again later.
Status JudgePrimaries(const ReplicaStatus& status, const PrimaryFacts& facts, int64_t now_us,
                      PrimariesSeen* seen);

std::vector<Alarm> PrimaryAlarms(const PrimariesSeen& seen);
// False: no alarm of PrimaryAlarms has this key.
bool AcknowledgePrimary(const std::string& key, PrimariesSeen* seen);

}  // namespace kembar

// SPDX-License-Identifier: Apache-2.0
// failover_summary.h — the summary that the operator reads before a failover. The log keeps the
// exact account of replicator/failover/plan.h, with its epochs and indices.
//
// Pure.
#pragma once

#include <string>
#include <vector>

#include "replicator/failover/plan.h"

namespace kembar::office {

std::vector<Msg> FailoverSummary(const std::vector<failover::NodeFact>& nodes,
                                 const failover::Request& request, const failover::Plan& plan);

}  // namespace kembar::office

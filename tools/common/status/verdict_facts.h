// SPDX-License-Identifier: Apache-2.0
// verdict_facts.h — gathers the facts of the verdict (replicator/health/alarms/verdict.h) from the
// answers of nodes, and writes the verdict as JSON.
//
// Pure.
#pragma once

#include <string>
#include <vector>

#include "replicator/health/alarms/verdict.h"
#include "tools/common/client/cluster.h"
#include "tools/common/json/json.h"

namespace kembar::common {

// Returns all facts but the alarms. Those of `nodes` that do not hold the log are ignored.
VerdictFacts ProofOfNodes(const std::vector<const client::NodeView*>& nodes,
                          const std::string& log);
// The verdict as this one node sees it. It must hold the log.
LogVerdict VerdictAtNode(const client::NodeView& node, const std::string& log);

// {"safe","safe_until","evidence"}
Json VerdictJson(const LogVerdict& verdict);

}  // namespace kembar::common

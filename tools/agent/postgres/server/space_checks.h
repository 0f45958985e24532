// SPDX-License-Identifier: Apache-2.0
// space_checks.h — whether the sites have disk space for what is still to copy: for `--check`, and
// before an initial sync. replicator/health/space/space_plan.h decides.
//
// Thread-safety: each call has connections of its own.
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "node/service/check_result.h"
#include "tools/common/client/cluster.h"
#include "tools/common/settings/agent_config.h"

namespace kembar::agent {

// For `--check`. `nodes` was refreshed.
std::vector<CheckResult> CheckSpaceAtSites(const common::AgentConfig& config,
                                           client::Cluster* nodes);
// Whether the system lets the agent watch all directories of the uploads. A limit of 0 is not
// known. Pure.
Status CheckWatchLimit(uint64_t directories, uint64_t limit);

// An initial sync that does not fit on PostgreSQL's disk is not begun: it could stop the
// application, and its space could not be freed again. On any other disk it goes as far as it can.
// If the free space cannot be measured, the copy begins.
//
// kInvalid: the initial sync of the database must not begin.
Status CheckSpaceForRows(const common::AgentConfig& config);
// Returns the same test for the uploads, which come after the database. One thread may call it
// often. It measures only now and then, and not at all once the test has passed.
std::function<Status()> SpaceCheckForUploads(const common::AgentConfig& config);

}  // namespace kembar::agent

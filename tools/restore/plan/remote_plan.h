// SPDX-License-Identifier: Apache-2.0
// remote_plan.h — makes the plan of a restore by querying a node.
//
// Thread-safety: none.
#pragma once

#include <string>
#include <vector>

#include "replicator/schema/incident.h"
#include "tools/restore/plan/restore_plan.h"
#include "tools/restore/plan/restore_target.h"

namespace kembar::restore {

// Adds what the site from which `handle` reads reports about itself.
Result<PlanRequest> RequestAtSite(const client::LogHandle& handle, PlanRequest request);
// The request for this target. `open` are the open incidents.
Result<PlanRequest> RequestOf(const client::LogHandle& handle, const RestoreTarget& target,
                              const std::vector<Incident>& open, RestoreScope scope);

Result<RestorePlan> MakePlan(const client::LogHandle& handle, const PlanRequest& request,
                             RestorePlan earlier = {});
// Only the versions of the files that such a plan has, for a comparison.
Result<DocumentSnapshot> ListFilesOfPlan(const client::LogHandle& handle, const v1::AsOf& as_of,
                                         const std::vector<std::string>& packages,
                                         bool later_is_suspect, uint64_t good_files = 0,
                                         int64_t target_us = 0);

}  // namespace kembar::restore

// SPDX-License-Identifier: Apache-2.0
// unprotect.h — the work of `unprotect`: it ends this server's agent, and takes back what `protect`
// and the agent have changed in PostgreSQL. It needs no node. tools/office/site/unprotect_plan.h
// has the decisions.
//
// Thread-safety: none.
#pragma once

#include <string>
#include <vector>

#include "tools/common/client/log_handle.h"
#include "tools/office/site/unprotect_plan.h"

namespace kembar::office {

struct UnprotectResult {
  std::vector<std::string> sources;  // that agent.toml has named
  std::string database;              // empty: none was recorded
  UnprotectPlan plan;
};

// Shows the plan, asks, and follows it. It may be repeated after an interruption, and it also
// finishes what `source leave` has begun.
Result<UnprotectResult> Unprotect(const client::LogHandle& handle, const std::string& config_dir);

}  // namespace kembar::office

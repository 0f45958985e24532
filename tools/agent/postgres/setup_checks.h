// SPDX-License-Identifier: Apache-2.0
// setup_checks.h — the parts of `kembar-agent --check` that say whether a capture would start, and
// whether it could harm its server. They change nothing.
//
// Thread-safety: none.
#pragma once

#include <vector>

#include "node/service/daemon.h"
#include "tools/agent/postgres/database.h"

namespace kembar::agent {

// `database` is connected. Without `log_answers`, the tests that need the log are left out.
std::vector<CheckResult> CheckCapture(const common::AgentConfig& config, SourceDatabase* database,
                                      bool log_answers);

}  // namespace kembar::agent

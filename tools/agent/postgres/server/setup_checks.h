// SPDX-License-Identifier: Apache-2.0
// setup_checks.h — the parts of `kembar-agent --check` that say whether a capture would start, and
// whether it could harm its server. They change nothing.
//
// Thread-safety: none.
#pragma once

#include <vector>

#include "node/service/daemon.h"
#include "tools/agent/base/log_client.h"
#include "tools/agent/postgres/server/database.h"

namespace kembar::agent {

// In both, `database` is connected.
//
// Makes the tests with which a session begins. Without `log`, those that need it are left out.
Status CheckStart(const common::AgentConfig& config, SourceDatabase* database, LogClient* log);
std::vector<CheckResult> CheckCapture(const common::AgentConfig& config, SourceDatabase* database);

}  // namespace kembar::agent

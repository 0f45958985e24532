// SPDX-License-Identifier: Apache-2.0
// postgres_probe.h — inspects, as superuser, the database that the agent records. The agent cannot
// tell a server that shuts it out from an empty one, and it cannot read pg_hba.conf.
//
// Thread-safety: any thread. It briefly runs as another user.
#pragma once

#include <string>
#include <vector>

#include "node/service/check_result.h"
#include "replicator/health/diagnosis/local_faults.h"

namespace kembar::office {

// Returns the check "access", and changes nothing. It returns nothing if it cannot look: the caller
// is not root, the file names no database, or its server is remote, down or a standby.
std::vector<CheckResult> ProbePostgres(const std::string& agent_toml);

// For an agent that is in trouble: why its PostgreSQL is down, or what is in its way there.
// `checks` has those of the agent and of ProbePostgres. Each fault has its steps. It changes
// nothing.
std::vector<LocalFault> DiagnosePostgres(const std::string& agent_toml,
                                         const std::vector<CheckResult>& checks);

// The error for a running server that lacks this database, or all of its tables.
Status DatabaseIsGone(const std::string& database, const std::string& port);

}  // namespace kembar::office

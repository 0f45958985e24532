// SPDX-License-Identifier: Apache-2.0
// commit_checks.h — checks the setup of synchronous commit (docs/reference/postgresql.md). What
// stops SPSE or breaks the promise is a fault, and a risk is a note.
#pragma once

#include <vector>

#include "node/service/check_result.h"
#include "tools/common/postgres/connection.h"
#include "tools/common/settings/agent_config.h"

namespace kembar::agent {

std::vector<CheckResult> CheckCommits(postgres::Connection* connection,
                                      const common::PostgresConfig& config);

}  // namespace kembar::agent

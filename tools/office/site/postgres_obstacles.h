// SPDX-License-Identifier: Apache-2.0
// postgres_obstacles.h — asks a running PostgreSQL what is in the agent's way: limits that are used
// up, other sessions, and the state of the server. Rights and settings that `protect` repairs are
// the subject of access_plan.h. Each step that ends somebody's transaction has a condition.
//
// Thread-safety: the function uses the connection that it is given.
#pragma once

#include <string>
#include <vector>

#include "replicator/health/diagnosis/local_faults.h"
#include "tools/common/postgres/connection.h"
#include "tools/common/settings/agent_config.h"

namespace kembar::office {

struct ObstructedAgent {
  const common::PostgresConfig& config;
  std::string role, database;
  Status login;             // the result of its own check of the database
  bool by_protect = false;  // `protect` can change this server
  bool has_access = false;  // `protect` would find nothing to repair
};

// `connection` is a superuser's, to the agent's database if that accepts one. Changes nothing.
std::vector<LocalFault> FindObstacles(postgres::Connection* connection,
                                      const ObstructedAgent& agent);

}  // namespace kembar::office

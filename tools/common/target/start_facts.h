// SPDX-License-Identifier: Apache-2.0
// start_facts.h — reads what start_plan.h must know of the server. It changes nothing.
//
// Thread-safety: none; it uses the connection and the reader that it is given.
#pragma once

#include "tools/common/history/log_reader.h"
#include "tools/common/postgres/replication.h"
#include "tools/common/target/capture_objects.h"
#include "tools/common/target/start_plan.h"

namespace kembar::common {

// A database, and the log with which it is compared.
struct DatabaseAndLog {
  const PostgresConfig& config;
  postgres::Connection* database;
  history::LogReader* log;
  uint64_t marker_index;  // of the source's last record
};

// What IDENTIFY_SYSTEM tells the agent, read without a replication connection.
Result<postgres::SystemIdentity> IdentityOfServer(postgres::Connection* inside);
Result<StartFacts::Canary> ReadCanaryState(const DatabaseAndLog& both);
// `known` is the server that the log names. The facts about the log itself stay unset.
Result<StartFacts> ReadStartFacts(const DatabaseAndLog& both, const postgres::SystemIdentity& known,
                                  const postgres::SystemIdentity& server);

}  // namespace kembar::common

// SPDX-License-Identifier: Apache-2.0
// start_facts.h — reads what beginning.h must know of the server. It changes nothing.
//
// Thread-safety: none; it uses the connections that it is given.
#pragma once

#include "replicator/schema/writer.h"
#include "tools/agent/postgres/beginning.h"
#include "tools/agent/postgres/database.h"
#include "tools/agent/postgres/log_client.h"
#include "tools/postgres/replication.h"

namespace kembar::agent {

Result<WriterItems> ReadWriterItems(LogClient* log, const std::string& source);
Result<StartFacts::Canary> ReadCanaryState(const PostgresConfig& config, Database* database,
                                           LogClient* log);
// `known` is the server that the log names. The facts about the log itself stay unset.
Result<StartFacts> ReadStartFacts(const PostgresConfig& config,
                                  const postgres::SystemIdentity& known,
                                  const postgres::SystemIdentity& server, Database* database,
                                  LogClient* log);

}  // namespace kembar::agent

// SPDX-License-Identifier: Apache-2.0
// named_database.h — the database that a person names as SPSE's: how the agent will log in, what
// its server still needs, and what becomes of the replication slot in the old database.
//
// Thread-safety: none. The process briefly runs as the agent's user, or as postgres.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "tools/common/history/log_reader.h"
#include "tools/common/postgres/connection.h"
#include "tools/common/settings/agent_config.h"
#include "tools/office/site/postgres_plan.h"

namespace kembar::office {

// The options of the command. If all are empty, the database is that of agent.toml.
struct DatabaseOptions {
  std::string name, port, dsn;
  bool empty() const { return name.empty() && port.empty() && dsn.empty(); }
};

struct NamedDatabase {
  std::string dsn;                                   // for agent.toml; it may have a password
  std::unique_ptr<postgres::Connection> connection;  // it may read all tables
  // Set for a server of this machine, which the command prepares as `protect` does.
  std::optional<FoundDatabase> local = {};
  PostgresFacts facts = {};
  PostgresPlan plan = {};
  Msg to_run_there = {};  // on another host, before the agent can record it; empty: nothing
};
// Changes nothing.
Result<NamedDatabase> FindNamedDatabase(const common::AgentConfig& config,
                                        const DatabaseOptions& options);

// A database that has replaced the recorded one at its address may lack the agent's rights. This
// plans them, if `protect` can grant them.
Status PrepareReplacement(NamedDatabase* named);

// What the agent checks when it connects. An address proves nothing, because a database can be
// renamed, and a cluster can be replaced.
struct DatabaseIdentity {
  bool is_replaced = false;  // the log holds another database, or another one has the agent's slot
  bool has_slot = false;     // the agent need not create one
};
Result<DatabaseIdentity> IdentifyDatabase(history::LogReader* log,
                                          const common::PostgresConfig& config,
                                          postgres::Connection* named);

// The command that switches synchronous commit off. Empty: no commit there waits for the agent.
Result<Msg> CommandToUnblockCommits(const common::PostgresConfig& config,
                                    postgres::Connection* server);

// The database that agent.toml names before the move.
struct OldDatabase {
  std::unique_ptr<postgres::Connection> server = {};  // null: it is unreachable
  bool is_same = false;                               // the new one is only another name for it
  bool exists = false;
  Msg slot_advice = {};  // how a person drops the slot
};
// kPrecondition: the commits of that server would wait for an agent that has left it.
Result<OldDatabase> InspectOldDatabase(const common::PostgresConfig& old,
                                       postgres::Connection* named);

}  // namespace kembar::office

// SPDX-License-Identifier: Apache-2.0
// database.h — the agent's queries to the captured server, and what the agent sets up there:
// publication, replica identities, canary, slot.
//
// Thread-safety: none; belongs to the thread of its session.
#pragma once

#include <chrono>
#include <future>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "replicator/base/status.h"
#include "tools/agent/config.h"
#include "tools/capture/facts.h"
#include "tools/postgres/catalog.h"
#include "tools/postgres/connection.h"
#include "tools/restore/sql.h"

namespace kembar::agent {

using capture::Lsn;

// The tables to capture, and those that can't be.
struct Inventory {
  std::vector<postgres::TableInfo> captured;
  std::map<TableName, std::string> refused;  // with the reason; the log keeps their old rows
  std::vector<TableName> without_identity;   // refused: no key, no REPLICA IDENTITY FULL
  std::vector<TableName> unlogged;
  // The tables in the publication. The text changes when the table is removed and added again, or
  // when the publication is altered. It is empty if not all rows and columns are published.
  std::map<TableName, std::string> published;

  // Whether the database still has the table, so that the log should keep it.
  bool Has(const TableName& table) const;
  void Refuse(const TableName& table, const std::string& why);
};

struct SlotState {
  std::string why_lost;  // empty: its WAL is still there
  Lsn confirmed = 0;
  uint64_t retained_bytes = 0;
};

struct ServerState {
  Lsn wal = 0;  // the server has written WAL up to here
  std::optional<SlotState> slot;
  bool synchronous = false;                 // commits wait for the slot's standby
  std::optional<uint64_t> disk_free_bytes;  // for WAL; only if the server is on this machine
};

// One ordinary connection. Its commits never wait for a synchronous standby, which may be this
// agent itself. It waits only briefly for a lock that would block an application.
class Database {
 public:
  static Result<std::unique_ptr<Database>> Open(const PostgresConfig& config);

  // Checks wal_level and the role's privileges. kInvalid: the error says what to set.
  Status Check();
  // Checks that the role may create its publication and capture all configured tables.
  Status CheckRights();
  // Checks that the server limits the WAL that it keeps while the agent is not connected.
  Status CheckKeptWal();
  Status SetReplicaIdentityFull(const std::vector<TableName>& tables);
  // Creates the publication, or adds and removes tables, so that it has exactly the captured ones.
  // A table that the server does not publish is marked as refused. `ours`: the agent has used this
  // publication before, so it corrects wrong options. Otherwise, wrong options give kInvalid,
  // because the publication may belong to somebody else.
  Status PreparePublication(Inventory* inventory, bool ours);
  // Creates the schema and the table of the canary. Fails if the role lacks the rights.
  Status PrepareCanary();
  Status WriteCanary();
  // Whether the server's canary row is older than `at`, or is missing although its table exists.
  Result<bool> CanaryIsOlder(const std::string& at);

  Result<std::optional<SlotState>> ReadSlot();
  Status DropSlot();
  Result<ServerState> ReadServer();
  // Describes the oldest open transactions that have written something. A snapshot waits for them.
  Result<std::string> OpenTransactions();

  // The table as the catalog shows it now; nullopt: it is not visible there.
  Result<std::optional<capture::TableShape>> VisibleShape(uint32_t oid);
  postgres::Connection* connection() { return connection_.get(); }

  static postgres::ConnectOptions Options(const PostgresConfig& config, const std::string& role);

 private:
  Database(const PostgresConfig& config, std::unique_ptr<postgres::Connection> connection)
      : config_(config), connection_(std::move(connection)) {}
  Status PrepareOptions(const std::string& name, bool ours);
  Status AddToPublication(const std::string& alter, const std::vector<TableName>& tables,
                          Inventory* inventory);

  const PostgresConfig& config_;
  std::unique_ptr<postgres::Connection> connection_;
  std::string data_dir_;  // set if the server is local and this role may read the setting
};

// Lists the tables that `connection` sees, now or in its snapshot.
Result<Inventory> ReadInventory(postgres::Connection* connection, const PostgresConfig& config);

using restore::NamesText;
std::string NamesText(const std::vector<TableName>& tables);

struct SchemaTexts {
  std::string pre_data;
  std::string post_data;
};

// The SQL of the schema. pg_dump runs on its own thread, because it may wait for a lock, and the
// stream must continue meanwhile: the commit that holds the lock may be waiting for the stream. The
// destructor of the last copy of a SchemaDump waits for the thread.
using SchemaDump = std::shared_future<Result<SchemaTexts>>;
// If `snapshot` is empty, a new snapshot is taken.
SchemaDump BeginSchemaDump(const std::string& dsn, const std::string& snapshot);
inline bool IsDone(const SchemaDump& dump) {
  return dump.valid() && dump.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
}

}  // namespace kembar::agent

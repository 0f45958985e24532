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

#include "tools/agent/config.h"
#include "tools/postgres/catalog.h"

namespace kembar::agent {

using capture::Lsn;

// Lists the tables to capture, and those that cannot be captured.
struct Inventory {
  std::map<TableName, postgres::TableInfo> captured;
  std::map<TableName, std::string> refused;  // each with the reason; the log keeps its old rows
  std::vector<TableName> without_identity;   // refused: no key and no REPLICA IDENTITY FULL
  std::vector<TableName> unlogged;
  Status mapping_mistake;  // what the mapping names, and the tables lack
  // The tables in the publication. The text changes when the table is removed and added again, or
  // when the publication is altered. It is empty if not all rows and columns are published.
  std::map<TableName, std::string> published;

  // Whether the database still has the table, so that the log should keep it.
  bool Has(const TableName& table) const {
    return captured.contains(table) || refused.contains(table);
  }
  // The tables to capture that the publication does not have yet.
  std::vector<postgres::TableInfo> Unpublished() const;
  void Refuse(const TableName& table, const std::string& why) {
    refused[table] = why;
    captured.erase(table);
  }
};

// The replication slot, and what the server says about it.
struct SlotState {
  std::string why_lost;  // empty: its WAL is still there
  Lsn confirmed = 0;
  Lsn written = 0;  // the server has written WAL up to here
  uint64_t retained_bytes = 0;
  bool synchronous = false;                 // commits wait for this agent
  std::optional<uint64_t> disk_free_bytes;  // free space for WAL; unset if the server is remote
};

// One ordinary connection. Its commits never wait for a synchronous standby, which may be this
// agent itself. It waits only briefly for a lock that would block an application.
class Database {
 public:
  explicit Database(const PostgresConfig& config) : config_(config) {}

  // Connects, and checks wal_level and the role's privileges. kInvalid: the error says what to set.
  Status Connect();
  // Null if the server could not be reached.
  postgres::Connection* connection() { return connection_.get(); }
  // Returns the options for a further connection. `role` is added to its application_name.
  postgres::ConnectOptions Options(const std::string& role) const;

  // Creates the publication. `ours`: the agent has used it before, so it corrects wrong options.
  // Otherwise, wrong options give kInvalid, because the publication may belong to somebody else.
  Status PreparePublication(bool ours);
  // Lists the tables, and sets REPLICA IDENTITY FULL where it is needed and allowed. Then makes our
  // publication have exactly the captured ones. A table that the server refuses to publish is
  // marked as refused. One that is in use stays unpublished.
  Result<Inventory> PrepareTables();
  // Creates the schema and the table of the canary. Fails if the role lacks the rights.
  Status PrepareCanary();
  Status WriteCanary();
  // Whether the server's canary row is older than `at`, or is missing although its table exists.
  Result<bool> CanaryIsOlder(std::string_view at);

  // nullopt: there is no slot. kInvalid: the slot belongs to somebody else.
  Result<std::optional<SlotState>> ReadSlot();
  Status DropSlot();
  // Describes the oldest open transactions that have written something. A snapshot waits for them.
  Result<std::string> OpenTransactions();

 private:
  Status SetReplicaIdentityFull(const std::vector<TableName>& tables);
  Status PublishTables(Inventory* inventory);

  const PostgresConfig& config_;
  std::unique_ptr<postgres::Connection> connection_;
  std::string data_dir_;  // set if the server is local and this role may read the setting
};

// Lists the tables that `connection` sees, now or in its snapshot.
Result<Inventory> ReadInventory(postgres::Connection* connection, const PostgresConfig& config);

// Lists tables for a message, such as "a.b, a.c and 3 more".
std::string NamesText(const std::vector<TableName>& tables);

// A dump of the schema. pg_dump runs on its own thread, because it may wait for a lock, and the
// stream must continue meanwhile: the commit that holds the lock may be waiting for the stream. The
// destructor of the last copy of a SchemaDump waits for the thread.
using SchemaDump = std::shared_future<Result<postgres::SchemaTexts>>;
// If `snapshot` is empty, a new snapshot is taken.
SchemaDump BeginSchemaDump(const std::string& dsn, const std::string& snapshot);
inline bool IsDone(const SchemaDump& dump) {
  return dump.valid() && dump.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
}

}  // namespace kembar::agent

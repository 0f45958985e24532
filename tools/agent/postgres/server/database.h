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
#include <set>
#include <string>
#include <vector>

#include "tools/common/postgres/access_plan.h"
#include "tools/common/postgres/catalog.h"
#include "tools/common/postgres/standby_names.h"
#include "tools/common/settings/agent_config.h"
#include "tools/common/target/capture_objects.h"

namespace kembar::agent {

// From this version on, a generated column in a replica identity makes updates and deletes fail.
inline constexpr int kVersionGeneratedIdentity = 180'000;
inline constexpr char kNoIdentity[] = "it has neither a primary key nor REPLICA IDENTITY FULL";
using postgres::UnblockCommitsHint;

// Lists the tables to capture, and those that cannot be captured.
struct TableInventory {
  std::map<TableName, postgres::TableInfo> captured;
  std::map<TableName, std::string> refused;  // each with the reason; the log keeps its old rows
  std::set<TableName> denied;                // refused: the role lacks a right
  std::vector<TableName> without_identity;   // refused: no key and no REPLICA IDENTITY FULL
  // The tables that are refused because the stream could not identify their rows. They have no key.
  std::map<TableName, capture::TableShape> unidentified;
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

// One ordinary connection. It waits only briefly for a lock, because the stream waits meanwhile.
class SourceDatabase {
 public:
  explicit SourceDatabase(const common::PostgresConfig& config) : config_(config) {}

  // Connects, and checks wal_level and the role's privileges. kInvalid: the error says what to set.
  // A later call replaces the connection. kPrecondition: that would lead to another database.
  Status Connect();
  // Null if the server could not be reached.
  postgres::Connection* connection() { return connection_.get(); }
  // Returns the options for a further connection. `role` is added to its application_name.
  postgres::ConnectOptions Options(const std::string& role) const;
  // Opens a further connection for a long reading, as of this snapshot or of a new one.
  Result<std::unique_ptr<postgres::Connection>> OpenReader(const std::string& snapshot,
                                                           const std::stop_token& cancel) const;

  // What the planner of the agent's access needs, and its verdict. Connect must have been called.
  Result<postgres::PostgresFacts> ReadAccess();
  CheckResult JudgeAccess(const postgres::PostgresFacts& facts) const;

  bool StreamsTruncate() const;

  // kInvalid: captured tables have no key, and the agent may not give them an identity.
  Status CheckKeys();
  // kPrecondition: the database has neither a table nor the publication.
  Status CheckNotEmptied();
  Status Emptied() const;  // the error of that check
  // Takes the error that this is not the log's database, and adds the cause if it is empty.
  Status ExplainOther(const Status& other);
  // kUnavailable: pg_restore or psql is at work in the database. It may take two seconds.
  Status CheckNoReload();

  using Publication = common::Publication;
  // Fails as PreparePublication does, but changes nothing.
  Result<Publication> ReadPublication(bool ours) {
    return common::ReadPublication(connection(), config_, ours);
  }
  // A reload of the database begins with this error. The next session finds out.
  Status PublicationDropped() const;
  // Creates the publication. `ours`: the agent has used it before, so it corrects wrong options.
  // Otherwise, wrong options give kInvalid, because the publication may belong to somebody else.
  Status PreparePublication(bool ours);
  // An old server goes on with the wrong options if a transaction was open while they were
  // corrected. So they must be set again after the next snapshot, which waits for it.
  bool must_repeat_correction() const { return must_repeat_correction_; }
  Status RepeatCorrection();
  // Lets everybody read the canary, and gives it and the publication to the database's owner. So
  // that role can dump the database and load the dump, as it could without Kembar.
  Status ShareOwnObjects();
  // Lists the tables, and sets REPLICA IDENTITY FULL where it is needed and allowed. Then makes our
  // publication have exactly the captured ones. A table that the server refuses to publish is
  // marked as refused. One that is in use stays unpublished.
  Result<TableInventory> PrepareTables();
  // Creates the schema and the table of the canary. Fails if the role lacks the rights.
  Status PrepareCanary();
  // The same while the stream runs. kUnavailable: the office may be loading a dump.
  Status RestoreCanary();
  // kTimeout: the table is locked. kDenied: it is gone, or is not as the agent has created it.
  // An `echo` leaves the time of the row as it is (canary_pace.h).
  Status WriteCanary(bool echo);

  Result<postgres::CatalogStamp> ReadStamp();
  Result<std::optional<common::SlotState>> ReadSlot() {
    return common::ReadSlot(connection(), config_);
  }
  // Describes the oldest open transactions that have written something. A snapshot waits for them.
  Result<std::string> OpenTransactions();

 private:
  Status SetReplicaIdentityFull(const std::vector<TableName>& tables);
  Status PublishTables(TableInventory* inventory);

  const common::PostgresConfig& config_;
  std::unique_ptr<postgres::Connection> connection_;
  postgres::CatalogStamp stamp_;  // the last one that was read
  postgres::Value place_;         // tells its database, and the start of its server
  std::string role_;
  int version_ = 0;  // a lost connection no longer tells it
  bool must_repeat_correction_ = false;
};

// Lists the tables that `connection` sees, now or in its snapshot.
Result<TableInventory> ReadInventory(postgres::Connection* connection,
                                     const common::PostgresConfig& config);

// Lists tables for a message, such as "a.b, a.c and 3 more".
std::string NamesText(const std::vector<TableName>& tables);

// A dump of the schema. pg_dump runs on its own thread, because it may wait for a lock, and the
// stream must continue meanwhile: the commit that holds the lock may be waiting for the stream. The
// destructor of the last copy of a SchemaDump waits for the thread.
using SchemaDump = std::shared_future<Result<postgres::SchemaTexts>>;
// If `snapshot` is empty, a new snapshot is taken. `config` must outlive the dump.
SchemaDump BeginSchemaDump(const common::PostgresConfig& config, const std::string& snapshot,
                           const std::stop_token& cancel);
inline bool IsDone(const SchemaDump& dump) {
  return dump.valid() && dump.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
}

}  // namespace kembar::agent

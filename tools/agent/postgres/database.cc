// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/database.h"

#include <spdlog/spdlog.h>
#include <sys/statvfs.h>

#include "node/service/host.h"
#include "replicator/base/escape.h"
#include "tools/agent/postgres/publish.h"
#include "tools/restore/sql.h"

namespace kembar::agent {
namespace {

using postgres::QuoteIdent;
using postgres::QuoteTable;
using postgres::Rows;
using postgres::Text;
using postgres::Value;

constexpr int kVersionTruncate = 110'000;
constexpr int kVersionWalStatus = 130'000;
constexpr int kVersionViaRoot = 130'000;
constexpr int kVersionRowFilter = 150'000;
constexpr char kFindCanary[] = "SELECT pg_catalog.to_regclass('kembar.canary')";
constexpr char kNoIdentity[] = "it has neither a primary key nor REPLICA IDENTITY FULL";

Lsn LsnOf(const Value& value) {
  const Result<Lsn> lsn = capture::ParseLsn(Text(value));
  return lsn.ok() ? *lsn : 0;
}

// Returns why the changes of a table cannot be captured, or an empty text if they can.
std::string WhyRefused(const postgres::TableInfo& table) {
  const capture::TableShape& shape = table.shape;
  for (const capture::Column& column : shape.columns) {
    const bool key = restore::Contains(shape.key, column.name);
    if (column.generated && key) return "its key has the generated column " + column.name;
  }
  const bool by_key = table.replica_identity == 'd' || table.replica_identity == 'i';
  const bool identified = table.replica_identity == 'f' || (by_key && !shape.key.empty());
  return identified ? "" : kNoIdentity;
}

}  // namespace

std::vector<postgres::TableInfo> Inventory::Unpublished() const {
  std::vector<postgres::TableInfo> tables;
  for (const auto& [name, table] : captured) {
    if (table.shape.storage.empty()) tables.push_back(table);
  }
  return tables;
}

std::string NamesText(const std::vector<TableName>& tables) {
  std::vector<std::string> names;
  names.reserve(tables.size());
  for (const TableName& table : tables) names.push_back(table.Display());
  return restore::NamesText(names);
}

postgres::ConnectOptions Database::Options(const std::string& role) const {
  // Only the stream uses the plain name. No other connection may look like the synchronous standby.
  return {config_.dsn, config_.application_name + (role.empty() ? "" : "-" + role)};
}

Status Database::Connect() {
  ASSIGN_OR_RETURN(connection_, postgres::Connection::Open(Options("agent")));
  RETURN_IF_ERROR(
      connection_->Execute("SET synchronous_commit = 'local'; SET lock_timeout = '5s'"));
  const std::string& where = connection_->where();
  ASSIGN_OR_RETURN(
      const Rows rows,
      connection_->Query("SELECT current_setting('wal_level'), rolreplication OR rolsuper, "
                         "current_user, pg_catalog.pg_is_in_recovery(), (SELECT setting "
                         "FROM pg_catalog.pg_settings WHERE name = 'data_directory') "
                         "FROM pg_catalog.pg_roles WHERE rolname = current_user"));
  if (rows.empty()) return Status(Code::kInvalid, where + ": the role is not in pg_roles");
  const std::vector<Value>& row = rows[0];
  if (where.starts_with("host=/")) data_dir_ = Text(row[4]);
  if (row[3] == "t") {
    return Status(Code::kUnavailable, where + ": the server is a standby",
                  "capture from the primary server");
  }
  if (row[0] != "logical") {
    return Status(Code::kInvalid, where + ": wal_level is " + Text(row[0]) + ", not logical",
                  "sudo -u postgres psql -c \"ALTER SYSTEM SET wal_level = logical\" && "
                  "sudo systemctl restart " +
                      HostSystem().PostgresService(connection_->server_version() / 10000));
  }
  if (row[1] != "t") {
    return Status(Code::kInvalid, where + ": role " + Text(row[2]) + " may not replicate",
                  "sudo -u postgres psql -c " +
                      ShellWord("ALTER ROLE " + QuoteIdent(Text(row[2])) + " REPLICATION"));
  }
  return {};
}

Result<Inventory> ReadInventory(postgres::Connection* connection, const PostgresConfig& config) {
  ASSIGN_OR_RETURN(std::vector<postgres::TableInfo> tables, postgres::ListTables(connection));
  const bool filters = connection->server_version() >= kVersionRowFilter;
  ASSIGN_OR_RETURN(
      const Rows members,
      connection->Query(std::string("SELECT n.nspname, c.relname, CASE WHEN ") +
                            (filters ? "r.prqual IS NULL AND r.prattrs IS NULL" : "true") +
                            " THEN r.oid || '-' || p.xmin END FROM pg_catalog.pg_publication p "
                            "JOIN pg_catalog.pg_publication_rel r ON r.prpubid = p.oid "
                            "JOIN pg_catalog.pg_class c ON c.oid = r.prrelid "
                            "JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace "
                            "WHERE p.pubname = $1",
                        {config.publication}));
  Inventory inventory;
  for (const std::vector<Value>& row : members) {
    inventory.published[{Text(row[0]), Text(row[1])}] = Text(row[2]);
  }
  std::vector<const capture::TableShape*> shapes;
  shapes.reserve(tables.size());
  for (const postgres::TableInfo& table : tables) shapes.push_back(&table.shape);
  inventory.mapping_mistake = config.mapping.CheckAgainst(shapes);
  for (postgres::TableInfo& table : tables) {
    const TableName& name = table.shape.name;
    // The server does not send all changes of a table that is unpublished or only partly published.
    const auto member = inventory.published.find(name);
    const bool sent = member != inventory.published.end() && !member->second.empty();
    table.shape.storage = sent ? table.shape.storage + "/" + member->second : "";
    if (!table.has_rows || !Captures(config, name)) continue;
    const std::string why = WhyRefused(table);
    if (table.unlogged) {
      inventory.unlogged.push_back(name);
    } else if (why.empty()) {
      inventory.captured[name] = table;
    } else {
      if (why == kNoIdentity) inventory.without_identity.push_back(name);
      inventory.refused[name] = why;
    }
  }
  return inventory;
}

// While this statement waits for its lock, it blocks all readers of the table. If a table is busy
// or belongs to another role, the next schema check tries again.
Status Database::SetReplicaIdentityFull(const std::vector<TableName>& tables) {
  spdlog::info("source={} setting REPLICA IDENTITY FULL on {}", config_.Source(),
               NamesText(tables));
  for (const TableName& table : tables) {
    const Status status =
        connection_->Execute("SET lock_timeout = '200ms'; ALTER TABLE ONLY " + QuoteTable(table) +
                             " REPLICA IDENTITY FULL; SET lock_timeout = '5s'");
    if (connection_->sqlstate().empty()) RETURN_IF_ERROR(status);  // the connection is gone
  }
  return {};
}

Result<Inventory> Database::PrepareTables() {
  ASSIGN_OR_RETURN(Inventory inventory, ReadInventory(connection(), config_));
  if (!inventory.without_identity.empty() && config_.set_replica_identity) {
    RETURN_IF_ERROR(SetReplicaIdentityFull(inventory.without_identity));
    ASSIGN_OR_RETURN(inventory, ReadInventory(connection(), config_));
  }
  RETURN_IF_ERROR(PreparePublication(/*ours=*/true));
  RETURN_IF_ERROR(PublishTables(&inventory));
  return inventory;
}

// After a change of the options, all tables are read again, because ReadInventory notices it.
Status Database::PreparePublication(bool ours) {
  const std::string name = QuoteIdent(config_.publication);
  const int version = connection_->server_version();
  ASSIGN_OR_RETURN(
      const Rows found,
      connection_->Query(std::string("SELECT puballtables, pubinsert AND pubupdate AND pubdelete") +
                             (version >= kVersionTruncate ? " AND pubtruncate" : "") +
                             (version >= kVersionViaRoot ? " AND NOT pubviaroot" : "") +
                             " FROM pg_catalog.pg_publication WHERE pubname = $1",
                         {config_.publication}));
  const bool all_tables = !found.empty() && found[0][0] == "t";
  if (!found.empty() && !all_tables && found[0][1] == "t") return {};
  if (!found.empty() && !ours) {
    return Status(Code::kInvalid,
                  connection_->where() + ": publication " + config_.publication +
                      " is not ours: it is for all tables, or leaves changes out",
                  "drop it, or set postgres.publication to another name");
  }
  if (all_tables) RETURN_IF_ERROR(connection_->Execute("DROP PUBLICATION " + name));
  if (found.empty() || all_tables) {
    const Status status = connection_->Execute("CREATE PUBLICATION " + name);
    return status.Prepend("create publication " + config_.publication);
  }
  return connection_->Execute(
      "ALTER PUBLICATION " + name + " SET (publish = 'insert, update, delete" +
      (version >= kVersionTruncate ? ", truncate'" : "'") +
      (version >= kVersionViaRoot ? ", publish_via_partition_root = false)" : ")"));
}

Status Database::PublishTables(Inventory* inventory) {
  const std::string alter = "ALTER PUBLICATION " + QuoteIdent(config_.publication);
  for (const auto& [table, version] : inventory->published) {
    if (!version.empty() && inventory->captured.contains(table)) continue;
    RETURN_IF_ERROR(connection_->Execute(alter + " DROP TABLE ONLY " + QuoteTable(table)));
  }
  const std::vector<postgres::TableInfo> tables = inventory->Unpublished();
  if (tables.empty()) return {};
  // Add all tables at once. If that fails, add them one by one: one may belong to another role.
  std::map<TableName, std::string> refused;
  if (!PublishNow(connection(), config_, tables).ok()) {
    for (const postgres::TableInfo& table : tables) {
      const Status status = PublishNow(connection(), config_, {table});
      if (status.ok() || status.code() == Code::kUnavailable) continue;
      refused[table.shape.name] = status.message();
    }
  }
  ASSIGN_OR_RETURN(*inventory, ReadInventory(connection(), config_));
  for (const auto& [table, why] : refused) inventory->Refuse(table, why);
  return {};
}

Status Database::PrepareCanary() {
  ASSIGN_OR_RETURN(const Value table, connection_->QueryValue(kFindCanary));
  if (table) return {};
  return connection_->Execute(
      "CREATE SCHEMA IF NOT EXISTS kembar; "
      "CREATE TABLE IF NOT EXISTS kembar.canary (source text PRIMARY KEY, at timestamptz NOT "
      "NULL); "
      "COMMENT ON TABLE kembar.canary IS 'written by kembar-agent: how fresh is the copy?'");
}

Status Database::WriteCanary() {
  return connection_->Execute(
      "INSERT INTO kembar.canary (source, at) VALUES ($1, pg_catalog.clock_timestamp()) "
      "ON CONFLICT (source) DO UPDATE SET at = excluded.at",
      {config_.name});
}

Result<bool> Database::CanaryIsOlder(std::string_view at) {
  ASSIGN_OR_RETURN(const Value table, connection_->QueryValue(kFindCanary));
  // A missing table proves nothing, because somebody may have dropped it.
  if (!table) return false;
  ASSIGN_OR_RETURN(const Value newer,
                   connection_->QueryValue("SELECT 1 FROM kembar.canary "
                                           "WHERE source = $1 AND at >= $2::timestamptz",
                                           {config_.name, at}));
  return !newer;
}

Result<std::optional<SlotState>> Database::ReadSlot() {
  const bool wal_status = connection_->server_version() >= kVersionWalStatus;
  const std::string sql =
      std::string("SELECT plugin = 'pgoutput' AND database = current_database(), ") +
      (wal_status ? "wal_status" : "'reserved'") +
      ", confirmed_flush_lsn, pg_catalog.pg_current_wal_lsn(), "
      "pg_catalog.pg_wal_lsn_diff(pg_catalog.pg_current_wal_lsn(), restart_lsn)::bigint, "
      "EXISTS (SELECT 1 FROM pg_catalog.pg_stat_replication r "
      "WHERE r.pid = s.active_pid AND r.sync_state <> 'async') "
      "FROM pg_catalog.pg_replication_slots s WHERE slot_name = $1";
  ASSIGN_OR_RETURN(const Rows rows, connection_->Query(sql, {config_.slot}));
  if (rows.empty()) return std::optional<SlotState>();
  const std::vector<Value>& row = rows[0];
  if (row[0] != "t") {
    return Status(Code::kInvalid,
                  connection_->where() + ": slot " + config_.slot +
                      " is not ours: it belongs to another plugin or another database",
                  "set postgres.slot to another name");
  }
  SlotState state{.confirmed = LsnOf(row[2]),
                  .written = LsnOf(row[3]),
                  .retained_bytes = postgres::Number(row[4]),
                  .synchronous = row[5] == "t"};
  if (row[1] == "lost" || !row[4]) {
    state.why_lost = "the server has removed WAL that it needs (max_slot_wal_keep_size)";
  }
  struct statvfs disk {};
  if (!data_dir_.empty() && ::statvfs(data_dir_.c_str(), &disk) == 0) {
    state.disk_free_bytes = uint64_t{disk.f_bavail} * disk.f_frsize;
  }
  return std::optional<SlotState>(std::move(state));
}

Status Database::DropSlot() {
  return connection_->Execute("SELECT pg_catalog.pg_drop_replication_slot($1)", {config_.slot});
}

Result<std::string> Database::OpenTransactions() {
  ASSIGN_OR_RETURN(const Rows rows,
                   connection_->Query(
                       "SELECT pg_catalog.string_agg(what || ' since ' || pg_catalog.to_char("
                       "since, 'YYYY-MM-DD HH24:MI \"UTC\"'), ', ' ORDER BY since) FROM ("
                       "SELECT 'prepared transaction ' || pg_catalog.quote_literal(gid), prepared "
                       "FROM pg_catalog.pg_prepared_xacts UNION ALL "
                       "SELECT 'session ' || pid || ' of ' || coalesce(usename, '?') || ', ' || "
                       "coalesce(state, '?'), xact_start FROM pg_catalog.pg_stat_activity "
                       "WHERE backend_xid IS NOT NULL AND pid <> pg_catalog.pg_backend_pid() "
                       "ORDER BY 2 LIMIT 3) AS open (what, since)"));
  return Text(rows.at(0).at(0));
}

SchemaDump BeginSchemaDump(const std::string& dsn, const std::string& snapshot) {
  return std::async(std::launch::async, postgres::DumpSchema, dsn, snapshot);
}

}  // namespace kembar::agent

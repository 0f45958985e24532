// SPDX-License-Identifier: Apache-2.0
// database.cc — see database.h.
#include "tools/agent/postgres/database.h"

#include <sys/statvfs.h>

#include <algorithm>

#include "tools/agent/postgres/captured_state.h"

namespace kembar::agent {
namespace {

using postgres::Number;
using postgres::QuoteIdent;
using postgres::QuoteTable;
using postgres::Rows;
using postgres::Text;
using postgres::Value;

constexpr int kVersionTruncate = 110'000;
constexpr int kVersionWalStatus = 130'000;
constexpr int kVersionViaRoot = 130'000;
constexpr int kVersionRowFilter = 150'000;
constexpr char kNoIdentity[] = "it has neither a primary key nor REPLICA IDENTITY FULL";

Lsn LsnOf(const Value& value) {
  const Result<Lsn> lsn = capture::ParseLsn(Text(value));
  return lsn.ok() ? *lsn : 0;
}

// Why the changes of a table can't be captured; empty: they can.
std::string WhyRefused(const postgres::TableInfo& table) {
  const capture::TableShape& shape = table.shape;
  for (const capture::Column& column : shape.columns) {
    const bool key = std::find(shape.key.begin(), shape.key.end(), column.name) != shape.key.end();
    if (column.generated && key) return "its key has the generated column " + column.name;
  }
  const bool by_key = table.replica_identity == 'd' || table.replica_identity == 'i';
  const bool identified = table.replica_identity == 'f' || (by_key && !shape.key.empty());
  return identified ? "" : kNoIdentity;
}

// Dumps both parts from one snapshot. Otherwise one part could have a constraint on a table that
// the other part lacks, and a restore would fail.
Result<SchemaTexts> DumpTexts(const std::string& dsn, std::string snapshot) {
  ASSIGN_OR_RETURN(
      const std::unique_ptr<postgres::Connection> own,
      postgres::Connection::Open({.dsn = dsn, .application_name = "kembar-agent schema"}));
  if (snapshot.empty()) {
    RETURN_IF_ERROR(own->Execute("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY"));
    ASSIGN_OR_RETURN(const Rows rows, own->Query("SELECT pg_catalog.pg_export_snapshot()"));
    snapshot = Text(rows.at(0).at(0));
  }
  // pg_dump gives up at the first table that it may not lock.
  ASSIGN_OR_RETURN(const Rows closed,
                   own->Query("SELECT n.nspname, c.relname FROM pg_catalog.pg_class c "
                              "JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace "
                              "WHERE c.relkind IN ('r', 'p') AND n.nspname !~ '^pg_' AND NOT ("
                              "pg_catalog.has_schema_privilege(n.oid, 'USAGE') AND "
                              "pg_catalog.has_table_privilege(c.oid, 'SELECT'))"));
  std::vector<std::string> without;
  for (const std::vector<Value>& row : closed) {
    without.push_back(QuoteTable({Text(row[0]), Text(row[1])}));
  }
  SchemaTexts texts;
  ASSIGN_OR_RETURN(texts.pre_data, postgres::DumpSchema(dsn, "pre-data", snapshot, without));
  ASSIGN_OR_RETURN(texts.post_data, postgres::DumpSchema(dsn, "post-data", snapshot, without));
  return texts;
}

}  // namespace

std::string NamesText(const std::vector<TableName>& tables) {
  std::vector<std::string> names;
  names.reserve(tables.size());
  for (const TableName& table : tables) names.push_back(table.Display());
  return NamesText(names);
}

bool Inventory::Has(const TableName& table) const {
  return refused.contains(table) ||
         std::any_of(captured.begin(), captured.end(),
                     [&](const postgres::TableInfo& info) { return info.shape.name == table; });
}

void Inventory::Refuse(const TableName& table, const std::string& why) {
  refused[table] = why;
  std::erase_if(captured,
                [&](const postgres::TableInfo& info) { return info.shape.name == table; });
}

postgres::ConnectOptions Database::Options(const PostgresConfig& config, const std::string& role) {
  // Only the stream uses the plain name. No other connection may look like the synchronous standby.
  return {.dsn = config.dsn,
          .application_name =
              role.empty() ? config.application_name : config.application_name + "-" + role};
}

Result<std::unique_ptr<Database>> Database::Open(const PostgresConfig& config) {
  ASSIGN_OR_RETURN(auto connection, postgres::Connection::Open(Options(config, "agent")));
  RETURN_IF_ERROR(connection->Execute("SET synchronous_commit = 'local'; SET lock_timeout = '5s'"));
  return std::unique_ptr<Database>(new Database(config, std::move(connection)));
}

Status Database::Check() {
  const std::string& where = connection_->where();
  ASSIGN_OR_RETURN(
      const Rows rows,
      connection_->Query("SELECT current_setting('wal_level'), rolreplication OR rolsuper, "
                         "has_database_privilege(current_database(), 'CREATE'), current_user, "
                         "pg_catalog.pg_is_in_recovery(), (SELECT setting "
                         "FROM pg_catalog.pg_settings WHERE name = 'data_directory') "
                         "FROM pg_catalog.pg_roles WHERE rolname = current_user"));
  if (rows.empty()) return Status(Code::kInvalid, where + ": the role is not in pg_roles");
  const std::vector<Value>& row = rows[0];
  if (where.starts_with("host=/")) data_dir_ = Text(row[5]);
  if (Text(row[4]) == "t") {
    return Status(Code::kUnavailable, where + ": the server is a standby",
                  "capture from the primary server");
  }
  if (Text(row[0]) != "logical") {
    return Status(Code::kInvalid, where + ": wal_level is " + Text(row[0]) + ", not logical",
                  "sudo -u postgres psql -c \"ALTER SYSTEM SET wal_level = logical\" && "
                  "sudo systemctl restart postgresql");
  }
  if (Text(row[1]) != "t") {
    return Status(
        Code::kInvalid, where + ": role " + Text(row[3]) + " may not replicate",
        "sudo -u postgres psql -c 'ALTER ROLE " + QuoteIdent(Text(row[3])) + " REPLICATION'");
  }
  return Status::Ok();
}

// The first row names the application's role: the non-superuser that owns most tables.
Status Database::CheckRights() {
  ASSIGN_OR_RETURN(
      const Rows rows,
      connection_->Query("SELECT n.nspname, c.relname, r.rolname, r.rolsuper, "
                         "pg_catalog.pg_has_role(c.relowner, 'USAGE'), current_user, "
                         "pg_catalog.current_database(), pg_catalog.has_database_privilege("
                         "pg_catalog.current_database(), 'CREATE') FROM pg_catalog.pg_class c "
                         "JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace "
                         "JOIN pg_catalog.pg_roles r ON r.oid = c.relowner "
                         "WHERE c.relkind IN ('r', 'p') AND n.nspname !~ '^pg_' "
                         "AND n.nspname NOT IN ('information_schema', 'kembar') "
                         "ORDER BY r.rolsuper, count(*) OVER (PARTITION BY r.oid) DESC, 1, 2"));
  if (!rows.empty() && Text(rows[0][7]) != "t") {
    return Status(
        Code::kPrecondition,
        "role " + Text(rows[0][5]) + " cannot create its publication in " + Text(rows[0][6]),
        "sudo -u postgres psql -c 'GRANT CREATE ON DATABASE " + QuoteIdent(Text(rows[0][6])) +
            " TO " + QuoteIdent(Text(rows[0][5])) + "'");
  }
  for (const std::vector<Value>& row : rows) {
    const TableName table{Text(row[0]), Text(row[1])};
    if (Text(row[4]) == "t" || !Captures(config_, table)) continue;
    const std::string owner = QuoteIdent(Text(row[2]));
    const std::string statement =
        Text(row[3]) == "t"
            ? "ALTER TABLE " + QuoteTable(table) + " OWNER TO " + QuoteIdent(Text(rows.front()[2]))
            : "GRANT " + owner + " TO " + QuoteIdent(Text(row[5]));
    return Status(Code::kPrecondition,
                  "table " + table.Display() + " belongs to " + owner + ", so role " +
                      Text(row[5]) + " cannot record it",
                  "sudo -u postgres psql -d " + Text(row[6]) + " -c '" + statement + "'");
  }
  return Status::Ok();
}

Status Database::CheckKeptWal() {
  ASSIGN_OR_RETURN(const Value keeps,
                   connection_->QueryValue("SELECT setting FROM pg_catalog.pg_settings "
                                           "WHERE name = 'max_slot_wal_keep_size'"));
  if (keeps != "-1") return Status::Ok();  // before version 13 there is no limit to set
  return Status(Code::kPrecondition,
                "while this agent is down, the server keeps WAL for it until its disk is full",
                "sudo -u postgres psql -c \"ALTER SYSTEM SET max_slot_wal_keep_size = '50GB'\" -c "
                "'SELECT pg_reload_conf()'");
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
  for (postgres::TableInfo& table : tables) {
    const TableName& name = table.shape.name;
    // The server does not send all changes of a table that is unpublished or only partly published.
    const auto member = inventory.published.find(name);
    const bool sent = member != inventory.published.end() && !member->second.empty();
    table.shape.storage = sent ? table.shape.storage + "/" + member->second : "";
    const bool canary = name == kCanaryTable && config.canary_every_s > 0;
    if (!table.has_rows || (!Captures(config, name) && !canary)) continue;
    if (table.unlogged) {
      inventory.unlogged.push_back(name);
      continue;
    }
    const std::string why = WhyRefused(table);
    if (why.empty()) {
      inventory.captured.push_back(std::move(table));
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
  for (const TableName& table : tables) {
    const Status status =
        connection_->Execute("SET lock_timeout = '200ms'; ALTER TABLE ONLY " + QuoteTable(table) +
                             " REPLICA IDENTITY FULL; SET lock_timeout = '5s'");
    if (connection_->sqlstate().empty()) RETURN_IF_ERROR(status);  // the connection is gone
  }
  return Status::Ok();
}

Status Database::PreparePublication(Inventory* inventory, bool ours) {
  const std::string name = QuoteIdent(config_.publication);
  RETURN_IF_ERROR(PrepareOptions(name, ours));
  std::map<TableName, std::string> published = inventory->published;
  std::vector<TableName> add;
  for (const postgres::TableInfo& table : inventory->captured) {
    const auto known = published.find(table.shape.name);
    if (known != published.end() && !known->second.empty()) {
      published.erase(known);
    } else {
      add.push_back(table.shape.name);
    }
  }
  const std::string alter = "ALTER PUBLICATION " + name;
  for (const auto& [table, member] : published) {
    RETURN_IF_ERROR(connection_->Execute(alter + " DROP TABLE ONLY " + QuoteTable(table)));
  }
  return AddToPublication(alter, add, inventory);
}

// Creates the publication, or restores options that somebody has changed. Its tables are then read
// again, because ReadInventory notices the change, too.
Status Database::PrepareOptions(const std::string& name, bool ours) {
  const int version = connection_->server_version();
  ASSIGN_OR_RETURN(
      const Rows found,
      connection_->Query(std::string("SELECT puballtables, pubinsert AND pubupdate AND pubdelete") +
                             (version >= kVersionTruncate ? " AND pubtruncate" : "") +
                             (version >= kVersionViaRoot ? " AND NOT pubviaroot" : "") +
                             " FROM pg_catalog.pg_publication WHERE pubname = $1",
                         {config_.publication}));
  const bool all_tables = !found.empty() && Text(found[0][0]) == "t";
  if (!found.empty() && !all_tables && Text(found[0][1]) == "t") return Status::Ok();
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

// Adds all tables at once. If that fails, adds them one by one: one may belong to another role.
Status Database::AddToPublication(const std::string& alter, const std::vector<TableName>& tables,
                                  Inventory* inventory) {
  std::string list;
  for (const TableName& table : tables) {
    list += (list.empty() ? "" : ", ONLY ") + QuoteTable(table);
  }
  const std::string add = alter + " ADD TABLE ONLY ";
  if (list.empty() || connection_->Execute(add + list).ok()) return {};
  for (const TableName& table : tables) {
    Status status = connection_->Execute(add + QuoteTable(table));
    if (status.ok()) continue;
    if (connection_->sqlstate().empty()) return status;  // the connection is gone
    inventory->Refuse(table, status.message());
  }
  return {};
}

Status Database::PrepareCanary() {
  ASSIGN_OR_RETURN(const Value table,
                   connection_->QueryValue("SELECT pg_catalog.to_regclass('kembar.canary')"));
  if (table) return Status::Ok();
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

Result<bool> Database::CanaryIsOlder(const std::string& at) {
  ASSIGN_OR_RETURN(const Value table,
                   connection_->QueryValue("SELECT pg_catalog.to_regclass('kembar.canary')"));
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
  std::string sql =
      "SELECT plugin, database = current_database(), confirmed_flush_lsn, "
      "pg_catalog.pg_wal_lsn_diff(pg_catalog.pg_current_wal_lsn(), restart_lsn)::bigint, ";
  sql += wal_status ? "wal_status" : "'reserved'";
  sql += " FROM pg_catalog.pg_replication_slots WHERE slot_name = $1";
  ASSIGN_OR_RETURN(const Rows rows, connection_->Query(sql, {config_.slot}));
  if (rows.empty()) return std::optional<SlotState>();
  const std::vector<Value>& row = rows[0];
  if (Text(row[0]) != "pgoutput" || Text(row[1]) != "t") {
    return Status(Code::kInvalid,
                  connection_->where() + ": slot " + config_.slot +
                      " is not ours: it belongs to another plugin or another database",
                  "set postgres.slot to another name");
  }
  SlotState state{.confirmed = LsnOf(row[2]), .retained_bytes = Number(row[3])};
  if (Text(row[4]) == "lost" || !row[3]) {
    state.why_lost = "the server has removed WAL that it needs (max_slot_wal_keep_size)";
  }
  return std::optional<SlotState>(std::move(state));
}

Status Database::DropSlot() {
  return connection_->Execute("SELECT pg_catalog.pg_drop_replication_slot($1)", {config_.slot});
}

Result<ServerState> Database::ReadServer() {
  ServerState state;
  ASSIGN_OR_RETURN(state.slot, ReadSlot());
  ASSIGN_OR_RETURN(
      const Rows rows,
      connection_->Query("SELECT pg_catalog.pg_current_wal_lsn(), EXISTS (SELECT 1 "
                         "FROM pg_catalog.pg_stat_replication r "
                         "JOIN pg_catalog.pg_replication_slots s ON s.active_pid = r.pid "
                         "WHERE s.slot_name = $1 AND r.sync_state <> 'async')",
                         {config_.slot}));
  state.wal = LsnOf(rows.at(0).at(0));
  state.synchronous = Text(rows[0].at(1)) == "t";
  struct statvfs disk {};
  if (!data_dir_.empty() && ::statvfs(data_dir_.c_str(), &disk) == 0) {
    state.disk_free_bytes = uint64_t{disk.f_bavail} * disk.f_frsize;
  }
  return state;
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

Result<std::optional<capture::TableShape>> Database::VisibleShape(uint32_t oid) {
  ASSIGN_OR_RETURN(const std::vector<postgres::TableInfo> tables,
                   postgres::ListTables(connection_.get()));
  for (const postgres::TableInfo& table : tables) {
    if (table.oid == oid) return std::optional<capture::TableShape>(table.shape);
  }
  return std::optional<capture::TableShape>();
}

SchemaDump BeginSchemaDump(const std::string& dsn, const std::string& snapshot) {
  return std::async(std::launch::async, DumpTexts, dsn, snapshot);
}

}  // namespace kembar::agent

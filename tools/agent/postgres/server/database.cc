// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/server/database.h"

#include <algorithm>
#include <ranges>

#include "node/service/log.h"
#include "replicator/base/cause.h"
#include "replicator/base/msg.h"
#include "tools/agent/postgres/server/harm.h"
#include "tools/agent/postgres/server/publish.h"
#include "tools/common/postgres/access_facts.h"
#include "tools/common/postgres/publication_note.h"
#include "tools/common/sql/sql.h"

namespace kembar::agent {
namespace {

using postgres::QuoteIdent;
using postgres::QuoteTable;
using postgres::Rows;
using postgres::Text;
using postgres::Value;

constexpr int kVersionRowFilter = 150'000;
constexpr int kAgentLockWaitMs = 1'500;  // autovacuum gives way after a second
constexpr int kReaderLockWaitMs = 1'000;
constexpr char kFindCanary[] = "SELECT pg_catalog.to_regclass('kembar.canary')";

// Returns why the changes of a table cannot be captured, or an empty text if they can.
std::string WhyRefused(const postgres::TableInfo& table, int version) {
  const capture::TableShape& shape = table.shape;
  for (const capture::Column& column : shape.columns) {
    const bool key = sql::Contains(shape.key, column.name);
    if (column.generated && key)
      return Msg("its key has the generated column {}", {column.name}).English();
  }
  // pg_class.relreplident is 'd' for the primary key, 'i' for an index, 'f' for the whole row.
  const bool by_key = table.replica_identity == 'd' || table.replica_identity == 'i';
  if (by_key && !shape.key.empty()) return "";
  const auto generated = std::ranges::find(shape.columns, true, &capture::Column::generated);
  if (version >= kVersionGeneratedIdentity && generated != shape.columns.end()) {
    return Msg("it has the generated column {}, so REPLICA IDENTITY FULL would make its updates "
               "fail",
               {generated->name})
        .English();
  }
  return table.replica_identity == 'f' ? "" : kNoIdentity;
}

// A key would not help a table that belongs to another role, so its owner is the reason to tell.
Status NameForeignOwners(postgres::Connection* connection, TableInventory* inventory) {
  for (const TableName& table : inventory->without_identity) {
    ASSIGN_OR_RETURN(
        const Value owner,
        connection->QueryValue(
            "SELECT tableowner FROM pg_catalog.pg_tables WHERE schemaname = $1 AND tablename = $2"
            " AND NOT pg_catalog.pg_has_role(tableowner, 'USAGE')",
            {table.schema, table.table}));
    if (!owner) continue;
    inventory->denied.insert(table);
    inventory->refused[table] =
        Msg("it belongs to the role {}, and kembarctl doctor names the command for that", {*owner})
            .English();
  }
  return {};
}

postgres::IsCaptured CapturedBy(const common::PostgresConfig& config) {
  return [&config](const TableName& table) { return common::Captures(config, table); };
}

}  // namespace

std::vector<postgres::TableInfo> TableInventory::Unpublished() const {
  std::vector<postgres::TableInfo> tables;
  for (const auto& [name, table] : captured) {
    // ReadInventory clears `storage` unless the publication has all of the table.
    if (table.shape.storage.empty()) tables.push_back(table);
  }
  return tables;
}

std::string NamesText(const std::vector<TableName>& tables) {
  std::vector<std::string> names(std::from_range,
                                 std::views::transform(tables, &TableName::Display));
  return sql::NamesText(names);
}

postgres::ConnectOptions SourceDatabase::Options(const std::string& role) const {
  // Only the stream uses the plain name. No other connection may look like the synchronous standby.
  return {config_.dsn, config_.application_name + (role.empty() ? "" : "-" + role)};
}

Result<std::unique_ptr<postgres::Connection>> SourceDatabase::OpenReader(
    const std::string& snapshot, const std::stop_token& cancel) const {
  postgres::ConnectOptions options = Options("copy");
  options.lock_wait_ms = kReaderLockWaitMs;
  options.cancel = cancel;
  ASSIGN_OR_RETURN(auto connection, postgres::Connection::Open(options));
  RETURN_IF_ERROR(connection->BeginReading(snapshot));
  return connection;
}

Status SourceDatabase::Connect() {
  postgres::ConnectOptions options = Options("agent");
  options.lock_wait_ms = kAgentLockWaitMs;
  ASSIGN_OR_RETURN(auto opened, postgres::Connection::Open(options));
  ASSIGN_OR_RETURN(
      const Value place,
      opened->QueryValue("SELECT concat(pg_postmaster_start_time(), current_database())"));
  if (place_ && place != place_)
    return {Code::kPrecondition,
            Msg("{}: the server was restarted or replaced", {opened->where()})};
  place_ = place;
  version_ = opened->server_version();
  connection_ = std::move(opened);
  const std::string& where = connection_->where();
  ASSIGN_OR_RETURN(const Value role, connection_->QueryValue("SELECT current_user"));
  postgres::PostgresFacts facts;
  facts.role = role_ = Text(role);
  RETURN_IF_ERROR(postgres::ReadStreamFacts(connection(), &facts));
  if (facts.standby) {
    return Status(Code::kUnavailable, Msg("{}: the server is a standby", {where}),
                  Msg("capture from the primary server"));
  }
  if (!postgres::PlanAccess(facts).Lacks(postgres::AccessLack::Weight::kStops)) return {};
  ASSIGN_OR_RETURN(facts, ReadAccess());
  return JudgeAccess(facts).result;
}

Result<postgres::PostgresFacts> SourceDatabase::ReadAccess() {
  ASSIGN_OR_RETURN(postgres::PostgresFacts facts,
                   postgres::ReadAccessOfAgent(connection(), role_, config_.publication,
                                               config_.slot, CapturedBy(config_)));
  facts.hba_admits = true;  // it has admitted this connection
  return facts;
}

CheckResult SourceDatabase::JudgeAccess(const postgres::PostgresFacts& facts) const {
  const postgres::AccessRepair repair = postgres::RepairOf(connection_->where(), role_);
  CheckResult check = postgres::JudgeAccess(facts, repair);
  if (repair.by_protect) check.warning = {};  // `doctor` has it from a check of its own
  return check;
}

bool SourceDatabase::StreamsTruncate() const { return version_ >= common::kVersionTruncate; }

Status SourceDatabase::CheckKeys() {
  if (config_.set_replica_identity) return {};
  ASSIGN_OR_RETURN(const TableInventory tables, ReadInventory(connection(), config_));
  if (tables.without_identity.empty()) return {};
  return {Code::kInvalid,
          Msg("tables without a primary key can't be captured as they are: {}",
              {NamesText(tables.without_identity)}),
          Msg("set postgres.set_replica_identity = true (the agent then runs ALTER TABLE … REPLICA "
              "IDENTITY FULL), or name them in postgres.exclude")};
}

Status SourceDatabase::CheckNotEmptied() {
  ASSIGN_OR_RETURN(const bool emptied, common::IsEmptied(connection(), config_));
  return emptied ? Emptied() : Status();
}

Status SourceDatabase::ExplainOther(const Status& other) {
  if (other.ok()) return other;
  const Result<bool> filled = common::HasAnyTable(connection());
  return filled.ok() && !*filled ? other.Because(Cause::kNoDatabase) : other;
}

Status SourceDatabase::Emptied() const {
  return Status(
             Code::kPrecondition,
             Msg("{}: the database is empty now, so the log keeps what it has",
                 {connection_->where()}),
             Msg("load its data, and the agent goes on; or start once with --accept-new-database"))
      .Because(Cause::kNoDatabase);
}

// Everybody may see the name of a session and its locks, but not its statement. A session holds a
// lock while it runs one. A psql that only waits for its user is never seen twice with one.
Status SourceDatabase::CheckNoReload() {
  constexpr int kPolls = 20;
  std::map<std::string, int> seen_busy;  // by process
  for (int attempt = 0; attempt < kPolls; ++attempt) {
    ASSIGN_OR_RETURN(
        const Rows sessions,
        connection_->Query(
            "SELECT pid, application_name, pid IN (SELECT pid FROM pg_locks) FROM pg_stat_activity"
            " WHERE datname = current_database() AND application_name IN ('pg_restore', 'psql')"));
    if (sessions.empty()) return {};
    for (const std::vector<Value>& row : sessions) {
      if (row[1] == "psql" && (row[2] != "t" || ++seen_busy[Text(row[0])] < 2)) continue;
      return {Code::kUnavailable,
              Msg("{}: session {} of {} may be loading a dump",
                  {connection_->where(), Text(row[0]), Text(row[1])}),
              Msg("the agent goes on when it has ended")};
    }
    RETURN_IF_ERROR(connection_->Execute("SELECT pg_sleep(0.1)"));
  }
  return {};
}

Result<TableInventory> ReadInventory(postgres::Connection* connection,
                                     const common::PostgresConfig& config) {
  ASSIGN_OR_RETURN(std::vector<postgres::TableInfo> tables, postgres::ListTables(connection));
  const bool filters = connection->server_version() >= kVersionRowFilter;
  ASSIGN_OR_RETURN(
      const Rows members,
      connection->Query(std::string("SELECT n.nspname, c.relname, CASE WHEN ") +
                            (filters ? "r.prqual IS NULL AND r.prattrs IS NULL" : "true") +
                            " THEN concat(r.oid, '-', p.xmin) END FROM pg_catalog.pg_publication p "
                            "JOIN pg_catalog.pg_publication_rel r ON r.prpubid = p.oid "
                            "JOIN pg_catalog.pg_class c ON c.oid = r.prrelid "
                            "JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace "
                            "WHERE p.pubname = $1",
                        {config.publication}));
  TableInventory inventory;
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
    if (!table.has_rows || !common::Captures(config, name)) continue;
    const std::string why = WhyRefused(table, connection->server_version());
    if (table.unlogged) {
      inventory.unlogged.push_back(name);
    } else if (why.empty()) {
      inventory.captured[name] = table;
    } else {
      if (why == kNoIdentity) inventory.without_identity.push_back(name);
      inventory.refused[name] = why;
      (inventory.unidentified[name] = table.shape).key.clear();
    }
  }
  return inventory;
}

// While this statement waits for its lock, it blocks all readers of the table. If a table is busy
// or belongs to another role, the next schema check tries again. The note that `unprotect` needs is
// written in the same transaction.
Status SourceDatabase::SetReplicaIdentityFull(const std::vector<TableName>& tables) {
  LogInfo("source={} setting REPLICA IDENTITY FULL on {}", config_.Source(), NamesText(tables));
  for (const TableName& table : tables) {
    ASSIGN_OR_RETURN(postgres::PublicationNote note,
                     postgres::ReadPublicationNote(connection(), config_.publication));
    ASSIGN_OR_RETURN(
        const Rows before,
        connection_->Query(
            "SELECT c.oid, relreplident::text || coalesce((SELECT min(indexrelid::bigint)::text "
            "FROM pg_index"
            " WHERE indrelid = c.oid AND indisreplident), '') FROM pg_class c JOIN pg_namespace n"
            " ON n.oid = relnamespace WHERE nspname = $1 AND relname = $2 AND relreplident <> 'f'",
            {table.schema, table.table}));
    if (before.empty()) continue;
    note.identities[postgres::Number<uint32_t>(before[0][0])] = Text(before[0][1]);
    const Status status = connection_->Execute(
        "SET lock_timeout = " + std::to_string(postgres::kBelowDeadlockMs) + "; ALTER TABLE ONLY " +
        QuoteTable(table) + " REPLICA IDENTITY FULL; " +
        postgres::CommentStatement(config_.publication, note) +
        "; SET lock_timeout = " + std::to_string(kAgentLockWaitMs));
    if (connection_->sqlstate().empty()) RETURN_IF_ERROR(status);  // the connection is gone
  }
  return {};
}

Status SourceDatabase::PublicationDropped() const {
  return {Code::kUnavailable, Msg("publication {} was dropped", {config_.publication})};
}

Result<TableInventory> SourceDatabase::PrepareTables() {
  ASSIGN_OR_RETURN(const Publication publication, ReadPublication(/*ours=*/true));
  if (publication == Publication::kMissing) return PublicationDropped();
  ASSIGN_OR_RETURN(TableInventory inventory, ReadInventory(connection(), config_));
  if (!inventory.without_identity.empty() && config_.set_replica_identity) {
    RETURN_IF_ERROR(SetReplicaIdentityFull(inventory.without_identity));
    ASSIGN_OR_RETURN(inventory, ReadInventory(connection(), config_));
  }
  if (publication != Publication::kRight) {
    RETURN_IF_ERROR(PreparePublication(/*ours=*/true));
    ASSIGN_OR_RETURN(inventory, ReadInventory(connection(), config_));
  }
  RETURN_IF_ERROR(PublishTables(&inventory));
  RETURN_IF_ERROR(NameForeignOwners(connection(), &inventory));
  return inventory;
}

// After a change of the options, all tables are read again, because ReadInventory notices it.
Status SourceDatabase::PreparePublication(bool ours) {
  ASSIGN_OR_RETURN(const Publication found, ReadPublication(ours));
  if (found == Publication::kRight) return {};
  if (found == Publication::kWrongOptions) {
    RETURN_IF_ERROR(RepeatCorrection());
    must_repeat_correction_ = LosesTablesInUse(connection_->server_version());
    return {};
  }
  const std::string name = QuoteIdent(config_.publication);
  if (found == Publication::kAllTables) {
    RETURN_IF_ERROR(connection_->Execute("DROP PUBLICATION " + name));
  }
  const Status status = connection_->Execute("CREATE PUBLICATION " + name);
  return status.Prepend(Msg("create publication {}", {config_.publication}));
}

Status SourceDatabase::RepeatCorrection() {
  const int version = connection_->server_version();
  must_repeat_correction_ = false;
  return connection_->Execute(
      "ALTER PUBLICATION " + QuoteIdent(config_.publication) +
      " SET (publish = 'insert, update, delete" +
      (version >= common::kVersionTruncate ? ", truncate'" : "'") +
      (version >= common::kVersionViaRoot ? ", publish_via_partition_root = false)" : ")"));
}

// A superuser needs none of this, and the agent could not use what it has given to one.
Status SourceDatabase::ShareOwnObjects() {
  ASSIGN_OR_RETURN(
      const Rows statements,
      connection_->Query(
          "WITH heir AS (SELECT datdba FROM pg_database JOIN pg_roles r ON r.oid = datdba"
          " WHERE datname = current_database() AND NOT rolsuper AND pg_has_role(datdba, 'USAGE')),"
          " canary AS (SELECT c.oid, relnamespace, relowner, nspowner FROM pg_class c JOIN "
          "pg_namespace n"
          " ON n.oid = relnamespace WHERE nspname = 'kembar' AND relname = 'canary' AND relkind = "
          "'r')"
          " SELECT 'GRANT USAGE ON SCHEMA kembar TO PUBLIC', 1 FROM canary"
          " WHERE NOT has_schema_privilege('public', relnamespace, 'USAGE')"
          " UNION SELECT 'GRANT SELECT ON kembar.canary TO PUBLIC', 2 FROM canary"
          " WHERE NOT has_table_privilege('public', oid, 'SELECT')"
          " UNION SELECT 'ALTER SCHEMA kembar OWNER TO ' || datdba::regrole::text, 3 FROM canary, "
          "heir"
          " WHERE nspowner <> datdba"
          " UNION SELECT 'ALTER TABLE kembar.canary OWNER TO ' || datdba::regrole::text, 4 FROM "
          "canary, "
          "heir"
          " WHERE relowner <> datdba"
          " UNION SELECT format('ALTER PUBLICATION %I OWNER TO %s', pubname, datdba::regrole), 5"
          " FROM pg_publication, heir WHERE pubname = $1 AND pubowner <> datdba ORDER BY 2",
          {config_.publication}));
  for (const std::vector<Value>& row : statements) {
    RETURN_IF_ERROR(connection_->Execute(Text(row[0])));
  }
  return {};
}

Status SourceDatabase::PublishTables(TableInventory* inventory) {
  for (const auto& [table, version] : inventory->published) {
    if (!version.empty() && inventory->captured.contains(table)) continue;
    Status status = connection_->Execute(UnpublishStatement(config_, table));
    if (!status.ok() && status.code() != Code::kNotFound) return status;  // the guard may be faster
  }
  const std::vector<postgres::TableInfo> tables = inventory->Unpublished();
  if (tables.empty()) return {};
  // Add all tables at once. If that fails, add them one by one: one may belong to another role.
  std::map<TableName, Status> refused;
  if (!PublishNow(connection(), config_, tables).ok()) {
    for (const postgres::TableInfo& table : tables) {
      const Status status = PublishNow(connection(), config_, {table});
      if (status.ok() || status.code() == Code::kUnavailable || status.code() == Code::kGap)
        continue;
      refused[table.shape.name] = status;
    }
  }
  ASSIGN_OR_RETURN(*inventory, ReadInventory(connection(), config_));
  for (const auto& [table, why] : refused) {
    inventory->Refuse(table, why.message());
    if (why.cause() == Cause::kAccessLacking) inventory->denied.insert(table);
  }
  return {};
}

Status SourceDatabase::PrepareCanary() {
  ASSIGN_OR_RETURN(const Value table, connection_->QueryValue(kFindCanary));
  if (table) return {};
  return connection_->Execute(
      std::string(common::kCreateCanary) +
      "COMMENT ON TABLE kembar.canary IS 'written by kembar-agent: how fresh is the copy?'");
}

// A reload drops the publication before the schema, and creates it after the schema.
Status SourceDatabase::RestoreCanary() {
  ASSIGN_OR_RETURN(const Value table, connection_->QueryValue(kFindCanary));
  if (table) return {};
  ASSIGN_OR_RETURN(const Publication publication, ReadPublication(/*ours=*/true));
  if (publication == Publication::kMissing) return PublicationDropped();
  // Without that right the next step fails anyway, and the stream need not wait for the check.
  ASSIGN_OR_RETURN(
      const Value may_create,
      connection_->QueryValue("SELECT has_database_privilege(current_database(), 'CREATE')"));
  if (may_create == "t") RETURN_IF_ERROR(CheckNoReload());
  RETURN_IF_ERROR(PrepareCanary());
  return ShareOwnObjects();
}

Status SourceDatabase::WriteCanary(bool echo) {
  const std::string write =
      "INSERT INTO kembar.canary (source, at) VALUES ($1, pg_catalog.clock_timestamp()) "
      "ON CONFLICT (source) DO UPDATE SET at = ";
  return common::UseCanary(connection(), write + (echo ? "canary.at" : "excluded.at"),
                           {config_.name})
      .status();
}

Result<postgres::CatalogStamp> SourceDatabase::ReadStamp() {
  RETURN_IF_ERROR(postgres::RenewCatalogStamp(connection(), CapturedBy(config_), &stamp_));
  return stamp_;
}

Result<std::string> SourceDatabase::OpenTransactions() {
  ASSIGN_OR_RETURN(
      const Rows rows,
      connection_->Query(
          "SELECT pg_catalog.string_agg(what || ' since ' || pg_catalog.to_char("
          "since, 'YYYY-MM-DD HH24:MI \"UTC\"'), ', ' ORDER BY since) FROM ("
          "SELECT 'prepared transaction ' || pg_catalog.quote_literal(gid), prepared "
          "FROM pg_catalog.pg_prepared_xacts UNION ALL "
          "SELECT 'session ' || pid::text || ' of ' || coalesce(usename::text, '?') || ', ' || "
          "coalesce(state, '?'), xact_start FROM pg_catalog.pg_stat_activity "
          "WHERE backend_xid IS NOT NULL AND pid <> pg_catalog.pg_backend_pid() "
          "ORDER BY 2 LIMIT 3) AS open (what, since)"));
  return Text(rows.at(0).at(0));
}

SchemaDump BeginSchemaDump(const common::PostgresConfig& config, const std::string& snapshot,
                           const std::stop_token& cancel) {
  return std::async(std::launch::async, postgres::DumpSchema, config.dsn, snapshot,
                    CapturedBy(config), cancel);
}

}  // namespace kembar::agent

// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/server/publish.h"

#include <array>
#include <utility>

#include "tools/agent/postgres/server/database.h"
#include "tools/common/postgres/server_state.h"
#include "tools/common/sql/sql.h"

namespace kembar::agent {
namespace {

// How long a table may take to join the publication, in milliseconds.
struct PublishWaits {
  int maintenance_ms;  // for VACUUM, CREATE INDEX and the like; no writer waits meanwhile
  int writers_ms;      // for open transactions that wrote to the table; new writers wait, too
};
constexpr PublishWaits kPublishAtOnce{.maintenance_ms = 50, .writers_ms = 1};
// Autovacuum gives way after a second.
constexpr PublishWaits kPublishPatiently{.maintenance_ms = 1'500,
                                         .writers_ms = postgres::kBelowDeadlockMs};

// Returns the statements that keep writers away from the tables. LOCK needs the right to change
// rows, which an owner may have given up. Then a change of the owner to itself takes a lock.
Result<std::string> WriterLocks(postgres::Connection* connection,
                                const common::PostgresConfig& config,
                                const std::vector<postgres::TableInfo>& tables) {
  if (!LosesTablesInUse(connection->server_version())) return std::string();
  const std::string oids = sql::CommaList(
      tables, [](const postgres::TableInfo& table) { return std::to_string(table.oid); });
  // Without a slot no lock is needed: a new slot begins after all transactions that are open.
  ASSIGN_OR_RETURN(const auto slot, postgres::FindSlot(connection, config.slot));
  if (!slot) return std::string();
  ASSIGN_OR_RETURN(
      const postgres::Value locks,
      connection->QueryValue(
          "SELECT string_agg(CASE WHEN has_table_privilege(oid, 'UPDATE, DELETE, TRUNCATE')"
          " THEN format('LOCK TABLE ONLY %s IN SHARE MODE;', oid::regclass)"
          " ELSE format('ALTER TABLE ONLY %s OWNER TO %s;', oid::regclass, relowner::regrole) END,"
          " ' ') FROM pg_class WHERE oid = ANY ($1::oid[])",
          {"{" + oids + "}"}));
  return postgres::Text(locks);
}

// The condition under which the published table `c` of pg_class is one of ReadFailingTables.
std::string FailsIfPublished(int version) {
  const bool minds_generated = version >= kVersionGeneratedIdentity;
  const std::string generated =
      std::string("SELECT FROM pg_attribute WHERE attrelid = c.oid AND NOT attisdropped AND ") +
      (minds_generated ? "attgenerated <> ''" : "false");
  return "CASE relreplident WHEN 'n' THEN true WHEN 'f' THEN EXISTS (" + generated +
         ") ELSE NOT EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indisvalid"
         " AND indimmediate AND CASE relreplident WHEN 'd' THEN indisprimary ELSE indisreplident "
         "END"
         " AND NOT EXISTS (" +
         generated +
         " AND attnum = ANY ((indkey::int2[])[0:" + (minds_generated ? "indnkeyatts" : "indnatts") +
         " - 1]))) END";
}

// The server finds a table by its name. Since the table was listed, that name may have gone to
// another one, or the table may have lost its key. Then this statement fails with kChangedTable.
constexpr char kChangedTable[] = "22P02";  // a text is no number
std::string StillAsListed(const std::vector<postgres::TableInfo>& tables, int version) {
  const std::string listed = sql::CommaList(tables, [](const postgres::TableInfo& table) {
    return "(" + postgres::QuoteLiteral(postgres::QuoteTable(table.shape.name)) +
           "::regclass::oid, " + std::to_string(table.oid) + "::oid)";
  });
  return "SELECT ('Kembar publishes this changed table later: ' || relname)::int FROM (VALUES " +
         listed +
         ") AS t (named, listed) JOIN pg_class c ON c.oid = named WHERE named <> listed OR " +
         FailsIfPublished(version);
}

Status PublishWithin(postgres::Connection* connection, const common::PostgresConfig& config,
                     const std::vector<postgres::TableInfo>& tables, PublishWaits waits) {
  ASSIGN_OR_RETURN(const std::string locks, WriterLocks(connection, config, tables));
  const std::string names = sql::CommaList(tables, [](const postgres::TableInfo& table) {
    return "ONLY " + postgres::QuoteTable(table.shape.name);
  });
  // It is one message, so an agent that is stalled holds no lock. The check runs under the locks,
  // and must see what was committed during the wait for them, whatever the default level is.
  const Status status = connection->Execute(
      "BEGIN ISOLATION LEVEL READ COMMITTED; SET LOCAL lock_timeout = " +
      std::to_string(waits.maintenance_ms) + "; ALTER PUBLICATION " +
      postgres::QuoteIdent(config.publication) + " ADD TABLE " + names + "; " +
      StillAsListed(tables, connection->server_version()) +
      "; SET LOCAL lock_timeout = " + std::to_string(waits.writers_ms) + "; " + locks + " COMMIT");
  if (status.ok()) return {};
  const bool changed = connection->sqlstate() == kChangedTable;
  RETURN_IF_ERROR(connection->Execute("ROLLBACK"));
  return changed ? Status(Code::kGap, status.what()) : status;
}

Result<bool> PublishPatiently(const postgres::ConnectOptions& options,
                              const common::PostgresConfig& config,
                              const std::vector<postgres::TableInfo>& tables) {
  ASSIGN_OR_RETURN(const auto connection, postgres::Connection::Open(options));
  bool changed = false;
  for (const postgres::TableInfo& table : tables) {
    const Status status = PublishWithin(connection.get(), config, {table}, kPublishPatiently);
    if (status.code() == Code::kUnavailable) break;
    changed = true;
  }
  return changed;
}

}  // namespace

bool LosesTablesInUse(int version) {
  // The releases of May 2025 have the repair. Versions 10 to 12 had ended by then.
  constexpr std::array kRepaired = {130'021, 140'018, 150'013, 160'009, 170'005};
  for (const int repaired : kRepaired) {
    if (version / 10'000 == repaired / 10'000) return version < repaired;
  }
  return version < kRepaired.front();
}

Result<std::vector<TableName>> ReadFailingTables(postgres::Connection* connection,
                                                 const common::PostgresConfig& config) {
  const std::string sql =
      "SELECT nspname, relname FROM pg_publication p JOIN pg_publication_rel ON prpubid = p.oid"
      " JOIN pg_class c ON c.oid = prrelid JOIN pg_namespace n ON n.oid = relnamespace"
      " WHERE pubname = " +
      postgres::QuoteLiteral(config.publication) +
      " AND pubinsert AND pubupdate AND pubdelete AND relkind = 'r'"
      " AND " +
      FailsIfPublished(connection->server_version()) + " ORDER BY 1, 2";
  ASSIGN_OR_RETURN(const postgres::Rows rows, connection->QueryDefinitions(sql));
  std::vector<TableName> tables;
  tables.reserve(rows.size());
  for (const auto& row : rows) tables.push_back({postgres::Text(row[0]), postgres::Text(row[1])});
  return tables;
}

std::string UnpublishStatement(const common::PostgresConfig& config, const TableName& table) {
  return "ALTER PUBLICATION " + postgres::QuoteIdent(config.publication) + " DROP TABLE ONLY " +
         postgres::QuoteTable(table);
}

Status PublishNow(postgres::Connection* connection, const common::PostgresConfig& config,
                  const std::vector<postgres::TableInfo>& tables) {
  return PublishWithin(connection, config, tables, kPublishAtOnce);
}

std::future<Result<bool>> BeginPublishing(const postgres::ConnectOptions& options,
                                          const common::PostgresConfig& config,
                                          std::vector<postgres::TableInfo> tables) {
  return std::async(std::launch::async, PublishPatiently, options, config, std::move(tables));
}

}  // namespace kembar::agent

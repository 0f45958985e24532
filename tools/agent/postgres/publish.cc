// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/publish.h"

#include <array>
#include <string>
#include <utility>

#include "tools/write_rows/sql.h"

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
Result<std::string> WriterLocks(postgres::Connection* connection, const PostgresConfig& config,
                                const std::vector<postgres::TableInfo>& tables) {
  if (!LosesTablesInUse(connection->server_version())) return std::string();
  const std::string oids = restore::CommaList(
      tables, [](const postgres::TableInfo& table) { return std::to_string(table.oid); });
  // Without a slot no lock is needed: a new slot begins after all transactions that are open.
  ASSIGN_OR_RETURN(
      const postgres::Value locks,
      connection->QueryValue(
          "SELECT string_agg(CASE WHEN has_table_privilege(oid, 'UPDATE, DELETE, TRUNCATE')"
          " THEN format('LOCK TABLE ONLY %s IN SHARE MODE;', oid::regclass)"
          " ELSE format('ALTER TABLE ONLY %s OWNER TO %s;', oid::regclass, relowner::regrole) END,"
          " ' ') FROM pg_class WHERE oid = ANY ($1::oid[])"
          " AND EXISTS (SELECT FROM pg_replication_slots WHERE slot_name = $2)",
          {"{" + oids + "}", config.slot}));
  return postgres::Text(locks);
}

Status PublishWithin(postgres::Connection* connection, const PostgresConfig& config,
                     const std::vector<postgres::TableInfo>& tables, PublishWaits waits) {
  ASSIGN_OR_RETURN(const std::string locks, WriterLocks(connection, config, tables));
  const std::string names = restore::CommaList(tables, [](const postgres::TableInfo& table) {
    return "ONLY " + postgres::QuoteTable(table.shape.name);
  });
  Status status = connection->Execute(
      "BEGIN; SET LOCAL lock_timeout = " + std::to_string(waits.maintenance_ms) +
      "; ALTER PUBLICATION " + postgres::QuoteIdent(config.publication) + " ADD TABLE " + names +
      "; SET LOCAL lock_timeout = " + std::to_string(waits.writers_ms) + "; " + locks + " COMMIT");
  if (!status.ok()) RETURN_IF_ERROR(connection->Execute("ROLLBACK"));
  return status;
}

Result<bool> PublishPatiently(const postgres::ConnectOptions& options, const PostgresConfig& config,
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

std::string UnpublishStatement(const PostgresConfig& config, const TableName& table) {
  return "ALTER PUBLICATION " + postgres::QuoteIdent(config.publication) + " DROP TABLE ONLY " +
         postgres::QuoteTable(table);
}

Status PublishNow(postgres::Connection* connection, const PostgresConfig& config,
                  const std::vector<postgres::TableInfo>& tables) {
  return PublishWithin(connection, config, tables, kPublishAtOnce);
}

std::future<Result<bool>> BeginPublishing(const postgres::ConnectOptions& options,
                                          const PostgresConfig& config,
                                          std::vector<postgres::TableInfo> tables) {
  return std::async(std::launch::async, PublishPatiently, options, config, std::move(tables));
}

}  // namespace kembar::agent

// SPDX-License-Identifier: Apache-2.0
#include "tools/common/target/capture_objects.h"

#include <algorithm>
#include <utility>

#include "replicator/base/decimal.h"
#include "replicator/base/postgres_command.h"
#include "tools/common/postgres/standby_names.h"

namespace kembar::common {
namespace {

using postgres::Rows, postgres::Text, postgres::Value;

constexpr int kVersionWalStatus = 130'000;
constexpr int kVersionLossReason = 170'000;

Lsn LsnOf(const Value& value) {
  const Result<Lsn> lsn = capture::ParseLsn(Text(value));
  return lsn.ok() ? *lsn : 0;
}

}  // namespace

uint32_t OidOf(const capture::TableShape& table) {
  uint32_t oid = table.identity.table;
  // The records of older agents have it only as the first of at least four parts.
  if (oid == 0 && std::ranges::count(table.storage, '/') >= 3)
    ReadNumber(table.storage.substr(0, table.storage.find('/')), &oid);
  return oid;
}

Result<bool> HasAnyTable(postgres::Connection* connection) {
  ASSIGN_OR_RETURN(const Value table,
                   connection->QueryValue("SELECT 1 FROM pg_tables WHERE schemaname !~ '^pg_' AND"
                                          " schemaname NOT IN ('information_schema', 'kembar')"
                                          " LIMIT 1"));
  return table.has_value();
}

Result<bool> IsEmptied(postgres::Connection* connection, const PostgresConfig& config) {
  ASSIGN_OR_RETURN(const Value published,
                   connection->QueryValue("SELECT 1 FROM pg_publication WHERE pubname = $1",
                                          {config.publication}));
  if (published) return false;
  ASSIGN_OR_RETURN(const bool filled, HasAnyTable(connection));
  return !filled;
}

Result<Publication> ReadPublication(postgres::Connection* connection, const PostgresConfig& config,
                                    bool ours) {
  const int version = connection->server_version();
  ASSIGN_OR_RETURN(
      const Rows found,
      connection->Query(std::string("SELECT puballtables, pubinsert AND pubupdate AND pubdelete") +
                            (version >= kVersionTruncate ? " AND pubtruncate" : "") +
                            (version >= kVersionViaRoot ? " AND NOT pubviaroot" : "") +
                            " FROM pg_catalog.pg_publication WHERE pubname = $1",
                        {config.publication}));
  if (found.empty()) return Publication::kMissing;
  const bool all_tables = found[0][0] == "t";
  if (!all_tables && found[0][1] == "t") return Publication::kRight;
  if (ours) return all_tables ? Publication::kAllTables : Publication::kWrongOptions;
  return Status(Code::kInvalid,
                Msg("{}: publication {} is not ours: it is for all tables, or leaves changes out",
                    {connection->where(), config.publication}),
                Msg("drop it, or set postgres.publication to another name"));
}

// The application's role owns the table, and could attach code to it. That code would run with the
// agent's right to replicate. So `sql` runs only if the table has none; the lock keeps it so.
Result<Value> UseCanary(postgres::Connection* connection, const std::string& sql,
                        const std::vector<postgres::ValueView>& parameters) {
  const auto use = [&]() -> Result<Value> {
    ASSIGN_OR_RETURN(
        const Value plain,
        connection->QueryValue(
            "BEGIN ISOLATION LEVEL READ COMMITTED; LOCK TABLE ONLY kembar.canary IN ROW EXCLUSIVE "
            "MODE;"
            " SELECT 1 FROM pg_class c WHERE c.oid = 'kembar.canary'::regclass AND relkind = 'r'"
            " AND relchecks = 0 AND NOT relispartition"
            " AND NOT EXISTS (SELECT FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0 AND "
            "NOT attisdropped"
            " AND (atthasdef OR atttypid NOT IN ('text'::regtype, 'timestamptz'::regtype)))"
            " AND NOT EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND (indexprs IS NOT "
            "NULL OR indpred IS NOT NULL))"
            " AND NOT EXISTS (SELECT FROM pg_trigger WHERE tgrelid = c.oid)"
            " AND NOT EXISTS (SELECT FROM pg_rewrite WHERE ev_class = c.oid)"
            " AND NOT EXISTS (SELECT FROM pg_statistic_ext WHERE stxrelid = c.oid)"));
    if (plain) return connection->QueryValue(sql, parameters);
    return Status(Code::kDenied, Msg("somebody has changed the table kembar.canary: drop it, and "
                                     "the agent creates it again"));
  };
  Result<Value> result = use();
  const std::string sqlstate = connection->sqlstate();
  RETURN_IF_ERROR(connection->Execute(result.ok() ? "COMMIT" : "ROLLBACK"));
  if (sqlstate == "55P03") return Status(Code::kTimeout, result.status().what());
  if (sqlstate.starts_with("42") || sqlstate == "3F000") {
    return Status(Code::kDenied, result.status().what()).Because(result.status().cause());
  }
  return result;
}

Result<bool> CanaryIsOlder(postgres::Connection* connection, const PostgresConfig& config,
                           std::string_view at) {
  const Result<Value> newer = UseCanary(
      connection, "SELECT 1 FROM ONLY kembar.canary WHERE source = $1 AND at >= $2::timestamptz",
      {config.name, at});
  RETURN_IF_ERROR(newer.status());
  return !*newer;
}

Result<std::optional<SlotState>> ReadSlot(postgres::Connection* connection,
                                          const PostgresConfig& config) {
  const bool wal_status = connection->server_version() >= kVersionWalStatus;
  // A plain role does not see pg_stat_replication, but it sees which standbys the server waits for.
  const std::string sql =
      std::string("SELECT plugin = 'pgoutput' AND database = current_database(), ") +
      (wal_status ? "wal_status" : "'reserved'") +
      ", confirmed_flush_lsn, pg_catalog.pg_current_wal_lsn(), restart_lsn, "
      "current_setting('synchronous_standby_names'), database, "
      "pg_catalog.pg_current_wal_insert_lsn(), " +
      (connection->server_version() >= kVersionLossReason ? "invalidation_reason" : "NULL") +
      " FROM pg_catalog.pg_replication_slots WHERE slot_name = $1";
  ASSIGN_OR_RETURN(const Rows rows, connection->QueryOften(sql, {config.slot}));
  if (rows.empty()) return std::optional<SlotState>();
  const std::vector<Value>& row = rows[0];
  if (row[0] != "t") {
    return Status(
        Code::kInvalid,
        Msg("{}: slot {} is not ours: it belongs to {}",
            {connection->where(), config.slot,
             row[6] ? Msg("another plugin or another database ({})", {*row[6]})
                    : Msg("a physical standby")}),
        Msg("if nothing reads it any more: {}; otherwise set postgres.slot to another name",
            {DropSlotHint(connection->where(), config.slot)}));
  }
  SlotState state{.confirmed = LsnOf(row[2]),
                  .written = LsnOf(row[3]),
                  .synchronous = postgres::NamesStandby(Text(row[5]), config.application_name),
                  .unfinished = !row[2]};
  // A server that gives a slot up for its size forgets where its WAL began.
  const bool was_idle = row[8] == "idle_timeout";
  state.wal_gone = row[4] && ((row[1] == "lost" && !was_idle) || state.confirmed > LsnOf(row[7]));
  if (row[1] == "lost" || !row[4]) {
    state.lost_by = was_idle ? "idle_replication_slot_timeout" : "max_slot_wal_keep_size";
  }
  return std::optional<SlotState>(std::move(state));
}

Msg DropSlotHint(const std::string& place, const std::string& slot) {
  return PsqlHint(place, {"SELECT pg_drop_replication_slot(" + postgres::QuoteLiteral(slot) + ")"});
}

}  // namespace kembar::common

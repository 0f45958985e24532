// SPDX-License-Identifier: Apache-2.0
#include "tools/common/target/capture_objects.h"

#include <algorithm>
#include <utility>

#include "replicator/base/decimal.h"
#include "replicator/base/postgres_command.h"
#include "tools/common/postgres/ownership.h"
#include "tools/common/postgres/standby_names.h"

namespace kembar::common {
namespace {

using postgres::Rows, postgres::Text, postgres::Value;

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
  ASSIGN_OR_RETURN(const auto slot, postgres::FindSlot(connection, config.slot));
  if (!slot) return std::optional<SlotState>();
  if (!slot->here || !IsOwn(*slot, {config.slot})) {
    return Status(
        Code::kInvalid,
        Msg("{}: slot {} is not ours: it belongs to {}",
            {connection->where(), config.slot,
             slot->database.empty()
                 ? Msg("a physical standby")
                 : Msg("another plugin or another database ({})", {slot->database})}),
        Msg("if nothing reads it any more: {}; otherwise set postgres.slot to another name",
            {DropSlotHint(connection->where(), config.slot)}));
  }
  // A plain role does not see the state of a standby, but it sees which ones the server waits for.
  SlotState state{
      .confirmed = slot->confirmed,
      .written = slot->written,
      .synchronous = postgres::NamesStandby(slot->standby_names, config.application_name),
      .unfinished = slot->confirmed == 0};
  // A server that gives a slot up for its size forgets where its WAL began (`restart` is 0). So a
  // lost slot that still knows it, and was not idle, has lost its WAL otherwise. So has one that is
  // ahead of the server.
  state.wal_gone =
      slot->restart != 0 && ((slot->lost && !slot->was_idle) || slot->confirmed > slot->inserted);
  if (slot->lost || slot->restart == 0)
    state.lost_by = slot->was_idle ? "idle_replication_slot_timeout" : "max_slot_wal_keep_size";
  return std::optional<SlotState>(std::move(state));
}

Msg DropSlotHint(const std::string& place, const std::string& slot) {
  return PsqlHint(place, {postgres::DropSlotStatement(slot)});
}

}  // namespace kembar::common

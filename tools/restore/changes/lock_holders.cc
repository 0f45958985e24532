// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/changes/lock_holders.h"

#include <algorithm>

#include "replicator/base/postgres_command.h"
#include "tools/common/postgres/server_state.h"

namespace kembar::changes {
namespace {

// Every role sees that a worker of autovacuum has no user. It may not see the backend's type.
constexpr char kSelectHolders[] =
    " SELECT virtualtransaction, pid, usename, application_name, relation::regclass,"
    " usesysid IS NULL AND mode = 'ShareUpdateExclusiveLock'"
    " FROM pg_locks JOIN pg_stat_activity USING (pid) WHERE granted AND locktype = 'relation'"
    " AND database = datid AND datname = current_database() AND pid <> pg_backend_pid() AND ";

Result<LockHolders> QueryHolders(postgres::Connection* connection, const std::string& with,
                                 const std::string& condition) {
  using postgres::Text;
  ASSIGN_OR_RETURN(const postgres::Rows rows, connection->Query(with + kSelectHolders + condition +
                                                                " ORDER BY xact_start, pid"));
  LockHolders holders;
  for (const auto& row : rows) {
    holders.push_back({Text(row[0]), Text(row[1]), Text(row[2]), Text(row[3]), Text(row[4]),
                       Text(row[5]) == "t"});
  }
  return holders;
}

}  // namespace

Result<LockHolders> FindLockHolders(postgres::Connection* connection,
                                    const std::vector<restore::TableLock>& locks) {
  if (locks.empty()) return LockHolders();
  const std::string values = sql::CommaList(locks, [](const restore::TableLock& lock) {
    return "(to_regclass(" + postgres::QuoteLiteral(lock.table) + ")::oid, " +
           (lock.stops_readers ? "true)" : "false)");
  });
  return QueryHolders(connection,
                      "WITH RECURSIVE wanted (id, stops_readers) AS (VALUES " + values +
                          " UNION SELECT inhrelid, stops_readers FROM pg_inherits"
                          " JOIN wanted ON id = inhparent)",
                      "mode <> 'SIReadLock' AND relation IN (SELECT id FROM wanted"
                      " WHERE stops_readers OR mode <> 'AccessShareLock')");
}

Result<LockHolders> FindHoldersAgainstReaders(postgres::Connection* connection) {
  return QueryHolders(connection, "",
                      "mode = 'AccessExclusiveLock' AND relation IN (SELECT oid FROM pg_class"
                      " WHERE relkind IN ('r', 'p') AND relpersistence <> 't')");
}

Status EndAutovacuums(postgres::Connection* connection, const LockHolders& holders,
                      const client::Deadline& deadline) {
  constexpr int64_t kToGiveWayMs = 1'000;
  // A shorter wait cannot end an autovacuum under the default deadlock_timeout. So even the last
  // attempt gets this long.
  constexpr int64_t kUsefulWaitMs = 1'000 + kToGiveWayMs;
  for (const LockHolder& holder : holders) {
    if (!holder.is_autovacuum) continue;
    ASSIGN_OR_RETURN(const auto settings, postgres::ReadSettings(connection));
    const int64_t wait_ms = std::min(std::max<int64_t>(deadline.remaining().count(), kUsefulWaitMs),
                                     NumberOf(settings, "deadlock_timeout") + kToGiveWayMs);
    RETURN_IF_ERROR(
        connection->Execute("BEGIN; SET LOCAL lock_timeout = " + std::to_string(wait_ms)));
    Status locked =
        connection->Execute("LOCK TABLE ONLY " + holder.table + " IN SHARE UPDATE EXCLUSIVE MODE");
    // The role may have no right to an heir that the undo does not write.
    const std::string sqlstate = connection->sqlstate();
    if (!locked.ok() && !restore::IsLockTrouble(sqlstate) && sqlstate != "42501") return locked;
    RETURN_IF_ERROR(connection->Execute("ROLLBACK"));
  }
  return {};
}

Status LockConflictError(const LockHolders& holders, const std::string& place) {
  const Msg later = Msg("try again later, or wait longer with --timeout");
  if (holders.empty())
    return {Code::kTimeout, Msg("another session keeps a lock on these tables"), later};
  const LockHolder& first = holders.front();
  if (first.is_autovacuum) {
    return {Code::kTimeout,
            Msg("autovacuum (process {}) keeps a lock on {}", {first.pid, first.table}), later};
  }
  const std::string who = first.role + (first.program.empty() ? "" : ", " + first.program);
  return {Code::kTimeout, Msg("session {} ({}) keeps a lock on {}", {first.pid, who, first.table}),
          Msg("let its user end the transaction, and try again. If its work may be lost, end that "
              "session: {}",
              {PsqlHint(place, {"SELECT pg_terminate_backend(" + first.pid + ")"})})};
}

}  // namespace kembar::changes

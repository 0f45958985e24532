// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/repair/table_locks.h"

#include <algorithm>
#include <utility>

#include "replicator/base/postgres_command.h"
#include "tools/common/postgres/server_state.h"

namespace kembar::restore {
namespace {

struct LockHolder {
  std::string transaction;  // its virtual id, which no later transaction has
  std::string pid, role, program;
  std::string table;  // as SQL names it
  bool is_autovacuum = false;
};
using LockHolders = std::vector<LockHolder>;  // the oldest transaction first, where that is visible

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

// Those who hold a lock that conflicts with one of these, also on a partition or an heir.
Result<LockHolders> FindLockHolders(postgres::Connection* connection,
                                    const std::vector<TableLock>& locks) {
  if (locks.empty()) return LockHolders();
  const std::string values = sql::CommaList(locks, [](const TableLock& lock) {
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

// PostgreSQL cancels an autovacuum for a session that has waited for deadlock_timeout. So this
// waits for each table alone, with a lock that stops no reader and no writer. It is called in a
// transaction that stops no writer yet. An autovacuum that stays is no error.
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
    RETURN_IF_ERROR(connection->Execute("SAVEPOINT autovacuum; SET LOCAL lock_timeout = " +
                                        std::to_string(wait_ms)));
    Status locked =
        connection->Execute("LOCK TABLE ONLY " + holder.table + " IN SHARE UPDATE EXCLUSIVE MODE");
    // The role may have no right to an heir that is not written.
    const std::string sqlstate = connection->sqlstate();
    if (!locked.ok() && !IsLockTrouble(sqlstate) && sqlstate != "42501") return locked;
    RETURN_IF_ERROR(connection->Execute("ROLLBACK TO autovacuum; RELEASE autovacuum"));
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

Status SetLockTimeout(postgres::Connection* connection, int64_t ms) {
  return connection->Execute("SET LOCAL lock_timeout = " +
                             std::to_string(std::max<int64_t>(ms, 1)));
}

}  // namespace

// A session of SPSE looks for a deadlock when it has waited for deadlock_timeout, and ends itself
// if it finds one. So all waits together end well before that.
Status TableLocker::Take(const std::vector<TableLock>& locks) {
  constexpr int64_t kUnforeseenWaitMs = 10;
  for (const TableLock& lock : locks) {
    if (!std::ranges::contains(known_, lock)) known_.push_back(lock);
  }
  // Not earlier in the attempt, which may take long enough for the next autovacuum to begin.
  if (const auto deadline = std::exchange(unlocked_attempt_, std::nullopt)) {
    ASSIGN_OR_RETURN(const LockHolders holders, FindLockHolders(connection_, known_));
    RETURN_IF_ERROR(EndAutovacuums(connection_, holders, *deadline));
  }
  ASSIGN_OR_RETURN(const auto settings, postgres::ReadSettings(connection_));
  const int64_t wait_ms =
      std::min<int64_t>(postgres::kBelowDeadlockMs, NumberOf(settings, "deadlock_timeout") / 4);
  const client::Deadline end = client::Deadline::After(client::Millis(wait_ms));
  for (auto lock = known_.begin(); lock != known_.end(); ++lock) {
    if (!std::ranges::contains(locks, *lock)) continue;
    RETURN_IF_ERROR(SetLockTimeout(connection_, end.remaining().count()));
    Status locked = connection_->Execute(lock->statement);
    if (locked.ok()) continue;
    std::rotate(known_.begin(), lock, lock + 1);  // SPSE may take this lock before the others
    return locked;
  }
  return SetLockTimeout(connection_, std::min(wait_ms, kUnforeseenWaitMs));
}

Status TableLocker::Retry(const client::Deadline& deadline,
                          const std::function<void(const Msg&)>& on_wait,
                          const std::function<Status()>& attempt) {
  client::Backoff pause(client::Millis(250), client::Millis(2'000));
  for (bool first = true;; first = false) {
    ASSIGN_OR_RETURN(const LockHolders before, FindLockHolders(connection_, known_));
    unlocked_attempt_ = deadline;
    Status tried = attempt();
    if (tried.ok() || !IsLockTrouble(connection_->sqlstate())) return tried;
    RETURN_IF_ERROR(connection_->Execute("ROLLBACK"));
    if (first && on_wait) on_wait(Msg("The tables are in use. Kembar tries again."));
    if (pause.Wait(deadline)) continue;
    // Those who have come and gone since the attempt are not in the way.
    ASSIGN_OR_RETURN(LockHolders staying, FindLockHolders(connection_, known_));
    std::erase_if(staying, [&](const LockHolder& one) {
      return !std::ranges::contains(before, one.transaction, &LockHolder::transaction);
    });
    return LockConflictError(staying, connection_->where());
  }
}

Status ReadersAreBlocked(postgres::Connection* connection) {
  ASSIGN_OR_RETURN(
      const LockHolders holders,
      QueryHolders(connection, "",
                   "mode = 'AccessExclusiveLock' AND relation IN (SELECT oid FROM pg_class"
                   " WHERE relkind IN ('r', 'p') AND relpersistence <> 't')"));
  return LockConflictError(holders, connection->where());
}

}  // namespace kembar::restore

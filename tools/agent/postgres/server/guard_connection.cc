// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/server/guard_connection.h"

#include <map>
#include <string>
#include <vector>

#include "replicator/base/cause.h"
#include "tools/agent/postgres/server/database.h"
#include "tools/common/postgres/ownership.h"
#include "tools/common/postgres/select.h"
#include "tools/common/sql/sql.h"

namespace kembar::agent {
namespace {

// A watch whose session has been in one state for this long is frozen.
constexpr int64_t kWatchFrozenMs = 8'000;

// One wait for a lock of Kembar, beside the state of the server and of the slot. If nobody waits,
// there is one row without a wait.
struct ProbeRow {
  std::string wait_id;
  int64_t holder = 0, waiter = 0;
  std::string database;  // the slot's, because the probe may come through another one
  bool sees_all = false, catalog_locked = false, streams = false;
  std::string standby_names, stream_lock;
  uint64_t confirmed = 0, written = 0;
};

// $2: the pids of Kembar's sessions. One is in the way only if it has the lock, and not if it
// stands in the same queue. It reads pg_locks once, because that briefly blocks the lock manager.
constexpr char kJoinLocksWith[] = R"sql((
  WITH l AS (SELECT pid, virtualtransaction, granted, relation, concat_ws(' ', locktype, database,
    relation, page, tuple, virtualxid, transactionid, classid, objid) AS object FROM pg_locks),
  waits AS (
    SELECT DISTINCT concat_ws(' ', w.virtualtransaction, h.virtualtransaction, w.object) AS wait_id,
      h.pid AS holder, w.pid AS waiter
    FROM l w JOIN l h ON h.granted AND h.object = w.object AND h.pid = ANY ($2::int[])
    WHERE NOT w.granted AND h.pid = ANY (pg_blocking_pids(w.pid)))
  SELECT *, EXISTS (SELECT FROM l WHERE NOT granted AND relation < 16384) AS catalog_locked,
    (SELECT concat(relation::regclass, ', which session ',
       array_to_string(pg_blocking_pids(pid), ' and '), ' holds')
     FROM l WHERE pid = active_pid AND NOT granted AND relation IS NOT NULL) AS stream_lock
  FROM (SELECT) one LEFT JOIN waits ON true LEFT JOIN )sql";

Result<std::vector<ProbeRow>> ReadProbeRows(postgres::Connection* connection,
                                            const std::string& slot, const std::string& pids) {
  return postgres::Select<ProbeRow>(
      connection,
      {{&ProbeRow::wait_id, "wait_id"},
       {&ProbeRow::holder, "holder"},
       {&ProbeRow::waiter, "waiter"},
       {&ProbeRow::database, "coalesce(database, current_database())"},
       {&ProbeRow::sees_all, "pg_has_role('pg_read_all_stats', 'USAGE')"},
       {&ProbeRow::catalog_locked, "catalog_locked"},
       {&ProbeRow::streams, "active_pid IS NOT NULL"},
       {&ProbeRow::standby_names, "current_setting('synchronous_standby_names')"},
       {&ProbeRow::stream_lock, "stream_lock"},
       {&ProbeRow::confirmed, "pg_wal_lsn_diff(confirmed_flush_lsn, '0/0')"},
       {&ProbeRow::written,
        "CASE WHEN NOT pg_is_in_recovery() THEN pg_wal_lsn_diff(pg_current_wal_lsn(), '0/0') END"}},
      std::string(kJoinLocksWith) + postgres::kSlotToJoin + " ON true) probe", {slot, pids});
}

Status AskAt(const postgres::ConnectOptions& options, std::unique_ptr<postgres::Connection>* kept,
             const std::function<Status(postgres::Connection*)>& question) {
  // The server may have ended a kept connection long ago.
  for (bool fresh = *kept == nullptr;; fresh = true) {
    if (fresh) {
      ASSIGN_OR_RETURN(*kept, postgres::Connection::Open(options));
    }
    Status answer = question(kept->get());
    if (!answer.ok() && ((*kept)->is_lost() || (*kept)->in_transaction())) kept->reset();
    if (fresh || *kept != nullptr) return answer;
  }
}

}  // namespace

// The sessions are read first, so the record of each waiting commit lies before `written`.
Result<WaitSample> ReadWaits(postgres::Connection* connection,
                             const common::PostgresConfig& config) {
  const auto has_job = [&](const postgres::Session& session, const char* job) {
    return HasName(session, SourceDatabase(config).Options(job).application_name);
  };
  ASSIGN_OR_RETURN(const auto sessions, postgres::ReadSessions(connection));
  const postgres::OwnNames own = postgres::NamesOfSelf(config.application_name, sessions);
  WaitSample sample;
  std::map<int64_t, postgres::Session> ours;  // without the stream, whose wait is `sample.lock`
  for (const postgres::Session& session : sessions) {
    if (!session.commit_wait.empty()) sample.waits.push_back({session.commit_wait});
    if (SeemsOwn(session, own) && !HasName(session, own.agent)) ours[session.pid] = session;
    if (!has_job(session, "watch")) continue;
    sample.agent_runs = true;
    sample.agent_probes |= session.state_age_ms < kWatchFrozenMs;
  }
  const std::string pids =
      sql::CommaList(ours, [](const auto& one) { return std::to_string(one.first); });
  ASSIGN_OR_RETURN(const auto rows, ReadProbeRows(connection, config.slot, "{" + pids + "}"));
  const ProbeRow& server = rows.at(0);
  sample.sees_all = server.sees_all;
  sample.standby_names = server.standby_names;
  sample.catalog_locked = server.catalog_locked;
  sample.streams = server.streams;
  sample.confirmed = server.confirmed;
  sample.written = server.written;
  sample.lock = server.stream_lock;
  std::erase_if(ours, [&](const auto& one) { return one.second.database != server.database; });
  for (const ProbeRow& row : rows) {
    if (!ours.contains(row.holder)) continue;
    const postgres::Session& holder = ours.at(row.holder);
    // Its own commit waits for a standby, and that wait is in the sample already.
    if (!holder.commit_wait.empty()) continue;
    const bool reads =
        IsOwn(holder, own) && (has_job(holder, "copy") || has_job(holder, "snapshot") ||
                               holder.name == postgres::kSchemaReader);
    sample.waits.push_back(
        {row.wait_id, std::to_string(holder.pid), holder.name, reads, ours.contains(row.waiter)});
  }
  return sample;
}

GuardConnection::GuardConnection(const common::PostgresConfig& config, Kind kind)
    : config_(config),
      options_(SourceDatabase(config).Options(kind == Kind::kWatch ? "watch" : "guard")) {
  options_.one_transaction_will_do = kind == Kind::kOnce;
  options_.lock_wait_ms = postgres::kBelowDeadlockMs;
}

Status GuardConnection::Ask(const std::function<Status(postgres::Connection*)>& question) {
  // A login that is given up stays at the server, and takes a connection.
  if (own_ != nullptr || !logins_hang_) trouble_ = AskAt(options_, &own_, question);
  if (trouble_.ok() || trouble_.cause() == Cause::kServerDown) {
    other_.reset();
    return trouble_;
  }
  // A database that was renamed still has its slot, and every database shows it.
  postgres::ConnectOptions elsewhere = options_;
  elsewhere.database = "postgres";
  return AskAt(elsewhere, &other_, question).ok() ? Status() : trouble_;
}

Result<WaitSample> GuardConnection::Probe() {
  WaitSample sample;
  const Status asked = Ask([&](postgres::Connection* connection) -> Status {
    ASSIGN_OR_RETURN(sample, ReadWaits(connection, config_));
    return {};
  });
  logins_hang_ = sample.catalog_locked && !trouble_.ok();
  RETURN_IF_ERROR(asked);
  return sample;
}

Status GuardConnection::Rest() {
  if (connection() == nullptr || !connection()->in_transaction()) return {};
  Status committed = connection()->Execute("COMMIT");
  Leave();
  return committed;
}

void GuardConnection::Leave() {
  own_.reset();
  other_.reset();
}

}  // namespace kembar::agent

// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/server/guard_connection.h"

#include <string>
#include <vector>

#include "replicator/base/cause.h"
#include "tools/agent/postgres/server/database.h"

namespace kembar::agent {
namespace {

// $1: the slot. $2: how the names of the agent's sessions begin. $3 to $5: those of its readers. A
// session of Kembar is in the way only if it has the lock, and not if it stands in the same queue.
constexpr char kListWaits[] =
    "WITH a AS (SELECT * FROM pg_stat_activity), ours AS (SELECT * FROM a WHERE datname = coalesce("
    "(SELECT database FROM pg_replication_slots WHERE slot_name = $1), current_database())"
    " AND (application_name ~ '^kembar' OR usename = session_user AND strpos(application_name, "
    "left($2, 63)) = 1)),"
    " l AS (SELECT pid, virtualtransaction, granted, concat_ws(' ', locktype, database, relation,"
    " page, tuple, virtualxid, transactionid, classid, objid) AS object FROM pg_locks)"
    " SELECT concat_ws(' ', pid, backend_xid, query_start), NULL::int, NULL, false, false FROM a"
    " WHERE wait_event = 'SyncRep'"
    " UNION SELECT concat_ws(' ', w.virtualtransaction, h.virtualtransaction, w.object), h.pid, "
    "application_name,"
    " usename = session_user AND application_name IN (left($3, 63), left($4, 63), $5), w.pid IN "
    "(SELECT pid FROM ours)"
    " FROM l w JOIN l h ON h.granted AND h.object = w.object JOIN ours ON ours.pid = h.pid"
    " WHERE NOT w.granted AND wait_event IS DISTINCT FROM 'SyncRep' AND h.pid = ANY "
    "(pg_blocking_pids(w.pid))";

// $1: the slot. $2: the name of the watch.
constexpr char kReadStream[] =
    "WITH w AS (SELECT pid, relation FROM pg_locks WHERE NOT granted)"
    " SELECT pg_has_role('pg_read_all_stats', 'USAGE'), "
    "current_setting('synchronous_standby_names'),"
    " EXISTS (SELECT FROM w WHERE relation < 16384), (SELECT bool_or(coalesce(state_change >"
    " clock_timestamp() - interval '8 s', true)) FROM pg_stat_activity WHERE application_name = "
    "left($2, 63)),"
    " active_pid, pg_wal_lsn_diff(confirmed_flush_lsn, '0/0'),"
    " CASE WHEN NOT pg_is_in_recovery() THEN pg_wal_lsn_diff(pg_current_wal_lsn(), '0/0') END,"
    " (SELECT concat(relation::regclass, ', which session ', array_to_string(pg_blocking_pids(pid),"
    " ' and '), ' holds') FROM w WHERE pid = active_pid AND relation IS NOT NULL)"
    " FROM (SELECT) one LEFT JOIN pg_replication_slots ON slot_name = $1";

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

Result<WaitSample> ReadWaits(postgres::Connection* connection,
                             const common::PostgresConfig& config) {
  using postgres::Text;
  const auto name = [&](const char* role) {
    return SourceDatabase(config).Options(role).application_name;
  };
  ASSIGN_OR_RETURN(
      const postgres::Rows waits,
      connection->QueryOften(kListWaits, {config.slot, config.application_name + "-", name("copy"),
                                          name("snapshot"), postgres::kSchemaReader}));
  ASSIGN_OR_RETURN(const postgres::Rows rows,
                   connection->QueryOften(kReadStream, {config.slot, name("watch")}));
  const std::vector<postgres::Value>& row = rows.at(0);
  WaitSample sample{.sees_all = row[0] == "t",
                    .standby_names = Text(row[1]),
                    .catalog_locked = row[2] == "t",
                    .agent_runs = row[3].has_value(),
                    .agent_probes = row[3] == "t",
                    .streams = row[4].has_value(),
                    .confirmed = postgres::Number(row[5]),
                    .written = postgres::Number(row[6]),
                    .lock = Text(row[7])};
  for (const std::vector<postgres::Value>& wait : waits) {
    sample.waits.push_back(
        {Text(wait[0]), Text(wait[1]), Text(wait[2]), wait[3] == "t", wait[4] == "t"});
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

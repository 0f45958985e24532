// SPDX-License-Identifier: Apache-2.0
#include "tools/office/site/postgres_obstacles.h"

#include <algorithm>
#include <array>
#include <map>
#include <set>

#include "replicator/base/cause.h"
#include "replicator/base/join.h"
#include "replicator/base/postgres_command.h"
#include "replicator/health/conditions/condition_table.h"
#include "tools/common/postgres/login_errors.h"
#include "tools/common/postgres/ownership.h"
#include "tools/common/sql/sql.h"
#include "tools/office/site/postgres_cluster.h"

namespace kembar::office {
namespace {

// $1: the pids of Kembar's sessions. $2: the transaction that keeps its slot from releasing WAL.
// $3: its publication. $4: its database. A prepared transaction has no pid, and pg_blocking_pids
// calls it 0. No statement is shown, because that may hold a bid.
// Objects with an OID below 16384 are PostgreSQL's own catalogs. A session that itself waits for a
// lock or for a synchronous standby is left out, because it is not the cause.
constexpr char kListBlockers[] = R"sql(
  WITH RECURSIVE s AS (
    SELECT *, concat_ws(', ', nullif(application_name, ''), usename, host(client_addr)) AS who
    FROM pg_stat_activity WHERE pid <> pg_backend_pid()),
  l AS (SELECT *, concat_ws(' ', locktype, database, relation, page, tuple, virtualxid,
                              transactionid, classid, objid) AS object FROM pg_locks),
  ours AS (SELECT unnest($1::int[]) AS pid),
  chain (pid) AS (SELECT pid FROM ours
                  UNION SELECT b FROM chain, unnest(pg_blocking_pids(pid)) b),
  held AS (SELECT * FROM l h WHERE granted AND (
    -- The agent waits for it, directly or behind other sessions.
    EXISTS (SELECT FROM l w JOIN chain USING (pid) WHERE NOT w.granted AND w.object = h.object
            AND coalesce(h.pid, 0) = ANY (pg_blocking_pids(w.pid)))
    -- The agent soon gives up waiting for a table, so these count even if nobody waits now.
    OR database IN (0, (SELECT oid FROM pg_database WHERE datname = $4)) AND (
      relation = to_regclass('kembar.canary') AND mode <> 'AccessShareLock'
      OR mode = 'AccessExclusiveLock' AND (relation < 16384 OR relation IN (
        SELECT prrelid FROM pg_publication_rel JOIN pg_publication p ON p.oid = prpubid
        WHERE pubname = $3)))
    OR transactionid = $2::xid))
  SELECT s.pid, concat_ws(', ', who, state), p.gid, p.database,
    extract(epoch FROM now() - coalesce(xact_start, prepared))::bigint,
    min(CASE WHEN $4 = current_database() OR relation < 16384 THEN relation::regclass::text END)
  FROM held h LEFT JOIN s USING (pid) LEFT JOIN pg_prepared_xacts p ON h.pid IS NULL
    AND p.transaction IN (SELECT transactionid FROM l
                          WHERE virtualtransaction = h.virtualtransaction)
  WHERE coalesce(xact_start, prepared) < now() - interval '10 s' AND (s.pid IS NULL
    OR backend_type = 'client backend' AND s.pid NOT IN (TABLE ours)
    AND wait_event IS DISTINCT FROM 'SyncRep' AND wait_event_type IS DISTINCT FROM 'Lock')
  GROUP BY 1, 2, 3, 4, 5 ORDER BY 5 DESC LIMIT 3)sql";

// Describes a session for a person, as kListBlockers does.
std::string WhoIs(const postgres::Session& session) {
  std::vector<std::string> parts = {session.name, session.role, session.address};
  std::erase(parts, "");
  return Join(parts, ", ");
}

class ObstacleSearch {
 public:
  ObstacleSearch(postgres::Connection* connection, const ObstructedAgent& agent)
      : connection_(connection), agent_(agent) {}

  // One question may fail, for example behind a lock that another one finds.
  std::vector<LocalFault> Run() {
    using Self = ObstacleSearch;
    Status failed;
    for (const auto find :
         {&Self::FindServerState, &Self::FindDatabaseLimits, &Self::FindRoleLimits,
          &Self::FindConnectionUsers, &Self::FindSlotHolder, &Self::FindWalSenders,
          &Self::FindUnusedSlots, &Self::FindBlockers, &Self::FindLoginSettings}) {
      if (Status asked = (this->*find)(); !asked.ok()) failed = std::move(asked);
    }
    if (found_.empty() && !failed.ok()) found_.push_back({failed, Layer::kUpkeep});
    return std::move(found_);
  }

 private:
  static constexpr MsgPattern kOtherwise = MsgPattern("none of this is so");
  static constexpr MsgPattern kAdministratorAgrees = MsgPattern("SPSE's administrator agrees");

  // NULL becomes an empty text.
  template <size_t kColumns, class Row = std::array<std::string, kColumns>>
  Result<std::vector<Row>> Ask(const std::string& sql,
                               const std::vector<postgres::ValueView>& values = {}) {
    ASSIGN_OR_RETURN(const postgres::Rows rows, connection_->Query(sql, values));
    std::vector<Row> texts(rows.size());
    for (size_t i = 0; i < rows.size(); ++i) {
      for (size_t c = 0; c < kColumns; ++c) texts[i][c] = postgres::Text(rows[i].at(c));
    }
    return texts;
  }

  // Returns the sessions that `wanted` accepts, without this one.
  template <class Wanted>
  Result<std::vector<postgres::Session>> Sessions(const Wanted& wanted) {
    ASSIGN_OR_RETURN(std::vector<postgres::Session> sessions, postgres::ReadSessions(connection_));
    std::erase_if(sessions,
                  [&](const postgres::Session& one) { return one.is_self || !wanted(one); });
    return sessions;
  }

  void Add(const Msg& what, std::vector<NextStep> steps) {
    found_.push_back({{Code::kPrecondition, what}, Layer::kPostgres, {}, std::move(steps)});
  }

  NextStep Sql(const Msg& when, const Msg& text, const std::vector<std::string>& statements,
               const std::string& database = {}) const {
    const std::string& where = connection_->where();
    const std::string place = where.substr(0, where.find(" dbname=")) + " dbname=" + database;
    return {when, text, {}, PsqlCommand(place, statements, !database.empty())};
  }
  NextStep EndSession(const Msg& when, const Msg& text, const std::string& pid) const {
    return Sql(when, text, {"SELECT pg_terminate_backend(" + pid + ")"});
  }
  NextStep Raise(const std::string& setting, const std::string& now, bool by_protect) const {
    if (by_protect)
      return {kOtherwise,
              Msg("raise {}. This restarts PostgreSQL", {setting}),
              {},
              "kembarctl protect"};
    constexpr uint64_t kMore = 20;
    return Sql(
        kOtherwise, Msg("raise {}, and then restart PostgreSQL", {setting}),
        {"ALTER SYSTEM SET " + setting + " = " + std::to_string(postgres::Number(now) + kMore)});
  }

  // Transaction IDs wrap around at an age of 2^31, about 2,147 million. The pattern matches a
  // timeout of 1 to 999 ms; 0 switches it off.
  Status FindServerState() {
    constexpr char kQuery[] = R"sql(
      SELECT pg_is_in_recovery(), current_setting('data_directory'),
        (SELECT min(datname::text) FROM pg_database WHERE age(datfrozenxid) > 2140000000),
        (SELECT setting FROM pg_settings
         WHERE name = 'wal_sender_timeout' AND setting ~ '^[1-9][0-9]{0,2}$'))sql";
    constexpr int kVersionWithPromote = 120'000;
    ASSIGN_OR_RETURN(const auto rows, Ask<4>(kQuery));
    const auto& [in_recovery, data_dir, wrapping, timeout_ms] = rows.at(0);
    if (auto full = FindFullDatabaseDisk(data_dir)) found_.push_back(*std::move(full));
    if (in_recovery == "t") {
      const StepRow& moved = condition_table::kDatabaseMoved;
      NextStep promote = Sql(Msg("SPSE uses this one, and no other server is its primary"),
                             Msg("promote it"), {"SELECT pg_promote()"});
      if (connection_->server_version() < kVersionWithPromote)
        promote = {.when = promote.when, .text = Msg("promote it with pg_ctl promote")};
      Add(Msg("PostgreSQL is in recovery, as a read-only standby"),
          {{.text = condition_table::kFindDatabase.text},
           {moved.when, moved.text, {}, std::string(moved.command)},
           promote});
    }
    if (!wrapping.empty()) {
      Add(Msg("database {} is close to transaction ID wraparound, which stops all writes",
              {wrapping}),
          {Sql({}, Msg("end old transactions, and vacuum it"), {"VACUUM"}, wrapping)});
    }
    if (!timeout_ms.empty()) {
      Add(Msg("the setting wal_sender_timeout is only {} ms, so PostgreSQL may disconnect the "
              "agent",
              {timeout_ms}),
          {Sql({}, Msg("restore the default"),
               {"ALTER SYSTEM SET wal_sender_timeout = '60s'", "SELECT pg_reload_conf()"})});
    }
    return {};
  }

  // A limit counts as reached with one connection left, because the agent needs several.
  Status FindDatabaseLimits() {
    constexpr char kQuery[] = R"sql(
      SELECT datallowconn, datconnlimit FROM pg_database d
      WHERE datname = $1 AND (NOT datallowconn
        OR datconnlimit BETWEEN 0 AND $2::int + 1))sql";
    ASSIGN_OR_RETURN(const auto sessions,
                     Sessions([&](const auto& one) { return one.database == agent_.database; }));
    ASSIGN_OR_RETURN(const auto rows,
                     Ask<2>(kQuery, {agent_.database, std::to_string(sessions.size())}));
    if (rows.empty()) return {};
    const auto& [allows, limit] = rows.front();
    const std::string alter = "ALTER DATABASE " + postgres::QuoteIdent(agent_.database);
    if (allows == "t") {
      Add(Msg("database {} has reached its connection limit of {}", {agent_.database, limit}),
          {Sql({}, Msg("remove the limit"), {alter + " CONNECTION LIMIT -1"})});
    } else {
      const StepRow& moved = condition_table::kDatabaseMoved;
      Add(Msg("database {} does not allow connections", {agent_.database}),
          {{moved.when, moved.text, {}, std::string(moved.command)},
           Sql(Msg("SPSE uses this database"), Msg("allow them again"),
               {alter + " ALLOW_CONNECTIONS true"})});
    }
    return {};
  }

  Status FindRoleLimits() {
    ASSIGN_OR_RETURN(const auto role, postgres::FindRole(connection_, agent_.role));
    if (!role) return {};
    ASSIGN_OR_RETURN(const auto sessions,
                     Sessions([&](const auto& one) { return one.role == agent_.role; }));
    const int64_t limit = role->connection_limit;
    const std::string alter = "ALTER ROLE " + postgres::RoleWord(agent_.role);
    if (!role->is_superuser && limit > 0 &&
        limit <= std::max<int64_t>(std::ssize(sessions) + 1, 3)) {
      Add(Msg("role {} has a connection limit of {}, which is too low",
              {agent_.role, std::to_string(limit)}),
          {Sql({}, Msg("remove the limit"), {alter + " CONNECTION LIMIT -1"})});
    }
    if (role->expired && agent_.login.cause() == Cause::kPasswordWanted) {
      Add(Msg("the password of role {} has expired", {agent_.role}),
          {Sql({}, Msg("remove the limit"), {alter + " VALID UNTIL 'infinity'"})});
    }
    return {};
  }

  Status FindConnectionUsers() {
    ASSIGN_OR_RETURN(postgres::Settings settings, postgres::ReadSettings(connection_));
    ASSIGN_OR_RETURN(const auto clients, Sessions([](const auto& one) { return one.is_client; }));
    if (std::ssize(clients) + 1 < UnreservedConnections(settings)) return {};
    std::map<std::string, std::vector<postgres::Session>> by_condition;
    for (const postgres::Session& one : clients) {
      if (one.role == agent_.role) continue;
      by_condition["usename = " + postgres::QuoteLiteral(one.role) + " AND application_name = " +
                   postgres::QuoteLiteral(one.name) + " AND client_addr " +
                   (one.address.empty() ? "IS NULL" : "= " + postgres::QuoteLiteral(one.address))]
          .push_back(one);
    }
    if (by_condition.empty()) return {};
    const auto& [is_client, used] = *std::ranges::max_element(
        by_condition, {}, [](const auto& one) { return one.second.size(); });
    const auto idle = std::ranges::count_if(used, &postgres::Session::is_idle);
    const std::string& limit = settings["max_connections"].value;
    Add(Msg("PostgreSQL's connections are used up (max_connections is {}). One client ({}) has "
            "{}, of which {} are idle",
            {limit, WhoIs(used.front()), std::to_string(used.size()), std::to_string(idle)}),
        {Sql(kAdministratorAgrees,
             idle == 0 ? Msg("stop that program, and end its sessions, which discards their "
                             "uncommitted changes")
                       : Msg("end the idle sessions of that client"),
             {"SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity WHERE " + is_client +
              (idle == 0 ? " AND pid <> pg_backend_pid()" : " AND state = 'idle'")}),
         Raise("max_connections", limit, /*by_protect=*/false)});
    return {};
  }

  Status FindSlotHolder() {
    ASSIGN_OR_RETURN(const auto slot, postgres::FindSlot(connection_, own_.slot));
    ASSIGN_OR_RETURN(const auto holders, Sessions([&](const auto& one) {
                       return slot && one.pid == slot->holder && !IsOwn(one, own_);
                     }));
    for (const postgres::Session& holder : holders) {
      const std::string pid = std::to_string(holder.pid);
      Add(Msg("Kembar's replication slot {} is held by session {} ({})",
              {own_.slot, pid, WhoIs(holder)}),
          {EndSession({}, Msg("stop that program, and end its session"), pid)});
    }
    return {};
  }

  // The agent needs a second WAL sender and a second slot during a sync.
  Status FindWalSenders() {
    ASSIGN_OR_RETURN(const auto limit, postgres::ShowSetting(connection_, "max_wal_senders"));
    ASSIGN_OR_RETURN(const auto senders,
                     Sessions([&](const auto& one) { return one.is_sender && !IsOwn(one, own_); }));
    if (senders.empty() || senders.size() + 1 < postgres::Number(limit)) return {};
    std::set<std::string> users;
    for (const postgres::Session& sender : senders) users.insert(WhoIs(sender));
    const bool other_roles = std::ranges::count(senders, own_.role, &postgres::Session::role) == 0;
    const std::string newest = std::to_string(senders.front().pid);
    Add(Msg("the setting max_wal_senders is {}, and other programs use {}: {}",
            {limit, std::to_string(senders.size()), Join({users.begin(), users.end()}, "; ")}),
        {EndSession(Msg("session {} ({}) is no longer needed", {newest, WhoIs(senders.front())}),
                    Msg("stop that program, and end its session"), newest),
         Raise("max_wal_senders", limit, agent_.by_protect && other_roles)});
    return {};
  }

  Status FindUnusedSlots() {
    ASSIGN_OR_RETURN(const auto limit, postgres::ShowSetting(connection_, "max_replication_slots"));
    ASSIGN_OR_RETURN(std::vector<postgres::Slot> slots, postgres::ReadSlots(connection_));
    slots = SlotsOfOthers(std::move(slots), own_);
    std::vector<std::string> inactive;
    for (const postgres::Slot& slot : slots) {
      if (!slot.active()) inactive.push_back(slot.name);
    }
    if (inactive.empty() || slots.size() + 1 < postgres::Number(limit)) return {};
    Add(Msg("the setting max_replication_slots is {}, and other programs have {}. These slots "
            "are inactive: {}",
            {limit, std::to_string(slots.size()), Join(inactive, ", ")}),
        {Sql(Msg("no standby or backup needs slot {} any more", {inactive.front()}), Msg("drop it"),
             {postgres::DropSlotStatement(inactive.front())}),
         Raise("max_replication_slots", limit, agent_.by_protect)});
    return {};
  }

  Status FindBlockers() {
    ASSIGN_OR_RETURN(const auto ours,
                     Sessions([&](const auto& one) { return SeemsOwn(one, own_); }));
    const std::string pids =
        sql::CommaList(ours, [](const postgres::Session& one) { return std::to_string(one.pid); });
    ASSIGN_OR_RETURN(const auto slot, postgres::FindSlot(connection_, own_.slot));
    // If the agent has confirmed far more than the slot releases, an old transaction holds the slot
    // back. The slot's catalog_xmin is taken as its ID.
    postgres::ValueView keeps_wal;
    if (slot && slot->restart != 0 && !slot->catalog_xmin.empty() &&
        slot->confirmed > slot->restart + agent_.config.retained_wal_warn_bytes)
      keeps_wal = slot->catalog_xmin;
    ASSIGN_OR_RETURN(const auto rows,
                     Ask<6>(kListBlockers, {"{" + pids + "}", keeps_wal, agent_.config.publication,
                                            agent_.database}));
    for (const auto& [pid, session, gid, database, age_s, table] : rows) {
      const bool is_prepared = pid.empty();
      const std::string name = postgres::QuoteLiteral(gid);
      const Msg who = is_prepared ? Msg("prepared transaction {}", {name})
                                  : Msg("the transaction of session {} ({})", {pid, session});
      Msg what = Msg("{} has been open for {} s, and is in the agent's way", {who, age_s});
      if (!table.empty()) what = Msg("{}. It holds a lock on {}", {what, table});
      const Msg roll_back = Msg("roll that transaction back, which discards its changes");
      Add(what, {is_prepared
                     ? Sql(kAdministratorAgrees, roll_back, {"ROLLBACK PREPARED " + name}, database)
                     : EndSession(kAdministratorAgrees, roll_back, pid),
                 {.when = Msg("its changes are needed"), .text = Msg("have its owner commit it")}});
    }
    return {};
  }

  // The agent overrides timeouts and read-only transactions, but only after it has logged in.
  Status FindLoginSettings() {
    constexpr char kQuery[] = R"sql(
      SELECT (pg_stat_file(current_setting('hba_file'))).modification > pg_conf_load_time(),
        (SELECT concat(current_setting('hba_file'), ':', line_number, ': ', error)
         FROM pg_hba_file_rules WHERE type IS NULL LIMIT 1))sql";
    const Cause cause = agent_.login.cause();
    if (agent_.login.ok() || !found_.empty()) return {};
    ASSIGN_OR_RETURN(const auto rows, Ask<2>(kQuery));
    ASSIGN_OR_RETURN(const auto role, postgres::FindRole(connection_, agent_.role));
    const auto& [hba_is_newer, hba_error] = rows.at(0);
    const bool refused = cause == Cause::kLoginRefused || cause == Cause::kPasswordWanted;
    if (refused && !hba_error.empty()) {
      Add(Msg("PostgreSQL cannot load {}", {hba_error}),
          {Sql({}, Msg("correct that line, and reload PostgreSQL"), {"SELECT pg_reload_conf()"})});
    } else if (refused && hba_is_newer == "t" && agent_.has_access) {
      Add(Msg("the file pg_hba.conf was changed, but has not been reloaded"),
          {Sql({}, Msg("reload PostgreSQL"), {"SELECT pg_reload_conf()"})});
    } else if (cause == Cause::kNone && role && !role->settings.empty()) {
      Add(Msg("role {} has settings that may make its login fail: {}",
              {agent_.role, role->settings}),
          {Sql(Msg("SPSE does not use this role"), Msg("restore the default"),
               {"ALTER ROLE " + postgres::RoleWord(agent_.role) + " RESET ALL"})});
    }
    return {};
  }

  postgres::Connection* const connection_;
  const ObstructedAgent& agent_;
  const postgres::OwnNames own_{agent_.config.slot, agent_.config.application_name, agent_.role};
  std::vector<LocalFault> found_;
};

}  // namespace

std::vector<LocalFault> FindObstacles(postgres::Connection* connection,
                                      const ObstructedAgent& agent) {
  return ObstacleSearch(connection, agent).Run();
}

}  // namespace kembar::office

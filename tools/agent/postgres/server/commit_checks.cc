// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/server/commit_checks.h"

#include <algorithm>
#include <string>

#include "replicator/base/postgres_command.h"
#include "tools/agent/postgres/server/guard_connection.h"
#include "tools/common/postgres/server_state.h"
#include "tools/common/postgres/standby_names.h"
#include "tools/common/sql/sql.h"

namespace kembar::agent {
namespace {

constexpr int kVersionSynchronousTruncate = 140'000;
// For the stream, its side jobs, the watch, the timer, and a copy with its dump.
constexpr int64_t kAgentConnections = 10;

// A role that can log in and write captured tables. Kembar cannot know which of them SPSE uses.
struct WritingRole {
  std::string name;
  bool owns = false;     // a captured table, so it is taken for SPSE's
  int64_t limit = -1;    // of its connections; -1: it has none
  std::string commits;   // its synchronous_commit
  std::string given_by;  // the words after ALTER that have set this
};

Result<std::vector<WritingRole>> ReadWritingRoles(postgres::Connection* connection,
                                                  const common::PostgresConfig& config) {
  ASSIGN_OR_RETURN(
      const postgres::Rows rows,
      connection->Query(
          "WITH t AS (SELECT c.oid, relowner FROM pg_publication p JOIN pg_publication_rel ON "
          "prpubid = p.oid"
          " JOIN pg_class c ON c.oid = prrelid WHERE pubname = $1 AND "
          "relnamespace::regnamespace::text <> 'kembar')"
          " SELECT rolname, r.oid IN (SELECT relowner FROM t), CASE WHEN rolsuper THEN -1 ELSE "
          "rolconnlimit END,"
          " lower(coalesce(s.value, (SELECT reset_val FROM pg_settings WHERE name = "
          "'synchronous_commit' AND NOT EXISTS"
          " (SELECT FROM pg_roles WHERE rolname = session_user AND rolconfig::text ~ "
          "'synchronous_commit=')), 'on')),"
          " coalesce(s.given_by, 'SYSTEM') FROM pg_roles r LEFT JOIN LATERAL (SELECT "
          "split_part(one, '=', 2) AS value,"
          " concat('ROLE ', CASE setrole WHEN 0 THEN 'ALL' ELSE quote_ident(rolname) END,"
          " CASE WHEN setdatabase <> 0 THEN format(' IN DATABASE %I', current_database()) END) AS "
          "given_by"
          " FROM pg_db_role_setting, pg_catalog.unnest(setconfig) one WHERE one ~ "
          "'^synchronous_commit=' AND setrole IN (0, r.oid)"
          " AND setdatabase IN (0, (SELECT oid FROM pg_database WHERE datname = "
          "current_database()))"
          " ORDER BY setrole DESC, setdatabase DESC LIMIT 1) s ON true"
          " WHERE rolcanlogin AND EXISTS (SELECT FROM t WHERE relowner = r.oid OR NOT rolsuper"
          " AND rolname <> session_user AND has_table_privilege(r.oid, t.oid, 'INSERT, UPDATE, "
          "DELETE')) ORDER BY 2 DESC, 1",
          {config.publication}));
  std::vector<WritingRole> roles;
  roles.reserve(rows.size());
  for (const std::vector<postgres::Value>& row : rows) {
    roles.push_back({postgres::Text(row[0]), row[1] == "t", postgres::Number<int64_t>(row[2]),
                     postgres::Text(row[3]), postgres::Text(row[4])});
  }
  return roles;
}

Msg AsSuperuser(const std::string& place, const std::string& statement) {
  return PsqlHint(place, {statement, "SELECT pg_reload_conf()"});
}

// The setting does not name the agent. That is right if the office has a standby of its own.
Status CheckOtherStandby(postgres::Connection* connection, const common::PostgresConfig& config,
                         const std::string& names) {
  if (names.empty()) return {};
  ASSIGN_OR_RETURN(const auto sessions, postgres::ReadSessions(connection));
  for (const postgres::Session& session : sessions) {
    if (session.is_sender && postgres::NamesStandby(names, session.name)) return {};
  }
  return {Code::kPrecondition,
          Msg("synchronous_standby_names is {}, but no such standby is connected; this agent has "
              "the name {}",
              {names, config.application_name}),
          Msg("start that standby, or correct the name; to go on without waiting: {}",
              {postgres::UnblockCommitsHint(connection->where())})};
}

CheckResult CheckConfirming(const WaitSample& sample, int version, const std::string& place) {
  CheckResult check{.what = "commits", .result = {}};
  if (sample.confirmed == 0 || !sample.lock.empty()) {
    check.result = {
        Code::kPrecondition,
        Msg("synchronous commits wait for this agent, and it cannot confirm them: {}",
            {sample.lock.empty() ? Msg("it has no slot yet")
                                 : Msg("its stream waits for a lock on {}", {sample.lock})}),
        Msg("to go on without waiting: {}", {postgres::UnblockCommitsHint(place)})};
    return check;
  }
  Msg text =
      Msg("synchronous commits wait for this agent, so the application is blocked while the agent "
          "or a site is down");
  if (version < kVersionSynchronousTruncate) {
    text = Msg("{}; and before PostgreSQL 14, one TRUNCATE stops every commit until somebody helps",
               {text});
  }
  check.warning = {Code::kPrecondition, text,
                   Msg("to end this: {}", {postgres::UnblockCommitsHint(place)})};
  return check;
}

CheckResult CheckRolesWait(const std::vector<WritingRole>& roles, const std::string& place) {
  CheckResult check{.what = "synchronous_commit", .result = {}};
  for (const WritingRole& role : roles) {
    if (sql::Contains({"on", "true", "yes", "1", "remote_apply"}, role.commits)) continue;
    // It is a fault only for an owner, which is taken for SPSE's role. remote_write does wait for
    // the agent, but only until that has received the commit.
    (role.owns && role.commits != "remote_write" ? check.result : check.warning) = Status{
        Code::kPrecondition,
        Msg("the role {} has synchronous_commit = {}, so its commits do not wait for both sites",
            {role.name, role.commits}),
        Msg("give that setting only to the session of a maintenance job, and type: {}",
            {AsSuperuser(place, "ALTER " + role.given_by + " SET synchronous_commit = on")})};
    if (!check.result.ok()) break;
  }
  return check;
}

CheckResult CheckConnectionIsLeft(postgres::Connection* connection,
                                  const std::vector<WritingRole>& roles) {
  const Result<postgres::Settings> settings = postgres::ReadSettings(connection);
  CheckResult check{.what = "max_connections", .result = settings.status()};
  if (!settings.ok() || roles.empty()) return check;
  const int64_t spare = std::max<int64_t>(UnreservedConnections(*settings) - kAgentConnections, 1);
  const auto most = [spare](const WritingRole& role) {
    return role.limit < 0 ? spare + 1 : role.limit;
  };
  int64_t taken = 0;
  for (const WritingRole& role : roles) taken += most(role);
  if (taken <= spare) return check;
  const std::string& largest = std::ranges::max_element(roles, {}, most)->name;
  check.warning = {
      Code::kPrecondition,
      Msg("waiting synchronous commits of {} can take all connections, and then the agent cannot "
          "return",
          {sql::CommaList(roles, [](const WritingRole& role) { return role.name; })}),
      Msg("allow these roles {} connections in all, as with: {}",
          {spare,
           AsSuperuser(connection->where(),
                       "ALTER ROLE " + postgres::QuoteIdent(largest) + " CONNECTION LIMIT " +
                           std::to_string(std::max<int64_t>(spare / std::ssize(roles), 1)))})};
  return check;
}

}  // namespace

std::vector<CheckResult> CheckCommits(postgres::Connection* connection,
                                      const common::PostgresConfig& config) {
  const Result<WaitSample> sample = ReadWaits(connection, config);
  if (!sample.ok()) return {{"commits", sample.status()}};
  if (!postgres::NamesStandby(sample->standby_names, config.application_name))
    return {{"commits", CheckOtherStandby(connection, config, sample->standby_names)}};
  const Result<std::vector<WritingRole>> roles = ReadWritingRoles(connection, config);
  if (!roles.ok()) return {{"commits", roles.status()}};
  return {CheckConfirming(*sample, connection->server_version(), connection->where()),
          CheckRolesWait(*roles, connection->where()), CheckConnectionIsLeft(connection, *roles)};
}

}  // namespace kembar::agent

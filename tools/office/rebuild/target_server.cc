// SPDX-License-Identifier: Apache-2.0
#include "tools/office/rebuild/target_server.h"

#include <absl/strings/str_join.h>
#include <unistd.h>

#include <algorithm>

#include "node/service/host.h"
#include "node/service/random.h"
#include "replicator/base/bytes.h"
#include "replicator/base/postgres_command.h"
#include "tools/common/postgres/access_facts.h"
#include "tools/common/postgres/connection.h"
#include "tools/common/postgres/dsn.h"
#include "tools/common/postgres/ownership.h"
#include "tools/common/target/database.h"
#include "tools/common/target/target_state_report.h"
#include "tools/office/site/local_postgres.h"
#include "tools/office/site/site_files.h"
#include "tools/office/site/wal_use.h"

namespace kembar::office {
namespace {

using postgres::QuoteIdent;

constexpr client::Millis kReloadWait{10'000};
constexpr client::Millis kRenameWait{20'000};

Result<std::string> ChooseLocalPort(const std::string& wanted) {
  const std::vector<std::string> ports = LocalPostgresPorts();
  const std::string port = !wanted.empty()     ? wanted
                           : ports.size() == 1 ? ports.front()
                                               : kUsualPostgresPort;
  if (std::ranges::count(ports, port) != 0) return port;
  if (!ports.empty()) {
    return Status(Code::kInvalid,
                  Msg("PostgreSQL runs here at the ports {}", {absl::StrJoin(ports, ", ")}),
                  Msg("choose one with the key port in takeover.toml"));
  }
  const HostSystem host;
  if (host.PostgresFolder("initdb").empty()) {
    return Status(Code::kNotFound, Msg("no PostgreSQL server is installed here"),
                  Msg::Plain(host.InstallPostgresServer()));
  }
  return Status(Code::kUnavailable, Msg("PostgreSQL does not run here"),
                Msg("systemctl start {}", {host.PostgresService()}));
}

}  // namespace

Result<TargetServer> TargetServer::Open(const std::string& dsn, const std::string& port) {
  TargetServer server;
  server.dsn_ = dsn;
  if (dsn.empty()) {
    if (::geteuid() != 0) {
      return Status(Code::kDenied, Msg("only root can use the PostgreSQL of this server"),
                    Msg("type the command with sudo"));
    }
    ASSIGN_OR_RETURN(server.port_, ChooseLocalPort(port));
  }
  RETURN_IF_ERROR(server.Reconnect());
  return server;
}

// The database of the DSN may be one that must be renamed.
Status TargetServer::Reconnect() {
  Result<std::unique_ptr<postgres::Connection>> connection = Connect("postgres");
  if (!connection.ok() && !local()) connection = Connect("");
  ASSIGN_OR_RETURN(admin_, std::move(connection));
  return {};
}

Result<std::unique_ptr<postgres::Connection>> TargetServer::Connect(
    const std::string& database) const {
  ASSIGN_OR_RETURN(std::unique_ptr<postgres::Connection> connection,
                   local() ? ConnectToLocal({database, port_})
                           : postgres::Connection::Open({dsn_, "kembarctl", database}));
  RETURN_IF_ERROR(connection->Execute("SET lock_timeout = 0; SET client_min_messages = error"));
  return connection;
}

std::string TargetServer::DsnWith(const std::string& role, const std::string& password,
                                  const std::string& database) const {
  std::map<std::string, std::string> keywords = postgres::KeywordsOf(dsn_);
  if (local())
    keywords = postgres::KeywordsOf(SocketKeywords(SocketDirOf(port_)) + " port=" + port_);
  if (!role.empty()) {
    keywords["user"] = role;
    keywords["password"] = password;
  }
  if (role == kServiceUserName) {  // agent.toml must not get the superuser's other secrets
    for (const char* secret : {"passfile", "sslcert", "sslkey", "sslpassword"})
      keywords.erase(secret);
  }
  keywords["dbname"] = database;
  return postgres::DsnOfKeywords(keywords);
}

Result<std::string> TargetServer::FindLoginDsn(const std::string& role, const std::string& password,
                                               const std::string& database) const {
  const std::string direct = DsnWith(role, password, database);
  Status refused = postgres::Connection::Open({direct}).status();
  if (refused.ok()) return direct;
  // Most systems let a role in through the socket only if a user of the system has its name.
  if (const std::string host = postgres::KeywordsOf(direct)["host"];
      host.empty() || host.starts_with('/')) {
    const std::string loopback = direct + " host=127.0.0.1";
    if (postgres::Connection::Open({loopback}).ok()) return loopback;
  }
  if (!local()) return refused;
  ASSIGN_OR_RETURN(const std::string file, postgres::ShowSetting(admin(), "hba_file"));
  RETURN_IF_ERROR(AddHbaLine(file, "local all " + QuoteIdent(role) + " md5"));
  RETURN_IF_ERROR(admin_->Execute("SELECT pg_reload_conf()"));
  const client::Deadline deadline = client::Deadline::After(kReloadWait);
  for (client::Backoff backoff; !refused.ok() && backoff.Wait(deadline);) {
    refused = postgres::Connection::Open({direct}).status();
  }
  RETURN_IF_ERROR(refused);
  return direct;
}

Status TargetServer::CheckAgentRole() const {
  ASSIGN_OR_RETURN(const postgres::Value super,
                   admin_->QueryValue("SELECT s.rolname FROM pg_roles k, pg_roles s WHERE k.rolname"
                                      " = $1 AND s.rolsuper AND pg_has_role(k.oid, s.oid, 'member')"
                                      " ORDER BY s.oid <> k.oid, 1",
                                      {kServiceUserName}));
  if (!super) return {};
  const std::string role = kServiceUserName;
  return {Code::kPrecondition,
          Msg("the agent's role {} has the rights of a superuser here, and functions in the log "
              "could get them",
              {role}),
          PsqlHint(admin_->where(),
                   {*super == role ? "ALTER ROLE " + role + " NOSUPERUSER REPLICATION"
                                   : "REVOKE " + QuoteIdent(*super) + " FROM " + role})};
}

// The agent of another database may be stopped, so its slot counts, too.
Result<bool> TargetServer::OthersNeedAgentPassword(const std::string& database) const {
  ASSIGN_OR_RETURN(
      const postgres::Value has_password,
      admin_->QueryValue("SELECT 1 FROM pg_authid WHERE rolname = $1 AND rolpassword IS NOT NULL",
                         {kServiceUserName}));
  if (!has_password) return false;
  ASSIGN_OR_RETURN(const auto sessions, postgres::ReadSessions(admin()));
  ASSIGN_OR_RETURN(const auto slots, postgres::ReadSlots(admin()));
  const auto is_elsewhere = [&](const auto& one) {
    return !one.database.empty() && one.database != database;
  };
  return std::ranges::any_of(
             sessions, [&](const auto& one) { return is_elsewhere(one) && IsOwn(one, {}); }) ||
         std::ranges::any_of(
             slots, [&](const auto& one) { return is_elsewhere(one) && SeemsOwn(one, {}); });
}

std::string TargetServer::AgentDsn(const std::string& database) const {
  return DsnWith(kServiceUserName, "", database);
}

// The socket admits only the user of the system who has the name of the role.
std::string TargetServer::PasswordDsn(const std::string& role, const std::string& database) const {
  std::map<std::string, std::string> known = postgres::KeywordsOf(admin_->where());
  std::string dsn;
  postgres::AppendOption("host", known["host"].starts_with('/') ? "127.0.0.1" : known["host"],
                         &dsn);
  postgres::AppendOption("port", known["port"], &dsn);
  postgres::AppendOption("dbname", database, &dsn);
  postgres::AppendOption("user", role, &dsn);
  return dsn.substr(dsn.find_first_not_of(' '));
}

Result<TargetServer::AgentLogin> TargetServer::LogInAgent(const std::string& database,
                                                          const std::string& earlier_dsn) const {
  const std::string role = kServiceUserName;
  const std::string plain = AgentDsn(database);
  if (local() || postgres::Connection::Open({plain}).ok()) return AgentLogin{plain};
  // That of another role may be the superuser's.
  if (auto earlier = postgres::KeywordsOf(earlier_dsn); earlier["user"] == role) {
    if (const auto dsn = FindLoginDsn(role, earlier["password"], database); dsn.ok())
      return AgentLogin{*dsn};
  }
  ASSIGN_OR_RETURN(const bool taken, OthersNeedAgentPassword(database));
  if (taken) {
    return AgentLogin{plain, Msg("Another agent uses the role {}, so its password was not changed. "
                                 "Add that password to the DSN in agent.toml.",
                                 {role})};
  }
  const std::string password = ToHex(RandomBytes(24));
  RETURN_IF_ERROR(
      admin_->Execute("ALTER ROLE " + role + " PASSWORD " + postgres::QuoteLiteral(password)));
  const Result<std::string> dsn = FindLoginDsn(role, password, database);
  if (dsn.ok())
    return AgentLogin{*dsn, Msg("The role {} has a new password, which is in agent.toml.", {role})};
  return AgentLogin{DsnWith(role, password, database),
                    Msg("Let the role {} in by pg_hba.conf, or the agent cannot record: {}",
                        {role, dsn.status().what()})};
}

// Membership in a built-in role counts as a special right, except in those that only show
// statistics and settings, and in pg_database_owner.
Result<LocalRoles> TargetServer::Roles() const {
  ASSIGN_OR_RETURN(
      const postgres::Rows rows,
      admin_->Query(
          "SELECT r.rolname, EXISTS (SELECT FROM pg_roles p WHERE (p.rolsuper OR"
          " p.rolcreaterole OR p.rolreplication OR p.rolbypassrls OR p.rolname ~ '^pg_'"
          " AND p.rolname !~ '^pg_(database_owner|monitor|read_all_s.*|stat_scan_tables)$')"
          " AND pg_has_role(r.oid, p.oid, 'member')) FROM pg_roles r"));
  LocalRoles roles;
  for (const auto& row : rows) roles[postgres::Text(row[0])] = row[1] == "t";
  return roles;
}

Result<bool> TargetServer::Has(const std::string& database) const {
  ASSIGN_OR_RETURN(const postgres::Value found,
                   admin_->QueryValue("SELECT 1 FROM pg_database WHERE datname = $1", {database}));
  return found.has_value();
}

// The setting ends with the statement.
bool TargetServer::HasLocale(const std::string& locale) const {
  return admin_->Execute("SELECT set_config('lc_time', $1, true)", {locale}).ok();
}

Result<common::TargetInspection> TargetServer::Inspect(history::LogReader* log,
                                                       const std::string& database) const {
  ASSIGN_OR_RETURN(const bool exists, Has(database));
  if (!exists) return common::TargetInspection();
  // A takeover must be able to replace a database that is too damaged to be inspected.
  if (const auto inside = Connect(database); inside.ok()) {
    Result<common::TargetInspection> inspection =
        common::InspectDatabase(log, inside->get(), database);
    if (inspection.ok()) return inspection;
  }
  return common::InspectDatabase(log, admin(), database);
}

Result<std::optional<TargetServer::Standby>> TargetServer::FindStandby(
    history::LogReader* log, const std::string& source,
    const std::function<bool(uint64_t index)>& comes) const {
  ASSIGN_OR_RETURN(const postgres::Rows databases,
                   admin_->Query("SELECT datname FROM pg_database WHERE datallowconn"
                                 " AND NOT datistemplate ORDER BY 1"));
  std::optional<Standby> best;
  for (const auto& row : databases) {
    const auto connection = Connect(postgres::Text(row[0]));
    if (!connection.ok()) continue;  // then it could not be promoted either
    ASSIGN_OR_RETURN(const postgres::Rows standby_owner,
                     (*connection)
                         ->Query("SELECT rolname, rolsuper FROM pg_class c JOIN pg_roles r ON r.oid"
                                 " = relowner WHERE c.oid = to_regclass('kembar.sink_position')"
                                 " AND relkind = 'r'"));
    if (standby_owner.empty()) continue;
    ASSIGN_OR_RETURN(const auto standings, common::ReadWarmDatabaseStates(log, connection->get()));
    const auto at = std::ranges::find(standings, source, &common::WarmDatabaseState::source);
    if (at == standings.end() || (best && best->index >= at->index)) continue;
    if (!at->at_boundary && !(at->ahead && comes && comes(at->index))) continue;
    best = {postgres::Text(row[0]), at->index, postgres::Text(standby_owner[0][0]),
            standby_owner[0][1] == "t"};
  }
  return best;
}

Result<std::pair<PostgresFacts, PostgresPlan>> TargetServer::PlanSettings() const {
  ASSIGN_OR_RETURN(PostgresFacts facts, ReadPostgresFacts({"postgres", port_}));
  // The rights in a database come with that database.
  std::erase_if(facts.roles_lacking,
                [](const std::string& role) { return !role.starts_with("pg_"); });
  facts.role_creates = facts.hba_admits = true;
  ASSIGN_OR_RETURN(PostgresPlan plan, PlanPostgres(facts));
  return std::pair(std::move(facts), std::move(plan));
}

Status TargetServer::PrepareSettings(client::Audience* audience) {
  ASSIGN_OR_RETURN(const auto planned, PlanSettings());
  RETURN_IF_ERROR(ApplyPostgresPlan({"postgres", port_}, planned.first, planned.second, audience));
  return planned.second.restart ? Reconnect() : Status();
}

Status TargetServer::AdmitAgent(const std::string& database, client::Audience* audience) const {
  if (local()) {
    ASSIGN_OR_RETURN(const PostgresFacts facts, ReadPostgresFacts({database, port_}));
    ASSIGN_OR_RETURN(const PostgresPlan plan, PlanPostgres(facts));
    return ApplyPostgresPlan({database, port_}, facts, plan, audience);
  }
  ASSIGN_OR_RETURN(const auto connection, Connect(database));
  PostgresFacts facts;
  facts.database = database;
  RETURN_IF_ERROR(postgres::ReadAgentRights(connection.get(), &facts));
  facts.hba_admits = true;
  ASSIGN_OR_RETURN(const PostgresPlan plan, PlanPostgres(facts));
  return plan.rights.empty() ? Status() : connection->Execute(absl::StrJoin(plan.rights, "; "));
}

bool TargetServer::IsNamedBy(const std::string& dsn) const {
  auto named = postgres::KeywordsOf(postgres::PlaceOfDsn(dsn)),
       own = postgres::KeywordsOf(admin_->where());
  return named["port"] == own["port"] &&
         (named["host"] == own["host"] ||
          (common::IsLocalDsn(dsn) && common::IsLocalDsn(admin_->where())));
}

// The slots go before the names change, so a run that is interrupted finds them again.
Status TargetServer::Rename(const std::string& database, const std::string& name,
                            const std::string& aside,
                            const std::optional<common::PostgresConfig>& agent) const {
  postgres::OwnNames own;
  if (agent && IsNamedBy(agent->dsn))
    own = {agent->slot, agent->application_name, postgres::KeywordsOf(agent->dsn)["user"]};
  // No database can be renamed while it has a sender. SPSE's sessions are the operator's to end.
  const auto must_end = [&](const postgres::Session& one) {
    return one.database == database ||
           (one.database == name && (one.is_sender || IsOwn(one, own) || IsOwn(one, {})));
  };
  ASSIGN_OR_RETURN(const bool taken, Has(name));
  const auto rename = [](const std::string& from, const std::string& to) {
    return "ALTER DATABASE " + QuoteIdent(from) + " RENAME TO " + QuoteIdent(to) + ";";
  };
  const auto attempt = [&]() -> Status {
    // A standby or an old agent connects again and again.
    RETURN_IF_ERROR(postgres::EndSessions(admin(), must_end).status());
    ASSIGN_OR_RETURN(const auto slots, postgres::ReadSlots(admin()));
    for (const postgres::Slot& slot : slots) {
      if (taken && slot.database == name && !slot.temporary)
        RETURN_IF_ERROR(DropSlot(admin(), slot, own, {.wait = {}}).status());
    }
    // The statements of one text are one transaction.
    return admin_->Execute((taken ? rename(name, aside) : "") + rename(database, name));
  };
  // A session that was told to end keeps its slot until it has ended.
  const client::Deadline deadline = client::Deadline::After(kRenameWait);
  Status renamed = attempt();
  for (client::Backoff backoff; renamed.code() == Code::kUnavailable && backoff.Wait(deadline);)
    renamed = attempt();
  return renamed.WithHint(Msg("stop SPSE on this server, and type the command again"));
}

Result<std::vector<Msg>> TargetServer::RemarksOnSlots(const std::string& aside,
                                                      const std::string& lost_name) const {
  ASSIGN_OR_RETURN(const auto slots, postgres::ReadSlots(admin()));
  std::vector<Msg> remarks;
  for (const postgres::Slot& slot : slots) {
    const bool is_aside =
        !aside.empty() && slot.database == aside && SeemsOwn(slot, {}, /*beside_canary=*/true);
    if (!slot.active() && (is_aside || slot.name == lost_name))
      remarks.push_back(WhatSlotKeeps({slot.name, slot.retained_bytes()}, admin_->where()));
  }
  return remarks;
}

}  // namespace kembar::office

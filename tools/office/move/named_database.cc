// SPDX-License-Identifier: Apache-2.0
#include "tools/office/move/named_database.h"

#include <cstdlib>
#include <utility>
#include <vector>

#include "node/service/files.h"
#include "replicator/base/bytes.h"
#include "replicator/base/digest.h"
#include "replicator/base/postgres_command.h"
#include "replicator/log/record.h"
#include "tools/common/postgres/access_facts.h"
#include "tools/common/postgres/dsn.h"
#include "tools/common/postgres/local_login.h"
#include "tools/common/postgres/login_errors.h"
#include "tools/common/postgres/server_state.h"
#include "tools/common/postgres/standby_names.h"
#include "tools/common/target/capture_objects.h"
#include "tools/common/target/identity.h"
#include "tools/common/target/start_facts.h"
#include "tools/office/site/local_postgres.h"
#include "tools/office/site/other_replication.h"
#include "tools/office/site/site_files.h"
#include "tools/office/takeover/leave.h"

namespace kembar::office {
namespace {

using postgres::DsnKeywords, postgres::DsnOfKeywords;

// ---- On this machine

Result<NamedDatabase> PresentDatabase(const common::PostgresConfig& present) {
  auto connection = LogInAsService(present.dsn);
  RETURN_IF_ERROR(connection.status().WithHint(
      Msg("if SPSE uses another database, name it with --database, --port or --dsn")));
  return NamedDatabase{present.dsn, *std::move(connection)};
}

Result<NamedDatabase> PlanLocalDatabase(const FoundDatabase& database, const std::string& dsn) {
  NamedDatabase named{.dsn = dsn, .connection = nullptr, .local = database};
  ASSIGN_OR_RETURN(named.facts, ReadPostgresFacts(database));
  ASSIGN_OR_RETURN(named.plan, PlanPostgres(named.facts));
  const bool admits_agent = named.plan.rights.empty() && named.plan.hba_line.empty();
  ASSIGN_OR_RETURN(named.connection, admits_agent ? LogInAsService(dsn) : ConnectToLocal(database));
  RETURN_IF_ERROR(CheckOtherReplication(named.connection.get()));
  return named;
}

Result<NamedDatabase> LocalDatabase(const common::PostgresConfig& present, std::string name,
                                    const std::string& port) {
  const std::string present_name = postgres::KeywordsOf(present.dsn)["dbname"];
  if (name.empty()) name = present_name;
  ASSIGN_OR_RETURN(const std::vector<FoundDatabase> all,
                   ListDatabases(port.empty() ? LocalPostgresPorts() : std::vector{port}));
  const Result<FoundDatabase> chosen = ChooseDatabase(all, name);
  if (chosen.status().code() == Code::kInvalid)
    return Status(Code::kInvalid, chosen.status().what(), Msg("choose one with --port"));
  RETURN_IF_ERROR(chosen.status());
  if (name == present_name && LocalPortOf(present.dsn) == chosen->port)
    return PresentDatabase(present);
  return PlanLocalDatabase(*chosen,
                           AgentDsnOf({name, "", chosen->port, SocketDirOf(chosen->port)}));
}

// ---- On another host

// The password follows from the agent's private key. So a second run finds the password that the
// first one has proposed, although the first one has written nothing. Empty: the agent has no key.
Result<std::string> ProposedPassword(const TlsFiles& tls, const std::string& host) {
  if (tls.certificate.empty()) return std::string();
  ASSIGN_OR_RETURN(const std::string key, ReadFile(tls.key.empty() ? tls.certificate : tls.key));
  return ToHex(Sha256({"kembar postgres password\n", host, "\n", key})).substr(0, 48);
}

// The DSNs with which the agent may get in. It never gets the login of SPSE or of a superuser.
std::vector<std::string> LoginsToTry(DsnKeywords given, const std::string& present_dsn,
                                     const std::string& proposed_password) {
  DsnKeywords present = postgres::KeywordsOf(present_dsn);
  present.emplace("user", kServiceUserName);
  std::vector<std::string> logins;
  if (given["user"] == kServiceUserName || given["user"] == present["user"]) {
    logins.push_back(DsnOfKeywords(given));
    if (const char* const typed = ::secure_getenv("PGPASSWORD"); typed != nullptr) {
      given["password"] = typed;
      logins.push_back(DsnOfKeywords(given));
    }
  }
  for (const char* key : {"user", "password", "passfile", "sslcert", "sslkey", "sslpassword"})
    given[key] = present[key];
  logins.push_back(DsnOfKeywords(given));
  given["user"] = kServiceUserName;
  given["password"] = proposed_password;
  if (!proposed_password.empty()) logins.push_back(DsnOfKeywords(given));
  return logins;
}

// `login` is the error with which the server has refused the agent, or OK.
Result<Msg> StepsOnOtherHost(const NamedDatabase& named, const Status& login,
                             const std::string& password) {
  std::vector<std::string> statements = named.plan.rights;
  statements.insert(statements.end(), named.plan.settings.begin(), named.plan.settings.end());
  if (login.ok() && statements.empty()) return Msg();
  if (!login.ok() && password.empty())
    return login.WithHint(Msg("name the role kembar and its password in --dsn"));
  if (!login.ok()) {
    ASSIGN_OR_RETURN(const std::string verifier, named.connection->ScramVerifier(password));
    statements.push_back("ALTER ROLE kembar PASSWORD " + postgres::QuoteLiteral(verifier));
  }
  ASSIGN_OR_RETURN(const postgres::Rows ends,
                   named.connection->Query("SELECT current_setting('port'), "
                                           "inet_client_addr()::text"));
  const std::string& database = named.facts.database;
  // The port of the DSN may be that of a tunnel.
  const std::string place =
      "host=localhost port=" + postgres::Text(ends.at(0)[0]) + " dbname=" + database;
  Msg text = Msg("The agent cannot record this database yet. Run this on {}:",
                 {postgres::KeywordsOf(named.connection->where())["host"]}) +
             "\n";
  for (const std::string& one : statements)
    text += "  " + Msg::Plain(PsqlCommand(place, {one}, true)) + "\n";
  if (named.plan.restart) text += Msg("Then restart PostgreSQL there.") + "\n";
  if (login.ok()) return text;
  return text +
         Msg("This gives the role kembar a password that only this server knows. If another agent "
             "uses that role there, name the role and its password in --dsn instead.") +
         "\n" +
         Msg("Unless pg_hba.conf there already admits this server, add this line and reload:") +
         "\n  " +
         Msg::Plain(postgres::HbaLine(database, kServiceUserName, postgres::Text(ends[0][1]))) +
         "\n" + Msg("The server's answer to the agent was: {}", {login.what()}) + "\n";
}

Result<NamedDatabase> RemoteDatabase(const common::AgentConfig& config, const DsnKeywords& given) {
  NamedDatabase named;
  ASSIGN_OR_RETURN(named.connection, postgres::OpenForOperator(DsnOfKeywords(given)));
  ASSIGN_OR_RETURN(named.facts, ReadPostgresFactsAt(named.connection.get()));
  RETURN_IF_ERROR(CheckOtherReplication(named.connection.get()));
  named.facts.hba_admits = true;  // the plan knows only the socket, so a login is tried instead
  ASSIGN_OR_RETURN(named.plan, PlanPostgres(named.facts));
  ASSIGN_OR_RETURN(const std::string password,
                   ProposedPassword(config.tls, named.connection->where()));
  Status login;
  for (const std::string& dsn : LoginsToTry(given, config.postgres->dsn, password)) {
    auto connection = LogInAsService(dsn);
    login = connection.status();
    if (!login.ok()) continue;
    named.dsn = dsn;
    // An agent with another role has rights that a person has chosen.
    if (postgres::KeywordsOf(dsn)["user"] != kServiceUserName) named.plan.rights.clear();
    if (named.plan.rights.empty()) named.connection = *std::move(connection);
    break;
  }
  ASSIGN_OR_RETURN(named.to_run_there, StepsOnOtherHost(named, login, password));
  return named;
}

// A server has many names, but no two servers start in the same microsecond.
Result<std::string> StartOfServer(postgres::Connection* connection) {
  ASSIGN_OR_RETURN(const postgres::Value started,
                   connection->QueryValue("SELECT extract(epoch FROM pg_postmaster_start_time())"));
  return postgres::Text(started);
}

}  // namespace

Result<NamedDatabase> FindNamedDatabase(const common::AgentConfig& config,
                                        const DatabaseOptions& options) {
  const common::PostgresConfig& present = *config.postgres;
  if (options.empty()) return PresentDatabase(present);
  if (options.dsn.empty()) return LocalDatabase(present, options.name, options.port);
  DsnKeywords given = postgres::KeywordsOf(options.dsn);
  if (given.empty()) {
    return Status(Code::kInvalid, Msg("--dsn is not a connection string"),
                  Msg("write e.g. host=db.local port=5432 dbname=epns_prod user=kembar"));
  }
  given.emplace("dbname", postgres::KeywordsOf(present.dsn)["dbname"]);
  if (const std::optional<std::string> port = LocalPortOf(options.dsn))
    return LocalDatabase(present, given["dbname"], *port);
  return RemoteDatabase(config, given);
}

Status PrepareReplacement(NamedDatabase* named) {
  DsnKeywords keywords = postgres::KeywordsOf(named->dsn);
  keywords.emplace("user", kServiceUserName);
  const std::optional<std::string> port = LocalPortOf(named->dsn);
  if (named->local || !port || keywords["user"] != kServiceUserName) return {};
  ASSIGN_OR_RETURN(*named, PlanLocalDatabase({keywords["dbname"], *port}, named->dsn));
  return {};
}

Result<DatabaseIdentity> IdentifyDatabase(history::LogReader* log,
                                          const common::PostgresConfig& config,
                                          postgres::Connection* named) {
  // kInvalid: a slot of that name exists, but belongs to somebody else.
  const Result<std::optional<common::SlotState>> slot = common::ReadSlot(named, config);
  if (slot.status().code() != Code::kInvalid) RETURN_IF_ERROR(slot.status());
  const std::optional<common::SlotState> own = slot.ok() ? *slot : std::nullopt;
  DatabaseIdentity identity{
      .is_replaced = !slot.ok(),
      .has_slot = own && own->lost_by.empty() && !own->wal_gone && !own->unfinished};
  ASSIGN_OR_RETURN(const auto recorded,
                   log->Get(kNoPackage, kIdentityPrefix + config.Source(), {}));
  // A managed server may withhold this function. Then the agent's start shows a replaced cluster.
  ASSIGN_OR_RETURN(
      const postgres::Value may_ask,
      named->QueryValue("SELECT has_function_privilege('pg_control_system()', 'EXECUTE')"));
  if (!recorded || may_ask != "t") return identity;
  ASSIGN_OR_RETURN(const postgres::SystemIdentity server, common::IdentityOfServer(named));
  const postgres::SystemIdentity known = common::DecodeIdentity(recorded->payload);
  // In another cluster, a slot of that name may belong to another office, and must not be dropped.
  if (known.system_identifier != server.system_identifier) RETURN_IF_ERROR(slot.status());
  if (!common::CheckSameDatabase(config.Source(), known, server).ok()) identity.is_replaced = true;
  return identity;
}

Result<Msg> CommandToUnblockCommits(const common::PostgresConfig& config,
                                    postgres::Connection* server) {
  ASSIGN_OR_RETURN(const auto names, postgres::ShowSetting(server, "synchronous_standby_names"));
  if (!postgres::NamesStandby(names, config.application_name)) return Msg();
  return postgres::UnblockCommitsHint(server->where());
}

Result<OldDatabase> InspectOldDatabase(const common::PostgresConfig& old,
                                       postgres::Connection* named) {
  DsnKeywords keywords = postgres::KeywordsOf(old.dsn);
  const std::string name = keywords["dbname"];
  const std::string place = DsnOfKeywords(
      {{"host", keywords["host"]}, {"port", keywords["port"]}, {"dbname", keywords["dbname"]}});
  OldDatabase found{
      .slot_advice =
          Msg("The replication slot {} stays in the old database ({}). If that PostgreSQL runs "
              "again, the slot retains WAL until you drop it there:",
              {old.slot, place}) +
          "\n  " + common::DropSlotHint(postgres::PlaceOfDsn(old.dsn), old.slot) + "\n"};
  auto server = ConnectToAgentsServer(old.dsn, "postgres");
  if (!server.ok()) return found;
  found.server = *std::move(server);
  ASSIGN_OR_RETURN(const std::string old_start, StartOfServer(found.server.get()));
  ASSIGN_OR_RETURN(const std::string new_start, StartOfServer(named));
  if (old_start != new_start) RETURN_IF_ERROR(CheckNoCommitWaits(found.server.get(), old));
  ASSIGN_OR_RETURN(
      const postgres::Value exists,
      found.server->QueryValue("SELECT 1 FROM pg_database WHERE datname = $1", {name}));
  found.exists = exists.has_value();
  // A database that was renamed has kept its slot, and the agent goes on with it.
  ASSIGN_OR_RETURN(const auto slot, postgres::FindSlot(found.server.get(), old.slot));
  ASSIGN_OR_RETURN(const postgres::Value new_name, named->QueryValue("SELECT current_database()"));
  found.is_same = old_start == new_start &&
                  new_name == (slot && !slot->database.empty() ? slot->database : name);
  return found;
}

}  // namespace kembar::office

// SPDX-License-Identifier: Apache-2.0
#include "tools/office/site/postgres_probe.h"

#include <algorithm>
#include <filesystem>
#include <map>
#include <optional>

#include "replicator/base/cause.h"
#include "replicator/base/escape.h"
#include "replicator/base/postgres_command.h"
#include "tools/common/postgres/access_facts.h"
#include "tools/office/site/local_postgres.h"
#include "tools/office/site/postgres_cluster.h"
#include "tools/office/site/postgres_obstacles.h"
#include "tools/office/site/protect.h"

namespace kembar::office {
namespace {

Result<CheckResult> ProbeDatabase(const common::PostgresConfig& config,
                                  const FoundDatabase& database, const std::string& role,
                                  bool is_installed) {
  ASSIGN_OR_RETURN(const auto connection, ConnectToLocal(database));
  Result<PostgresFacts> read = postgres::ReadAccessOfAgent(
      connection.get(), role, config.publication, config.slot,
      [&](const TableName& table) { return common::Captures(config, table); });
  if (!read.ok()) {
    return CheckResult{
        "access",
        {},
        read.status().Prepend(Msg("the agent's access to PostgreSQL could not be tested"))};
  }
  PostgresFacts& facts = *read;
  if (!facts.has_tables) return DatabaseIsGone(database.name, database.port);
  if (facts.standby) return PlanPostgres(facts).status();
  postgres::AccessRepair repair = postgres::RepairOf(postgres::PlaceOfDsn(config.dsn), role);
  repair.place = connection->where();
  repair.by_protect = repair.by_protect && is_installed && CanProtect().ok();
  if (!repair.by_protect) {
    facts.hba_admits = true;  // the agent's own check has the line for its way in
  } else if (!facts.hba_admits && !facts.hba_refuses && facts.role_replicates) {
    const Cause cause = LogInAsService(config.dsn).status().cause();
    facts.hba_refuses = cause == Cause::kLoginRefused || cause == Cause::kPasswordWanted;
  }
  CheckResult check = postgres::JudgeAccess(facts, repair);
  if (!repair.by_protect) {
    check.warning = {};  // the agent's own check has it
  } else if (const Status refusal = PlanPostgres(facts).status(); !refusal.ok()) {
    check.result = check.result.WithHint(refusal.ToMsg());
    check.warning = check.warning.WithHint(refusal.ToMsg());
  }
  if (!facts.broken_file.empty()) {
    check.warning = {
        Code::kPrecondition,
        Msg("{} has an error, so PostgreSQL would not start again", {facts.broken_file}),
        Msg("correct that line, and reload PostgreSQL")};
  }
  return check;
}

struct ProbedAgent {
  common::PostgresConfig config;
  std::string role, database;
  bool is_installed = false;
};

// Unset: it has no database, or its own checks report what is wrong with the file.
std::optional<ProbedAgent> ReadProbedAgent(const std::string& agent_toml) {
  const Result<common::AgentFile> file = common::ReadAgentFile(agent_toml);
  if (!file.ok() || !file->config.postgres) return std::nullopt;
  std::map<std::string, std::string> dsn = postgres::KeywordsOf(file->config.postgres->dsn);
  if (dsn.empty()) return std::nullopt;
  dsn.emplace("user", kServiceUserName);
  dsn.emplace("dbname", dsn["user"]);
  std::error_code error;
  return ProbedAgent{*file->config.postgres, dsn["user"], dsn["dbname"],
                     std::filesystem::equivalent(agent_toml, common::AgentFilePath(), error)};
}

Status ResultOfAgentCheck(const std::vector<CheckResult>& checks, std::string_view what) {
  for (const CheckResult& check : checks) {
    if (check.program == "kembar-agent" && check.what == what) return check.result;
  }
  return {};
}

// A server that listens somewhere else gives the agent the same error as one that is down.
std::vector<LocalFault> ExplainNoListener(const std::string& dsn) {
  const std::string place = postgres::PlaceOfDsn(dsn), port = PortOfPlace(place);
  if (!RemoteHostOf(place).empty() || !ConnectToLocal({"postgres", port}).ok())
    return {ExplainServerDown(place)};
  if (LogInAsService(dsn).status().cause() != Cause::kServerDown) return {};  // it has just started
  const Status found(
      Code::kUnavailable,
      Msg("PostgreSQL is running, but not where the agent connects. Its socket is in {}",
          {SocketDirOf(port)}));
  return {{found, Layer::kPostgres, {}, {CorrectAddressStep({})}}};
}

// The title of each server process names its role and its client.
LocalFault NoConnectionLeft(const std::string& place) {
  Msg text = Msg("see which program has the most connections, and stop or restart it");
  if (const std::string host = RemoteHostOf(place); !host.empty())
    text = Msg("{}. Type this on PostgreSQL's own server, {}", {text, host});
  return {{Code::kUnavailable, Msg("all of PostgreSQL's max_connections are in use")},
          Layer::kPostgres,
          {},
          {{.text = text, .command = "ps -fu postgres"}}};
}

// It is as good as down, so the takeover follows as the last step.
LocalFault DatabaseDoesNotOpen(const std::string& database) {
  const Status found(Code::kUnavailable,
                     Msg("PostgreSQL cannot open database {}, even for its superuser", {database}));
  return {found.Because(Cause::kServerDown),
          Layer::kPostgres,
          {},
          {{.when = Msg("PostgreSQL is running"),
            .text = Msg("correct the error above. If it names a file, check that its disk is "
                        "mounted, and that it belongs to postgres")}}};
}

bool HasUnexplainedFault(const std::vector<CheckResult>& checks) {
  return std::ranges::any_of(checks, [](const CheckResult& check) {
    const Status& found = check.result;
    return check.program == "kembar-agent" && check.blocks && !found.ok() &&
           found.cause() == Cause::kNone && found.command().empty();
  });
}

LocalFault SuperuserNeedsPassword() {
  return {{Code::kPrecondition,
           Msg("PostgreSQL could not be asked what is in the agent's way, because the role "
               "postgres needs a password"),
           Msg::Plain("read -s PGPASSWORD; export PGPASSWORD; kembarctl doctor")},
          Layer::kUpkeep};
}

}  // namespace

std::vector<LocalFault> DiagnosePostgres(const std::string& agent_toml,
                                         const std::vector<CheckResult>& checks) {
  const std::optional<ProbedAgent> agent = ReadProbedAgent(agent_toml);
  if (!agent) return {};
  const std::string place = postgres::PlaceOfDsn(agent->config.dsn);
  const Status login = ResultOfAgentCheck(checks, "database");
  if (login.cause() == Cause::kServerDown) return ExplainNoListener(agent->config.dsn);
  const std::optional<std::string> port = LocalPortOf(agent->config.dsn);
  const ObstructedAgent obstructed{
      agent->config,
      agent->role,
      agent->database,
      login,
      postgres::RepairOf(place, agent->role).by_protect && agent->is_installed && CanProtect().ok(),
      ResultOfAgentCheck(checks, "access").ok()};
  std::vector<LocalFault> found;
  bool entered = false;
  Status refused;
  // A lock on a catalog, or the database itself, may keep the superuser out too. If the agent's
  // login may have hung, a second one would outlast the deadline, so that database comes last.
  const bool is_unexplained = !login.ok() && login.cause() == Cause::kNone;
  std::vector<std::string> databases = {agent->database, "postgres"};
  if (is_unexplained) std::ranges::reverse(databases);
  for (const std::string& database : databases) {
    if (!port) break;
    const auto connection = ConnectToLocal({database, *port});
    if (database == agent->database) refused = connection.status();
    if (!connection.ok()) continue;
    entered = true;
    std::vector<LocalFault> seen = FindObstacles(connection->get(), obstructed);
    // The agent's own database shows everything, so no finding there ends the search. A fault
    // without steps only says that a query has failed, so the other database is tried too.
    if (seen.empty() && database == agent->database) break;
    if (!seen.empty()) found = std::move(seen);
    if (!found.empty() && !found.front().steps.empty()) break;
  }
  if (!found.empty()) return found;
  if (login.cause() == Cause::kServerFull) return {NoConnectionLeft(place)};
  if (port && is_unexplained) {
    if (!entered) return {ExplainServerFailing(place)};
    if (!refused.ok() && refused.cause() == Cause::kNone)
      return {DatabaseDoesNotOpen(agent->database)};
  }
  if (!entered && login.ok() && refused.cause() == Cause::kPasswordWanted &&
      HasUnexplainedFault(checks))
    return {SuperuserNeedsPassword()};
  return {};
}

std::vector<CheckResult> ProbePostgres(const std::string& agent_toml) {
  // The agent's own checks tell of each failure that ends this probe.
  const std::optional<ProbedAgent> agent = ReadProbedAgent(agent_toml);
  const std::optional<std::string> port = agent ? LocalPortOf(agent->config.dsn) : std::nullopt;
  if (!port) return {};
  Result<CheckResult> check =
      ProbeDatabase(agent->config, {agent->database, *port}, agent->role, agent->is_installed);
  if (check.status().cause() == Cause::kNoDatabase)
    check = CheckResult{"access", DatabaseIsGone(agent->database, *port)};
  if (!check.ok()) return {};
  check->program = "kembar-agent";
  return {*check};
}

Status DatabaseIsGone(const std::string& database, const std::string& port) {
  const Result<common::SavedSites> saved = common::ReadSavedSites(common::kConfigDir);
  const std::string site = saved.ok() && !saved->here.empty() ? ShellWord(saved->here) : "SITE";
  return Status(
             Code::kPrecondition,
             Msg("PostgreSQL runs at port {}, but the database {} is missing or has no tables",
                 {port, database}),
             Msg("if SPSE uses another database now: kembarctl protect --spse-is-here --database "
                 "NAME; if its data is lost, a takeover restores it: kembarctl takeover --to {}",
                 {site}))
      .Because(Cause::kNoDatabase);
}

}  // namespace kembar::office

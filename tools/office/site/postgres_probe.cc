// SPDX-License-Identifier: Apache-2.0
#include "tools/office/site/postgres_probe.h"

#include <filesystem>
#include <map>
#include <optional>

#include "replicator/base/cause.h"
#include "replicator/base/escape.h"
#include "tools/common/postgres/access_facts.h"
#include "tools/office/site/local_postgres.h"
#include "tools/office/site/protect.h"

namespace kembar::admin {
namespace {

Result<Check> ProbeDatabase(const agent::PostgresConfig& config, const FoundDatabase& database,
                            const std::string& role, bool is_installed) {
  ASSIGN_OR_RETURN(const auto connection, ConnectToLocal(database));
  ASSIGN_OR_RETURN(
      PostgresFacts facts,
      postgres::ReadAccessOfAgent(connection.get(), role, config.publication, config.slot,
                                  [&](const TableName& table) { return Captures(config, table); }));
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
  Check check = postgres::JudgeAccess(facts, repair);
  if (!repair.by_protect) {
    check.warning = {};  // the agent's own check has it
  } else if (const Status refusal = PlanPostgres(facts).status(); !refusal.ok()) {
    check.result = check.result.WithHint(refusal.Told());
    check.warning = check.warning.WithHint(refusal.Told());
  }
  return check;
}

}  // namespace

std::vector<Check> ProbePostgres(const std::string& agent_toml) {
  // The agent's own checks tell of each failure that ends this look.
  const Result<AgentFile> file = ReadAgentFile(agent_toml);
  if (!file.ok() || !file->config.postgres) return {};
  const agent::PostgresConfig& config = *file->config.postgres;
  const std::optional<std::string> port = LocalPortOf(config.dsn);
  std::map<std::string, std::string> dsn = postgres::KeywordsOf(config.dsn);
  if (!port || dsn.empty()) return {};
  dsn.emplace("user", kServiceUserName);
  dsn.emplace("dbname", dsn["user"]);
  std::error_code error;
  const bool is_installed = std::filesystem::equivalent(agent_toml, AgentFilePath(), error);
  Result<Check> check = ProbeDatabase(config, {dsn["dbname"], *port}, dsn["user"], is_installed);
  if (check.status().cause() == Cause::kNoDatabase)
    check = Check{"access", DatabaseIsGone(dsn["dbname"], *port)};
  if (!check.ok()) return {};
  check->program = "kembar-agent";
  return {*check};
}

Status DatabaseIsGone(const std::string& database, const std::string& port) {
  const Result<SavedSites> saved = ReadSavedSites(kConfigDir);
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

}  // namespace kembar::admin

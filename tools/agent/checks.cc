// SPDX-License-Identifier: Apache-2.0
// checks.cc — see tasks.h: what an agent tests before it starts, and before a reload.
#include <unistd.h>

#include "node/service/clock.h"
#include "node/service/program.h"
#include "replicator/base/cause.h"
#include "replicator/base/escape.h"
#include "tools/agent/base/log_client.h"
#include "tools/agent/postgres/database.h"
#include "tools/agent/postgres/setup_checks.h"
#include "tools/agent/postgres/space_checks.h"
#include "tools/agent/tasks.h"
#include "tools/common/client/failure_cause.h"
#include "tools/common/files/tree.h"
#include "tools/common/postgres/access_facts.h"
#include "tools/restore/rows/standby.h"

namespace kembar::agent {
namespace {

Status CheckLog(const common::AgentConfig& config) {
  LogClient log(config, config.postgres ? config.postgres->Source() : "");
  RETURN_IF_ERROR(log.Connect());
  return config.postgres ? log.CheckOnlyDatabase() : Status::Ok();
}

// All nodes were asked at the same time, between `asked_us` and `answered_us`.
Status CheckClocks(const client::Cluster& nodes, int64_t asked_us, int64_t answered_us) {
  for (const client::NodeView& node : nodes.nodes()) {
    if (!node.reachable) continue;
    RETURN_IF_ERROR(CheckClock(node.name, node.status.wall_us(), asked_us, answered_us)
                        .Because(Cause::kClockWrong));
  }
  return {};
}

Status CheckMapping(const common::PostgresConfig& config, postgres::Connection* connection) {
  ASSIGN_OR_RETURN(const TableInventory inventory, ReadInventory(connection, config));
  return inventory.mapping_mistake;
}

void CheckPostgres(const common::AgentConfig& agent, bool log_answers,
                   std::vector<CheckResult>* checks) {
  const common::PostgresConfig& config = *agent.postgres;
  SourceDatabase database(config);
  const Status connected = database.Connect();
  if (database.connection() == nullptr) {
    std::map<std::string, std::string> dsn = postgres::KeywordsOf(config.dsn);
    const std::string role = dsn.emplace("user", UserName()).first->second;
    checks->push_back(
        {"database",
         postgres::WithRepairOfLogin(connected, role, dsn.emplace("dbname", role).first->second,
                                     postgres::RepairOf(postgres::PlaceOfDsn(config.dsn), role))});
    return;
  }
  const Result<postgres::PostgresFacts> facts = database.ReadAccess();
  const CheckResult access =
      facts.ok() ? database.JudgeAccess(*facts) : CheckResult{"", facts.status()};
  checks->push_back({"database", connected.ok() ? access.result : connected, access.warning});
  checks->push_back(
      {"tables", facts.ok() ? postgres::JudgeForeignTables(*facts, database.connection()->where())
                            : facts.status()});
  if (!config.mapping_file.empty()) {
    checks->push_back({"mapping", CheckMapping(config, database.connection())});
  }
  for (CheckResult& check : CheckCapture(agent, &database, log_answers)) {
    checks->push_back(std::move(check));
  }
}

// Opens each file, because access() does not count capabilities.
Status CheckReadable(const std::string& dir) {
  constexpr MsgPattern kByCapability(
      "the agent needs the capability CAP_DAC_READ_SEARCH: name it in AmbientCapabilities= and in "
      "CapabilityBoundingSet= of its service (sudo systemctl edit kembar-agent)");
  constexpr MsgPattern kByOwner(
      "a file server ignores the capability CAP_DAC_READ_SEARCH: run the agent as the user who "
      "owns the files (User= in sudo systemctl edit kembar-agent), or on the file server itself");
  const Result<files::Tree> tree = files::Tree::Open(dir);
  if (tree.status().cause() == Cause::kFilesUnreadable)
    return tree.status().WithHint(kByCapability);
  RETURN_IF_ERROR(tree.status());
  files::TreeScan scan = tree->Scan("", {});
  std::vector<std::string> unreadable = std::move(scan.unreadable);
  for (const auto& [path, facts] : scan.files) {
    const Status opened = tree->OpenFile(path).status();
    if (opened.code() != Code::kIo) continue;
    unreadable.push_back(path);
    scan.causes[path] = opened.cause();
  }
  if (unreadable.empty()) return {};
  const Cause cause = files::CauseOfUnreadable(scan.causes);
  const Msg by_rights = scan.remote ? Msg(kByOwner) : Msg(kByCapability);
  return Status(Code::kPrecondition,
                Msg("{} cannot read {} {file or folder|files or folders} in {}, such as {}",
                    {UserName(), unreadable.size(), dir, unreadable.front()}),
                cause == Cause::kDiskError ? Msg("its disk answers with errors; see journalctl -k")
                                           : by_rights)
      .Because(cause);
}

Status CheckDatabaseStandby(const common::DatabaseStandbyConfig& config) {
  ASSIGN_OR_RETURN(const auto connection, postgres::Connection::Open({.dsn = config.dsn}));
  return restore::UseReplicaRole(connection.get());
}

Status CheckStandbyDirectory(const std::string& dir) {
  RETURN_IF_ERROR(files::Tree::Open(dir).status());
  if (::access(dir.c_str(), R_OK | W_OK | X_OK) == 0) return {};
  return {Code::kPrecondition, Msg("{} cannot write to {}", {UserName(), dir}),
          Msg("sudo chown {} {}", {UserName(), ShellWord(dir)})};
}

}  // namespace

std::vector<CheckResult> CheckAgent(const common::AgentConfig& config) {
  std::vector<CheckResult> checks = {{"certificate", UseTls(config.tls)}};
  client::Cluster nodes(config.nodes);
  if (checks.front().result.ok()) {
    nodes.LimitToLog(config.log);
    const int64_t asked_us = WallUs();
    checks.push_back({"nodes", nodes.Refresh()});
    if (checks.back().result.ok()) {
      checks.push_back({"clock", CheckClocks(nodes, asked_us, WallUs())});
      checks.push_back({"log", CheckLog(config)});
    }
  }
  const bool log_answers = checks.back().what == "log" && checks.back().result.ok();
  if (Status mistake = RevocationMistake(); !mistake.ok())
    checks.push_back({"authorities", std::move(mistake)});
  if (config.postgres) CheckPostgres(config, log_answers, &checks);
  if (config.documents) {
    checks.push_back({"documents", CheckReadable(config.documents->options.dir)});
  }
  if (log_answers && (config.postgres || config.documents)) {
    for (CheckResult& check : CheckSpaceAtSites(config, &nodes)) checks.push_back(std::move(check));
  }
  // A cause would lead to the steps for SPSE's own database or folder.
  if (config.sink)
    checks.push_back(
        {Msg("warm database").English(), CheckDatabaseStandby(*config.sink).Because(Cause::kNone)});
  if (config.documents_sink) {
    checks.push_back(
        {Msg("warm directory").English(),
         CheckStandbyDirectory(config.documents_sink->options.dir).Because(Cause::kNone)});
  }
  for (CheckResult& check : checks)
    check.result = check.result.Because(client::CauseOf(check.result));
  return checks;
}

Status CheckReload(const common::AgentConfig& running, const common::AgentConfig& next) {
  const bool database = running.postgres && next.postgres;
  const bool files = running.documents && next.documents;
  if (!database && !files) return {};
  const bool renamed = database && next.postgres->name != running.postgres->name;
  if (renamed || next.nodes != running.nodes || next.log != running.log) {
    RETURN_IF_ERROR(CheckLog(next));
  }
  if (database && next.postgres->dsn != running.postgres->dsn) {
    RETURN_IF_ERROR(SourceDatabase(*next.postgres).Connect());
  }
  if (!files || next.documents->options.dir == running.documents->options.dir) return {};
  return files::Tree::Open(next.documents->options.dir).status();
}

}  // namespace kembar::agent

// SPDX-License-Identifier: Apache-2.0
// checks.cc — see component.h: what an agent tests before it starts.
#include <unistd.h>

#include <utility>

#include "node/service/clock.h"
#include "tools/agent/component.h"
#include "tools/agent/postgres/database.h"
#include "tools/agent/postgres/log_client.h"
#include "tools/client/cluster.h"
#include "tools/documents/tree.h"
#include "tools/restore/standby.h"

namespace kembar::agent {
namespace {

Status CheckLog(const AgentConfig& config) {
  LogClient log({.nodes = config.nodes,
                 .log = config.log,
                 .source = config.postgres ? config.postgres->Source() : ""});
  RETURN_IF_ERROR(log.Connect());
  return config.postgres ? log.CheckOnlyDatabase() : Status::Ok();
}

// All nodes were asked at the same time, between `asked_us` and `answered_us`.
Status CheckClocks(const client::Cluster& nodes, int64_t asked_us, int64_t answered_us) {
  for (const client::NodeView& node : nodes.nodes()) {
    if (!node.reachable) continue;
    RETURN_IF_ERROR(CheckClock(node.name, node.status.wall_us(), asked_us, answered_us));
  }
  return {};
}

void CheckPostgres(const PostgresConfig& config, std::vector<Check>* checks) {
  Result<std::unique_ptr<Database>> database = Database::Open(config);
  if (!database.ok()) return checks->push_back({"database", database.status()});
  checks->push_back({"database", (*database)->Check()});
  checks->push_back({"tables", (*database)->CheckRights()});
  checks->push_back({"room for WAL", (*database)->CheckKeptWal()});
}

Status CheckReadable(const std::string& dir) {
  ASSIGN_OR_RETURN(const documents::Tree tree, documents::Tree::Open(dir));
  documents::TreeScan scan = tree.Scan("", {});
  std::vector<std::string> unreadable = std::move(scan.unreadable);
  for (const auto& [path, facts] : scan.files) {
    if (::access((dir + "/" + path).c_str(), R_OK) != 0) unreadable.push_back(path);
  }
  if (unreadable.empty()) return {};
  const std::string rights = "u:" + UserName() + ":rX ";
  return {Code::kPrecondition,
          UserName() + " cannot read " + std::to_string(unreadable.size()) +
              " files or folders in " + dir + ", such as " + unreadable.front(),
          "sudo setfacl -R -m " + rights + "-m d:" + rights + dir};
}

// The canary proves that the capture works. Replacing it needs write access to the folder.
Status CheckCanary(const documents::SourceOptions& options) {
  if (options.canary_every_s == 0 || ::access(options.dir.c_str(), W_OK | X_OK) == 0) return {};
  return {Code::kPrecondition,
          UserName() + " cannot write to " + options.dir +
              ", so nobody would notice if documents stopped coming",
          "sudo setfacl -m u:" + UserName() + ":rwx " + options.dir};
}

Status CheckSink(const SinkConfig& config) {
  ASSIGN_OR_RETURN(const auto connection, postgres::Connection::Open({.dsn = config.dsn}));
  return restore::TakeSinkRole(connection.get());
}

Status CheckStandbyDirectory(const std::string& dir) {
  RETURN_IF_ERROR(documents::Tree::Open(dir).status());
  if (::access(dir.c_str(), R_OK | W_OK | X_OK) == 0) return {};
  return {Code::kPrecondition, UserName() + " cannot write to " + dir,
          "sudo chown " + UserName() + " " + dir};
}

}  // namespace

std::vector<Check> CheckAgent(const AgentConfig& config) {
  std::vector<Check> checks = {{"certificate", UseTls(config.tls)}};
  if (checks.front().result.ok()) {
    client::Cluster nodes(config.nodes);
    nodes.LookOnlyFor(config.log);
    const int64_t asked_us = WallUs();
    checks.push_back({"nodes", nodes.Refresh()});
    if (checks.back().result.ok()) {
      checks.push_back({"clock", CheckClocks(nodes, asked_us, WallUs())});
      checks.push_back({"log", CheckLog(config)});
    }
  }
  if (config.postgres) CheckPostgres(*config.postgres, &checks);
  if (config.documents) {
    checks.push_back({"documents", CheckReadable(config.documents->options.dir)});
    checks.push_back({"canary", CheckCanary(config.documents->options)});
  }
  if (config.sink) checks.push_back({"standby database", CheckSink(*config.sink)});
  if (config.documents_sink) {
    checks.push_back(
        {"standby directory", CheckStandbyDirectory(config.documents_sink->options.dir)});
  }
  return checks;
}

}  // namespace kembar::agent

// SPDX-License-Identifier: Apache-2.0
// checks.cc — see component.h: what an agent tests before it starts, and before a reload.
#include <unistd.h>

#include "node/service/clock.h"
#include "node/service/program.h"
#include "replicator/base/escape.h"
#include "tools/agent/base/log_client.h"
#include "tools/agent/postgres/database.h"
#include "tools/agent/postgres/room_checks.h"
#include "tools/agent/postgres/setup_checks.h"
#include "tools/agent/tasks.h"
#include "tools/common/files/tree.h"
#include "tools/restore/rows/standby.h"

namespace kembar::agent {
namespace {

using postgres::QuoteIdent;
using postgres::Text;

Status CheckLog(const AgentConfig& config) {
  LogClient log(config, config.postgres ? config.postgres->Source() : "");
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

// Checks that the role may create its publication and capture all configured tables. The first row
// names the application's role: the non-superuser that owns most tables.
Status CheckTableRights(const PostgresConfig& config, postgres::Connection* connection) {
  ASSIGN_OR_RETURN(
      const postgres::Rows rows,
      connection->Query("SELECT n.nspname, c.relname, r.rolname, r.rolsuper, "
                        "pg_catalog.pg_has_role(c.relowner, 'USAGE'), current_user, "
                        "pg_catalog.current_database(), pg_catalog.has_database_privilege("
                        "pg_catalog.current_database(), 'CREATE') FROM pg_catalog.pg_class c "
                        "JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace "
                        "JOIN pg_catalog.pg_roles r ON r.oid = c.relowner "
                        "WHERE c.relkind IN ('r', 'p') AND n.nspname !~ '^pg_' "
                        "AND n.nspname NOT IN ('information_schema', 'kembar') AND " +
                        postgres::OutsideRepack("n.oid") +
                        " ORDER BY r.rolsuper, count(*) OVER (PARTITION BY r.oid) DESC, 1, 2"));
  if (!rows.empty() && Text(rows[0][7]) != "t") {
    return Status(
        Code::kPrecondition,
        Msg("role {} cannot create its publication in {}", {Text(rows[0][5]), Text(rows[0][6])}),
        Msg("sudo -u postgres psql -c {}",
            {ShellWord("GRANT CREATE ON DATABASE " + QuoteIdent(Text(rows[0][6])) + " TO " +
                       QuoteIdent(Text(rows[0][5])))}));
  }
  for (const auto& row : rows) {
    const TableName table{Text(row[0]), Text(row[1])};
    if (Text(row[4]) == "t" || !Captures(config, table)) continue;
    const std::string owner = QuoteIdent(Text(row[2]));
    const std::string statement = Text(row[3]) == "t"
                                      ? "ALTER TABLE " + postgres::QuoteTable(table) +
                                            " OWNER TO " + QuoteIdent(Text(rows.front()[2]))
                                      : "GRANT " + owner + " TO " + QuoteIdent(Text(row[5]));
    return Status(
        Code::kPrecondition,
        Msg("table {} belongs to {}, so role {} cannot record it",
            {table.Display(), owner, Text(row[5])}),
        Msg("sudo -u postgres psql -d {} -c {}", {ShellWord(Text(row[6])), ShellWord(statement)}));
  }
  return {};
}

Status CheckMapping(const PostgresConfig& config, postgres::Connection* connection) {
  ASSIGN_OR_RETURN(const Inventory inventory, ReadInventory(connection, config));
  return inventory.mapping_mistake;
}

void CheckPostgres(const AgentConfig& agent, bool log_answers, std::vector<Check>* checks) {
  const PostgresConfig& config = *agent.postgres;
  Database database(config);
  checks->push_back({"database", database.Connect()});
  if (database.connection() == nullptr) return;
  checks->push_back({"tables", CheckTableRights(config, database.connection())});
  if (!config.mapping_file.empty()) {
    checks->push_back({"mapping", CheckMapping(config, database.connection())});
  }
  for (Check& check : CheckCapture(agent, &database, log_answers)) {
    checks->push_back(std::move(check));
  }
}

// Opens each file, because access() does not count capabilities.
Status CheckReadable(const std::string& dir) {
  constexpr Words kByCapability(
      "the agent needs the capability CAP_DAC_READ_SEARCH: name it in AmbientCapabilities= and in "
      "CapabilityBoundingSet= of its service (sudo systemctl edit kembar-agent)");
  constexpr Words kByOwner(
      "a file server ignores the capability CAP_DAC_READ_SEARCH: run the agent as the user who "
      "owns the files (User= in sudo systemctl edit kembar-agent), or on the file server itself");
  const Result<documents::Tree> tree = documents::Tree::Open(dir);
  if (tree.status().code() == Code::kIo) return tree.status().WithHint(kByCapability);
  RETURN_IF_ERROR(tree.status());
  documents::TreeScan scan = tree->Scan("", {});
  std::vector<std::string> unreadable = std::move(scan.unreadable);
  for (const auto& [path, facts] : scan.files) {
    if (tree->OpenFile(path).status().code() == Code::kIo) unreadable.push_back(path);
  }
  if (unreadable.empty()) return {};
  return {Code::kPrecondition,
          Msg("{} cannot read {} {file or folder|files or folders} in {}, such as {}",
              {UserName(), unreadable.size(), dir, unreadable.front()}),
          scan.remote ? Msg(kByOwner) : Msg(kByCapability)};
}

Status CheckSink(const SinkConfig& config) {
  ASSIGN_OR_RETURN(const auto connection, postgres::Connection::Open({.dsn = config.dsn}));
  return restore::TakeSinkRole(connection.get());
}

Status CheckStandbyDirectory(const std::string& dir) {
  RETURN_IF_ERROR(documents::Tree::Open(dir).status());
  if (::access(dir.c_str(), R_OK | W_OK | X_OK) == 0) return {};
  return {Code::kPrecondition, Msg("{} cannot write to {}", {UserName(), dir}),
          Msg("sudo chown {} {}", {UserName(), ShellWord(dir)})};
}

}  // namespace

std::vector<Check> CheckAgent(const AgentConfig& config) {
  std::vector<Check> checks = {{"certificate", UseTls(config.tls)}};
  client::Cluster nodes(config.nodes);
  if (checks.front().result.ok()) {
    nodes.LookOnlyFor(config.log);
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
    for (Check& check : CheckRoomAtSites(config, &nodes)) checks.push_back(std::move(check));
  }
  if (config.sink) checks.push_back({Msg("warm database").English(), CheckSink(*config.sink)});
  if (config.documents_sink) {
    checks.push_back({Msg("warm directory").English(),
                      CheckStandbyDirectory(config.documents_sink->options.dir)});
  }
  return checks;
}

Status CheckReload(const AgentConfig& running, const AgentConfig& next) {
  const bool database = running.postgres && next.postgres;
  const bool files = running.documents && next.documents;
  if (!database && !files) return {};
  const bool renamed = database && next.postgres->name != running.postgres->name;
  if (renamed || next.nodes != running.nodes || next.log != running.log) {
    RETURN_IF_ERROR(CheckLog(next));
  }
  if (database && next.postgres->dsn != running.postgres->dsn) {
    RETURN_IF_ERROR(Database(*next.postgres).Connect());
  }
  if (!files || next.documents->options.dir == running.documents->options.dir) return {};
  return documents::Tree::Open(next.documents->options.dir).status();
}

}  // namespace kembar::agent

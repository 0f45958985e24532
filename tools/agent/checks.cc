// SPDX-License-Identifier: Apache-2.0
// checks.cc — see tasks.h: what an agent tests before it starts, and before a reload.
#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <functional>
#include <memory>
#include <optional>
#include <system_error>

#include "node/service/awaiting.h"
#include "node/service/clock.h"
#include "node/service/fd.h"
#include "node/service/files.h"
#include "node/service/program.h"
#include "replicator/base/cause.h"
#include "replicator/base/escape.h"
#include "replicator/base/join.h"
#include "tools/agent/base/log_client.h"
#include "tools/agent/postgres/server/database.h"
#include "tools/agent/postgres/server/setup_checks.h"
#include "tools/agent/postgres/server/space_checks.h"
#include "tools/agent/tasks.h"
#include "tools/common/client/failure_cause.h"
#include "tools/common/files/file_system.h"
#include "tools/common/files/tree.h"
#include "tools/common/postgres/access_facts.h"
#include "tools/restore/rows/standby.h"

namespace kembar::agent {
namespace {

using AgentResults = std::vector<CheckResult>;

// What several checks use, one after the other.
struct CheckedByAgent {
  explicit CheckedByAgent(const common::AgentConfig& config)
      : nodes(config.nodes), log(config, config.postgres ? config.postgres->Source() : "", kWait) {}
  // For a primary. The check must have the time to say that there is none.
  static constexpr client::Millis kWait{7'000};
  client::Cluster nodes;
  LogClient log;
  bool has_tls = false, nodes_answer = false;
  std::optional<Status> log_result;  // unset: the log was not asked
  std::optional<SourceDatabase> database;

  bool log_answers() const { return log_result && log_result->ok(); }
  bool is_connected() { return database && database->connection() != nullptr; }
};

Status CheckLog(const common::AgentConfig& config, LogClient* log) {
  RETURN_IF_ERROR(log->Connect());
  return config.postgres ? log->CheckOnlyDatabase() : Status::Ok();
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

AgentResults CheckDatabase(const common::PostgresConfig& config, SourceDatabase* database) {
  const Status connected = database->Connect();
  if (database->connection() == nullptr) {
    std::map<std::string, std::string> dsn = postgres::KeywordsOf(config.dsn);
    const std::string role = dsn.emplace("user", UserName()).first->second;
    return {{"database", postgres::WithRepairOfLogin(
                             connected, role, dsn.emplace("dbname", role).first->second,
                             postgres::RepairOf(postgres::PlaceOfDsn(config.dsn), role))}};
  }
  const Result<postgres::PostgresFacts> facts = database->ReadAccess();
  const CheckResult access =
      facts.ok() ? database->JudgeAccess(*facts) : CheckResult{"", facts.status()};
  AgentResults checks = {{"database", connected.ok() ? access.result : connected, access.warning}};
  checks.push_back(
      {"tables", facts.ok() ? postgres::JudgeForeignTables(*facts, database->connection()->where())
                            : facts.status()});
  if (!config.mapping_file.empty()) {
    checks.push_back({"mapping", CheckMapping(config, database->connection())});
  }
  return checks;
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
  if (tree.status().cause() == Cause::kFilesUnreadable) {
    const Fd closed(::open(dir.c_str(), O_PATH | O_CLOEXEC));
    return tree.status().WithHint(closed.ok() && files::IsRemote(closed.get()) ? kByOwner
                                                                               : kByCapability);
  }
  RETURN_IF_ERROR(tree.status());
  files::TreeScan scan = tree->Scan("", {});
  std::vector<std::string> unreadable = std::move(scan.unreadable);
  for (const auto& [path, facts] : scan.files) {
    NoteProgress(path);
    const Status opened = tree->OpenFile(path).status();
    if (opened.code() != Code::kIo) continue;
    unreadable.push_back(path);
    scan.causes[path] = opened.cause();
    scan.errors[path] = files::SystemReasonIn(opened);
  }
  if (unreadable.empty()) return {};
  const Cause cause = files::CauseOfUnreadable(scan.causes);
  const auto has_cause = [&](const std::string& path) { return scan.causes[path] == cause; };
  const auto found = std::ranges::find_if(unreadable, has_cause);
  const std::string& example = found == unreadable.end() ? unreadable.front() : *found;
  Msg what = Msg("{} cannot read {} {file or folder|files or folders} in {}, such as {}",
                 {UserName(), unreadable.size(), dir, example});
  if (!scan.errors[example].empty()) what += ": " + Msg::Finished(scan.errors[example]);
  Msg hint;
  if (cause == Cause::kDiskError) hint = Msg("its disk answers with errors; see journalctl -k");
  if (cause == Cause::kFilesUnreadable) hint = scan.remote ? kByOwner : kByCapability;
  return Status(Code::kPrecondition, what, hint).Because(cause);
}

Status CheckDatabaseStandby(const common::DatabaseStandbyConfig& config) {
  ASSIGN_OR_RETURN(const auto connection, postgres::Connection::Open({.dsn = config.dsn}));
  return restore::UseReplicaRole(connection.get());
}

Status CheckStandbyDirectory(const std::string& dir) {
  RETURN_IF_ERROR(files::Tree::Open(dir).status());
  if (::access(dir.c_str(), R_OK | W_OK | X_OK) == 0) return {};
  const std::error_code error(errno, std::generic_category());
  Status closed = FileError(Msg("{} cannot write to {}", {UserName(), dir}), error);
  if (error.value() != EACCES) return closed;
  return closed.WithHint(Msg("sudo chown {} {}", {UserName(), ShellWord(dir)}));
}

// Adds the checks of an agent to a run.
class AgentChecks {
 public:
  AgentChecks(const common::AgentConfig& config, CheckRun* run)
      : config_(config),
        run_(run),
        shared_(std::make_shared<CheckedByAgent>(config)),
        at_nodes_{Awaited::kNode, Join(config.nodes, ", ")} {}

  void AddAll() {
    AddSites();
    if (config_.postgres) AddPostgres();
    if (config_.documents) {
      Add({"documents", {Awaited::kPath, config_.documents->options.dir}},
          [](const common::AgentConfig& config, CheckedByAgent*) {
            return AgentResults{{"documents", CheckReadable(config.documents->options.dir)}};
          });
    }
    if (config_.postgres || config_.documents) {
      Add({.what = Msg("disk space at the sites").English(),
           .awaited = at_nodes_,
           .after = before_space_,
           .only_warns = true},
          [](const common::AgentConfig& config, CheckedByAgent* shared) {
            return shared->nodes_answer && shared->log_answers()
                       ? CheckSpaceAtSites(config, &shared->nodes)
                       : AgentResults();
          });
    }
    AddStandbys();
  }

 private:
  using Work = std::function<AgentResults(const common::AgentConfig&, CheckedByAgent*)>;

  // The certificate is set for the whole process, and decides more than connections to nodes: which
  // roles a warm standby may have, for one. So every check comes after it.
  CheckId Add(CheckSpec spec, const Work& work) {
    if (tls_) spec.after.push_back(*tls_);
    return run_->Add(std::move(spec), [config = &config_, shared = shared_, work] {
      AgentResults checks = work(*config, shared.get());
      for (CheckResult& check : checks)
        check.result = check.result.Because(client::CauseOf(check.result));
      return checks;
    });
  }

  // A silent site holds up the first check, but not the search for the primary.
  void AddSites() {
    const Awaited pem{Awaited::kPath, config_.tls.certificate};
    tls_ = Add({"certificate", pem}, [](const common::AgentConfig& config, CheckedByAgent* shared) {
      const Status usable = UseTls(config.tls);
      shared->has_tls = usable.ok();
      return AgentResults{{"certificate", usable}};
    });
    const CheckId nodes =
        Add({"nodes", at_nodes_}, [](const common::AgentConfig& config, CheckedByAgent* shared) {
          if (!shared->has_tls) return AgentResults();
          shared->nodes.LimitToLog(config.log);
          const int64_t asked_us = WallUs();
          AgentResults checks = {{"nodes", shared->nodes.Refresh()}};
          shared->nodes_answer = checks.front().result.ok();
          if (shared->nodes_answer)
            checks.push_back({"clock", CheckClocks(shared->nodes, asked_us, WallUs())});
          return checks;
        });
    log_ = Add({"log", at_nodes_}, [](const common::AgentConfig& config, CheckedByAgent* shared) {
      if (shared->has_tls) shared->log_result = CheckLog(config, &shared->log);
      return AgentResults();
    });
    before_space_ = {nodes, log_};
    Add({"log", at_nodes_, {nodes, log_}}, [](const common::AgentConfig&, CheckedByAgent* shared) {
      return shared->nodes_answer ? AgentResults(1, {"log", shared->log_result.value_or(Status())})
                                  : AgentResults();
    });
    Add({"authorities", pem}, [](const common::AgentConfig&, CheckedByAgent*) {
      const Status mistake = RevocationMistake();
      return mistake.ok() ? AgentResults() : AgentResults(1, {"authorities", mistake});
    });
  }

  // These share one connection. The check that needs the log runs last.
  void AddPostgres() {
    const Awaited server{Awaited::kPostgres, postgres::PlaceOfDsn(config_.postgres->dsn)};
    const CheckId database =
        Add({"database", server}, [](const common::AgentConfig& config, CheckedByAgent* shared) {
          return CheckDatabase(*config.postgres, &shared->database.emplace(*config.postgres));
        });
    const CheckId start = Add({"start", at_nodes_, {log_}}, [](const common::AgentConfig& config,
                                                               CheckedByAgent* shared) {
      if (!shared->is_connected()) return AgentResults();
      LogClient* const log = shared->log_answers() ? &shared->log : nullptr;
      return AgentResults{{"start", CheckStart(config, &*shared->database, log)}};
    });
    const CheckId capture = Add(
        {Msg("disk space for WAL").English(), server, {database}},
        [](const common::AgentConfig& config, CheckedByAgent* shared) {
          return shared->is_connected() ? CheckCapture(config, &*shared->database) : AgentResults();
        });
    run_->Sequence(capture, start);
    before_space_.push_back(capture);
  }

  // A cause would lead to the steps for SPSE's own database or folder.
  void AddStandbys() {
    if (const std::string what = Msg("warm database").English(); config_.sink) {
      Add({what, {Awaited::kPostgres, postgres::PlaceOfDsn(config_.sink->dsn)}},
          [what](const common::AgentConfig& config, CheckedByAgent*) {
            return AgentResults{{what, CheckDatabaseStandby(*config.sink).Because(Cause::kNone)}};
          });
    }
    if (const std::string what = Msg("warm directory").English(); config_.documents_sink) {
      Add({what, {Awaited::kPath, config_.documents_sink->options.dir}},
          [what](const common::AgentConfig& config, CheckedByAgent*) {
            const std::string& dir = config.documents_sink->options.dir;
            return AgentResults{{what, CheckStandbyDirectory(dir).Because(Cause::kNone)}};
          });
    }
  }

  const common::AgentConfig& config_;
  CheckRun* const run_;
  const std::shared_ptr<CheckedByAgent> shared_;
  const Awaited at_nodes_;
  std::optional<CheckId> tls_;
  CheckId log_ = 0;
  std::vector<CheckId> before_space_;
};

}  // namespace

void AddAgentChecks(const common::AgentConfig& config, CheckRun* run) {
  AgentChecks(config, run).AddAll();
}

Status CheckReload(const common::AgentConfig& running, const common::AgentConfig& next) {
  const bool database = running.postgres && next.postgres;
  const bool files = running.documents && next.documents;
  if (!database && !files) return {};
  const bool renamed = database && next.postgres->name != running.postgres->name;
  if (renamed || next.nodes != running.nodes || next.log != running.log) {
    LogClient log(next, next.postgres ? next.postgres->Source() : "");
    RETURN_IF_ERROR(CheckLog(next, &log));
  }
  if (database && next.postgres->dsn != running.postgres->dsn) {
    RETURN_IF_ERROR(SourceDatabase(*next.postgres).Connect());
  }
  if (!files || next.documents->options.dir == running.documents->options.dir) return {};
  return files::Tree::Open(next.documents->options.dir).status();
}

}  // namespace kembar::agent

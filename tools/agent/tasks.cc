// SPDX-License-Identifier: Apache-2.0
// tasks.cc — see tasks.h: the capture of documents, and the two standbys. The capture of a
// database is in postgres/.
#include "tools/agent/tasks.h"

#include <fmt/core.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cmath>
#include <memory>
#include <optional>
#include <type_traits>

#include "node/service/clock.h"
#include "node/service/log.h"
#include "replicator/base/cause.h"
#include "replicator/health/evidence/reports.h"
#include "tools/agent/base/carried_config.h"
#include "tools/agent/base/incident_watcher.h"
#include "tools/agent/base/writer_watch.h"
#include "tools/agent/documents/churn_watch.h"
#include "tools/agent/documents/file_alarms.h"
#include "tools/agent/postgres/server/space_checks.h"
#include "tools/common/client/cluster.h"
#include "tools/common/target/folder.h"

namespace kembar::agent {
namespace {

struct FoundLog {
  std::shared_ptr<client::NodeStubs> node;
  v1::LogStatus status;
};

// Finds the node that a standby reads from. Used by one thread.
class LogFinder {
 public:
  // `who` names the reader in the agent's log messages.
  LogFinder(const common::AgentConfig& agent, const common::StandbyConfig& standby, std::string who)
      : cluster_(agent.nodes), log_(agent.log), at_(standby.at), who_(std::move(who)) {}

  // Asks all nodes. Chooses the node `at` if it is reachable, or else the primary or the node with
  // the longest log.
  Result<FoundLog> Find() {
    cluster_.LimitToLog(log_);
    RETURN_IF_ERROR(cluster_.Refresh());
    ASSIGN_OR_RETURN(found_log_, cluster_.ResolveLog(log_));
    const client::NodeView* node = at_.empty() ? nullptr : cluster_.Find(at_);
    if (node == nullptr || node->Log(found_log_) == nullptr) node = cluster_.BestReader(found_log_);
    if (node == nullptr) {
      return Status(Code::kUnavailable, Msg("no reachable site holds log {}", {found_log_}));
    }
    RETURN_IF_ERROR(node->CheckIndexed(found_log_));
    if (node->name != node_) {
      LogInfo("{}: log {} is read at node {}", who_, found_log_, node->name);
    }
    node_ = node->name;
    stands_in_ = !at_.empty() && node != cluster_.Find(at_);
    cluster_.HangUpExcept(node->address);
    return FoundLog{cluster_.Stubs(node->address), *node->Log(found_log_)};
  }

  // Asks the chosen node for the index of its last committed record.
  Result<uint64_t> Newest() const {
    const client::NodeView node = cluster_.Ask(node_);
    RETURN_IF_ERROR(node.error);
    const v1::LogStatus* const log = node.Log(found_log_);
    if (log == nullptr) {
      return Status(Code::kUnavailable, Msg("node {} does not hold log {}", {node_, found_log_}));
    }
    return log->commit_index();
  }

  // Whether another node stands in for `at`, although `at` has all its records again. Then each
  // record would cross the link twice.
  bool IsAtBack() {
    constexpr client::Millis kBetweenPolls{3'000};
    if (!stands_in_ || !next_poll_.expired()) return false;
    const Status asked = cluster_.Refresh(client::kBriefRefresh);
    next_poll_ = client::Deadline::After(kBetweenPolls);
    if (!asked.ok()) return false;  // the next step of the session fails too
    const std::optional<uint64_t> own = ReadableAt(at_);
    return own && own >= ReadableAt(node_);
  }

 private:
  // The last committed record of that node, by the last poll. Nothing: it cannot be read.
  std::optional<uint64_t> ReadableAt(const std::string& name) const {
    const client::NodeView* const node = cluster_.Find(name);
    if (node == nullptr || node->Log(found_log_) == nullptr || !node->CheckIndexed(found_log_).ok())
      return std::nullopt;
    return node->Log(found_log_)->commit_index();
  }

  client::Cluster cluster_;
  const std::string log_;
  const std::string at_;
  const std::string who_;
  std::string found_log_;
  std::string node_;        // the name of the chosen node
  bool stands_in_ = false;  // it is not `at`
  client::Deadline next_poll_ = client::Deadline::After({});
};

// `lag_s` is infinite until this process has seen the standby follow the log.
std::optional<Alarm> StandbyLagAlarm(const client::StandbyStatus& status, double lag_s,
                                     const common::StandbyConfig& config) {
  if (status.last_good_index != 0) {
    return Alarm{Condition::kStandbyAtLastGood, {std::to_string(status.last_good_index)}};
  }
  if (std::isinf(lag_s)) {
    if (status.state == "starting" || status.state == "filling") {
      return Alarm{Condition::kStandbyFilling};
    }
    if (status.role_refused) return std::nullopt;  // the error says all that is known
    if (status.found_empty) return Alarm{Condition::kStandbyEmpty};
    lag_s = status.tried_s;  // an earlier process may have filled it, but nothing has come since
  }
  if (lag_s < static_cast<double>(config.lag_warn_s)) return std::nullopt;
  const bool late = lag_s >= static_cast<double>(config.lag_critical_s);
  return Alarm{late ? Condition::kStandbyFarBehind : Condition::kStandbyBehind,
               {WholeSeconds(lag_s)}};
}

// Builds the report of a standby, and adds the alarms that both kinds have: it fails, or it is too
// far behind.
ComponentReport StandbyReport(const std::string& name, const auto& status, double lag_s,
                              const common::StandbyConfig& config,
                              const std::vector<Alarm>& own_alarms, const SourceMetrics& out) {
  std::vector<Alarm> alarms;
  if (status.state == "stopped" || status.state == "failing") {
    alarms.push_back({.condition = status.state == "stopped" ? Condition::kStandbyStopped
                                                             : Condition::kStandbyFails,
                      .values = {status.error},
                      .cause = status.cause});
  }
  if (const auto behind = StandbyLagAlarm(status, lag_s, config)) alarms.push_back(*behind);
  alarms.insert(alarms.end(), own_alarms.begin(), own_alarms.end());
  ComponentReport report{.component = status.source.empty() ? name : name + " " + status.source,
                         .state = status.state,
                         .alarms = WorstFirst(std::move(alarms)),
                         .every_s = std::clamp<int64_t>(config.lag_warn_s / 2, 2, 30),
                         .standby = name == "sink" ? "database" : "documents"};
  out.Health(report, {"starting", "filling", "following", "failing", "stopped"});
  out.Gauge("lag_seconds", "How far the standby is behind the log; +Inf: it was never in sync.",
            std::floor(lag_s));
  return report;
}

// Gives the node and the database of this machine priority for CPU and disk. Linux sets both for
// one thread and the threads that it starts. If that is not allowed, the standby still works.
void LowerPriority() {
  constexpr int kNice = 10;
  // The values are those of ioprio_set(2). Some versions of <linux/ioprio.h> are not valid C++.
  constexpr int kWhoProcess = 1, kClassBestEffort = 2, kClassShift = 13;
  const int lowest = kClassBestEffort << kClassShift | 7;
  const bool lowered = setpriority(PRIO_PROCESS, static_cast<id_t>(gettid()), kNice) == 0 &&
                       syscall(SYS_ioprio_set, kWhoProcess, 0, lowest) == 0;
  if (!lowered) LogInfo("documents sink: it works with normal priority");
}

// Returns a function that writes notes of the component `who` into the program's log. A note about
// a failure is a warning.
auto LogNotesOf(const std::string& who) {
  return [who](bool good, const std::string& text) {
    LogAt(good ? LogSeverity::kInfo : LogSeverity::kWarning, "{}: {}", who, text);
  };
}

// Creates the component for either kind of standby. `config` is a StandbyConfig.
template <class DatabaseStandby, class Config>
Component MakeStandby(const std::string& name, const Config& config,
                      const std::shared_ptr<LogFinder>& finder,
                      const std::shared_ptr<DatabaseStandby>& standby) {
  standby->on_note = LogNotesOf(name);
  standby->has_better_node = [finder] { return finder->IsAtBack(); };
  const auto run = [standby, name](const std::stop_token& stop) {
    if (std::is_same_v<DatabaseStandby, restore::DirectoryStandby>) LowerPriority();
    return standby->Run(stop).Prepend(Msg::Plain(name));
  };
  return {run,
          [=](MetricsPage* page) { return ReportOf(standby->status(), config, WallUs(), page); }};
}

bool HasCanary(const documents::SourceStatus& status, const files::SourceOptions& options) {
  return options.canary_every_s > 0 && status.may_write;
}

// A canary is recorded before a backlog, so it shows progress during a long initial sync, too.
// Without one, each recorded batch does that.
int64_t ProgressOf(const documents::SourceStatus& status, const files::SourceOptions& options) {
  return HasCanary(status, options) ? status.canary_us
                                    : std::max(status.caught_up_us, status.recorded_us);
}

// Where events do not tell of each change, the recovery point is as old as the last scan.
int64_t ScanSlackSeconds(const documents::SourceStatus& status,
                         const files::SourceOptions& options) {
  return status.remote || status.unwatched > 0 ? options.reconcile_every_s : 0;
}

std::vector<Alarm> DocumentsAlarms(const documents::SourceStatus& status,
                                   const files::SourceOptions& options, int64_t now_us) {
  std::vector<Alarm> alarms;
  // A time that was never set must not look healthy, so it counts as the start of this process.
  const auto or_start = [&status](int64_t us) { return us != 0 ? us : status.started_us; };
  if (!status.held.empty()) {
    alarms.push_back({.condition = Condition::kCaptureBlocked,
                      .values = {status.held},
                      .cause = Cause::kDeletionsHeld});
  }
  if (!status.trouble.empty()) {
    alarms.push_back(
        {.condition = status.needs_operator ? Condition::kCaptureBlocked : Condition::kCaptureFails,
         .values = {status.trouble},
         .cause = status.trouble_cause});
  }
  const auto behind = FolderBehindAlarm(
      AgeSeconds(or_start(status.captured_us), now_us), ScanSlackSeconds(status, options),
      status.trouble.empty() ? status.backlog.cause : status.trouble_cause);
  if (behind && status.held.empty()) alarms.push_back(*behind);
  constexpr double kCanaryGraceS = 300;
  const double canary = AgeSeconds(or_start(status.canary_us), now_us);
  const auto stale_s = static_cast<double>(3 * options.canary_every_s) + kCanaryGraceS;
  if (HasCanary(status, options) && canary > stale_s) {
    alarms.push_back({Condition::kCanaryOld, {WholeSeconds(canary)}});
  }
  for (Alarm& alarm : FileAlarms(status, options.dir)) alarms.push_back(std::move(alarm));
  if (status.unreadable_records > 0) {
    alarms.push_back(
        {Condition::kDocumentRecordsUnreadable, {std::to_string(status.unreadable_records)}});
  }
  if (status.unwatched > 0) {
    alarms.push_back(
        {Condition::kUnwatched,
         {std::to_string(status.unwatched), std::to_string(options.reconcile_every_s)}});
    if (status.watch_error != 0 && status.watch_error != ENOSPC)
      alarms.back().cause = Cause::kWatchFails;
  }
  AddAuditAlarms(status.audit_differences, or_start(status.audit_us), options.audit_every_s, now_us,
                 &alarms);
  return WorstFirst(std::move(alarms));
}

}  // namespace

ComponentReport ReportOf(const documents::SourceStatus& s, const files::SourceOptions& options,
                         int64_t now_us, MetricsPage* page) {
  ComponentReport report{.component = "source " + s.source,
                         .state = s.state,
                         .alarms = DocumentsAlarms(s, options, now_us),
                         .source = s.source,
                         .progress_us = ProgressOf(s, options),
                         .every_s = options.canary_every_s,
                         .captured_us = s.captured_us,
                         .slack_s = ScanSlackSeconds(s, options),
                         .work = s.recorded - s.canaries + s.deleted,
                         .copied = s.files,
                         .to_copy = s.files + s.pending,
                         .waits_for = s.waits_for.substr(0, kReportedPathMax),
                         .departed_us = s.departed_us,
                         .backlog = s.backlog,
                         .backlog_unknown = s.measured_ns == 0,
                         .fill = s.fill};
  const SourceMetrics out{"kembar_agent_documents_", s.source, now_us, page};
  out.Health(report, {"starting", "reconciling", "watching", "waiting", "stopped"});
  out.Gauge("files", "Files in the log that are not deleted.", s.files);
  out.Gauge("pending", "Changed files that are not recorded yet.", s.pending);
  out.Gauge("held_deletions", "Deletions that wait for an operator's confirmation.",
            s.held_deletions);
  out.Gauge("symlinks", "Symbolic links, which are skipped.", s.symlinks);
  out.Gauge("special_files", "Pipes, sockets and devices, which are skipped.", s.special);
  out.Gauge("unreadable", "Files and directories that could not be read.", s.unreadable);
  out.Gauge("unreadable_records", "Records of documents in the log that cannot be read.",
            s.unreadable_records);
  out.Gauge("watches", "Directories that are watched.", s.watches);
  out.Gauge("unwatched", "Directories that could not be watched.", s.unwatched);
  out.Age("lag_seconds", "Time since the log last had every known change; +Inf: never.",
          s.caught_up_us);
  out.Age("recovery_point_age_seconds", "Age of the folder's recovery point; +Inf: none yet.",
          s.captured_us);
  out.Age("reconciled_age_seconds", "Time since the whole tree was last scanned; +Inf: never.",
          s.reconciled_us);
  out.Age("canary_age_seconds", "Age of the newest canary file that is in the log; +Inf: none.",
          s.canary_us);
  out.Gauge("audit_running", "Whether an audit runs.", s.auditing);
  out.Age("audit_age_seconds", "Time since the last audit began; +Inf: none yet.", s.audit_us);
  out.Gauge("audit_differences", "Files that differed in the last audit.", s.audit_differences);
  out.Gauge("audit_unsettled", "Files that the last audit could not compare, because they changed.",
            s.audit_unsettled);
  out.Counter("audit_repaired_total",
              "Files that were recorded again because an audit found a difference.",
              s.audit_repaired);
  out.Counter("recorded_total", "Versions of documents that were recorded.", s.recorded);
  out.Counter("deleted_total", "Deletions that were recorded.", s.deleted);
  out.Counter("bytes_sent_total", "Bytes of contents that were sent.", s.upload.bytes_sent);
  out.Counter("chunks_sent_total", "Chunks that were sent.", s.upload.sent);
  out.Counter("chunks_known_total", "Chunks that the node had already.",
              s.upload.chunks - s.upload.sent);
  out.Counter("reconciliations_total", "Times that the whole tree was scanned.", s.reconciliations);
  out.Counter("events_lost_total", "Times that events were lost.", s.events_lost);
  return report;
}

ComponentReport ReportOf(const restore::DatabaseStandbyStatus& s,
                         const common::DatabaseStandbyConfig& config, int64_t now_us,
                         MetricsPage* page) {
  std::vector<Alarm> alarms;
  if (s.refused > 0) {
    alarms.push_back({Condition::kStandbyLeftOut, {std::to_string(s.refused), s.why_refused}});
  }
  // The time since the source committed the log's newest transaction.
  const double quiet = AgeSeconds(s.newest_time_us, now_us);
  if (config.quiet_warn_s > 0 && s.newest_time_us != 0 &&
      quiet >= static_cast<double>(config.quiet_warn_s)) {
    alarms.push_back({Condition::kSourceQuiet, {WholeSeconds(quiet)}});
  }
  const SourceMetrics out{"kembar_agent_sink_", s.source, now_us, page};
  out.Gauge("applied_index", "Index of the last record in the standby database; 0: none.",
            s.applied_index);
  out.Gauge("newest_index", "Index of the log's newest transaction, as last read.", s.newest_index);
  out.Gauge("applied_timestamp_seconds",
            "Commit time of the last transaction that was applied; 0: none.",
            static_cast<double>(s.applied_time_us) / 1e6);
  out.Counter("transactions_total", "Transactions that were applied.", s.transactions);
  out.Counter("fillings_total", "Times that the standby database was filled from the beginning.",
              s.fillings);
  return StandbyReport("sink", s, s.LagSeconds(now_us), config, alarms, out);
}

ComponentReport ReportOf(const restore::DirectoryStandbyStatus& s,
                         const common::StandbyConfig& config, int64_t now_us, MetricsPage* page) {
  std::vector<Alarm> alarms;
  if (s.refused > 0) {
    alarms.push_back({Condition::kStandbyIncomplete, {std::to_string(s.refused), s.why_refused}});
  }
  const SourceMetrics out{"kembar_agent_documents_sink_", s.source, now_us, page};
  out.Gauge("applied_index", "Every record up to this index was applied.", s.applied_index);
  out.Gauge("files", "Files of the source in the log.", s.files);
  out.Gauge("pending", "Files that are still to be written.", s.pending);
  out.Gauge("incomplete",
            "Files that are not as in the log, because something is missing or in the way.",
            s.refused);
  out.Counter("written_total", "Files that were written.", s.written);
  out.Counter("bytes_total", "Bytes in the files that were written.", s.bytes);
  out.Counter("deleted_total", "Files that were deleted.", s.deleted);
  return StandbyReport("documents sink", s, AgeSeconds(s.in_sync_us, now_us), config, alarms, out);
}

Component MakeDocuments(const common::AgentConfig& config, FirstStart first,
                        std::function<ComponentReport()> get_rows) {
  const files::SourceOptions& options = config.documents->options;
  const auto source = std::make_shared<documents::DocumentsSource>(
      options, config.nodes, config.log, config.documents->mapping);
  source->description = DescribeDocuments(config);
  source->on_note = LogNotesOf("source " + options.Source());
  const auto run = [source](const std::stop_token& stop) {
    source->Run(stop);
    return Status::Ok();
  };
  const auto report = [=](MetricsPage* page) {
    const documents::SourceStatus status = source->status();
    ComponentReport current = ReportOf(status, options, WallUs(), page);
    current.checked_in = status.checked_in;
    current.on_epoch = [source](uint64_t epoch) { source->NoteEpoch(epoch); };
    return current;
  };
  const auto writer =
      std::make_shared<WriterWatch>(config, options.Source(), first.accept_new_database);
  source->gate = writer;
  Component writing = WriterWatch::Around(writer, {run, report, [source] { source->AskAudit(); }},
                                          [source] { source->Wake(); });
  writing = WithAuditsOwed(std::move(writing), config, options.Source(), options.audit_every_s);
  writing = WithChurnWatch(std::move(writing), config, source.get());
  source->check_space = SpaceCheckForUploads(config);
  source->rows_until_us = [get_rows = std::move(get_rows)] { return get_rows().streamed_us; };
  return WithIncidents(std::move(writing), config, options.Source(), options.incidents);
}

Component MakeDatabaseStandby(const common::AgentConfig& agent) {
  const common::DatabaseStandbyConfig& config = *agent.sink;
  const auto finder = std::make_shared<LogFinder>(agent, config, "sink");
  const auto open =
      [finder](const std::stop_token& stop) -> Result<std::unique_ptr<history::LogReader>> {
    ASSIGN_OR_RETURN(const FoundLog found, finder->Find());
    return std::make_unique<history::LogReader>(found.node, found.status.log(), stop);
  };
  return MakeStandby("sink", config, finder,
                     std::make_shared<restore::DatabaseStandby>(config.dsn, config.source, open));
}

Component MakeDirectoryStandby(const common::AgentConfig& agent) {
  const common::DirectoryStandbyConfig& config = *agent.documents_sink;
  const auto finder = std::make_shared<LogFinder>(agent, config, "documents sink");
  const auto find = [finder, source = config.source, dir = config.options.dir,
                     checked = std::make_shared<bool>()]() -> Result<restore::FoundCapture> {
    ASSIGN_OR_RETURN(const FoundLog log, finder->Find());
    ASSIGN_OR_RETURN(const std::string name, restore::FindCapture(log.status, source));
    if (!*checked) {
      history::LogReader reader(log.node, log.status.log());
      RETURN_IF_ERROR(common::CheckFolderForStandby(&reader, dir));
      *checked = true;
    }
    return restore::FoundCapture{log.node, log.status.log(), name,
                                 [finder] { return finder->Newest(); }};
  };
  return MakeStandby("documents sink", config, finder,
                     std::make_shared<restore::DirectoryStandby>(config.options, find));
}

}  // namespace kembar::agent

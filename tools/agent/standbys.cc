// SPDX-License-Identifier: Apache-2.0
// standbys.cc — see component.h: the two sinks, which keep a warm standby of a database and of a
// directory.
#include <spdlog/spdlog.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cmath>
#include <memory>
#include <string_view>
#include <type_traits>
#include <utility>

#include "node/service/clock.h"
#include "tools/agent/component.h"
#include "tools/client/cluster.h"

namespace kembar::agent {
namespace {

using documents::DirectorySinkStatus;
using restore::SinkStatus;

struct FoundLog {
  std::shared_ptr<client::NodeStubs> node;
  v1::LogStatus status;
};

// Finds the node that a sink reads from. Used by one thread.
class LogFinder {
 public:
  // `who` names the reader in the agent's log messages.
  LogFinder(const AgentConfig& agent, const StandbyConfig& standby, std::string who)
      : cluster_(agent.nodes), log_(agent.log), at_(standby.at), who_(std::move(who)) {}

  // Asks all nodes. Chooses the node `at` if it is reachable, or else the primary or the node with
  // the longest log.
  Result<FoundLog> Find() {
    cluster_.LookOnlyFor(log_);
    RETURN_IF_ERROR(cluster_.Refresh());
    ASSIGN_OR_RETURN(found_log_, cluster_.ResolveLog(log_));
    const client::NodeView* node = at_.empty() ? nullptr : cluster_.Find(at_);
    if (node == nullptr || node->Log(found_log_) == nullptr) node = cluster_.BestReader(found_log_);
    if (node == nullptr) {
      return Status(Code::kUnavailable, "no reachable node holds log " + found_log_);
    }
    if (node->name != node_) {
      spdlog::info("{}: log {} is read at node {}", who_, found_log_, node->name);
    }
    node_ = node->name;
    return FoundLog{cluster_.Stubs(node->address), *node->Log(found_log_)};
  }

  // Asks the chosen node for the index of its last committed record.
  Result<uint64_t> Newest() const {
    const client::NodeView node = cluster_.Ask(node_);
    RETURN_IF_ERROR(node.error);
    const v1::LogStatus* const log = node.Log(found_log_);
    if (log == nullptr) {
      return Status(Code::kUnavailable, "node " + node_ + " does not hold log " + found_log_);
    }
    return log->commit_index();
  }

 private:
  client::Cluster cluster_;
  const std::string log_;
  const std::string at_;
  const std::string who_;
  std::string found_log_;
  std::string node_;  // the name of the chosen one
};

// The alarms that both kinds of standby have: it fails, or lags too much. `lag_s` is infinite while
// the standby is empty.
std::vector<Alarm> StandbyAlarms(std::string_view state, const std::string& error, double lag_s,
                                 const StandbyConfig& config) {
  std::vector<Alarm> alarms;
  if (state == "stopped") alarms.push_back({Condition::kSinkStopped, {error}});
  if (state == "failing") alarms.push_back({Condition::kSinkFails, {error}});
  if (std::isinf(lag_s)) {
    const bool begins = state == "starting" || state == "filling";
    alarms.push_back({begins ? Condition::kStandbyFilling : Condition::kStandbyEmpty});
  } else if (lag_s >= static_cast<double>(config.lag_warn_s)) {
    const bool late = lag_s >= static_cast<double>(config.lag_critical_s);
    alarms.push_back(
        {late ? Condition::kStandbyFarBehind : Condition::kStandbyBehind, {WholeSeconds(lag_s)}});
  }
  return alarms;
}

// Gives the node and the database of this machine priority for CPU and disk. Linux sets both for
// one thread and the threads that it starts. If that is not allowed, the sink still works.
void LowerPriority() {
  constexpr int kNice = 10;
  // The values are those of ioprio_set(2). Some versions of <linux/ioprio.h> are not valid C++.
  constexpr int kWhoProcess = 1, kClassBestEffort = 2, kClassShift = 13;
  const int lowest = kClassBestEffort << kClassShift | 7;
  const bool lowered = setpriority(PRIO_PROCESS, static_cast<id_t>(gettid()), kNice) == 0 &&
                       syscall(SYS_ioprio_set, kWhoProcess, 0, lowest) == 0;
  if (!lowered) spdlog::info("documents sink: it works with normal priority");
}

// What both standbys have in common. `Sink` fills them, and `Config` is a StandbyConfig.
template <class Sink, class Config>
class StandbyComponent : public Component {
 public:
  template <class... Arguments>
  StandbyComponent(std::string name, const AgentConfig& agent, const Config& config,
                   Arguments... of_sink)
      : name_(std::move(name)),
        config_(config),
        alone_(agent.sections() == 1),
        sink_(std::move(of_sink)...) {
    sink_.on_note = LogNotesOf(name_);
  }

  Status Run(const std::stop_token& stop) override {
    if (std::is_same_v<Sink, documents::DirectorySink>) LowerPriority();
    Status ended = sink_.Run(stop).Prepend(name_);
    if (alone_ || ended.ok()) return ended;
    spdlog::error("{}", ended.ToString());
    return {};
  }

  Report Now(MetricsPage* page) const override {
    const auto status = sink_.status();
    const int64_t now_us = WallUs();
    std::vector<Alarm> alarms = SinkAlarms(status, config_, now_us);
    if (page != nullptr) AddSinkMetrics(status, alarms, now_us, page);
    const std::string source = status.source.empty() ? "" : " " + status.source;
    return {name_ + source, status.state, std::move(alarms)};
  }

 private:
  const std::string name_;
  const Config config_;
  const bool alone_;
  Sink sink_;
};

}  // namespace

std::vector<Alarm> SinkAlarms(const SinkStatus& status, const SinkConfig& config, int64_t now_us) {
  std::vector<Alarm> alarms =
      StandbyAlarms(status.state, status.error, status.LagSeconds(now_us), config);
  if (status.refused > 0) {
    alarms.push_back(
        {Condition::kStandbyLeftOut, {std::to_string(status.refused), status.why_refused}});
  }
  // The time since the source committed the log's newest transaction.
  const double quiet = AgeSeconds(status.newest_time_us, now_us);
  if (config.quiet_warn_s > 0 && status.newest_time_us != 0 &&
      quiet >= static_cast<double>(config.quiet_warn_s)) {
    alarms.push_back({Condition::kSourceQuiet, {WholeSeconds(quiet)}});
  }
  return WorstFirst(std::move(alarms));
}

void AddSinkMetrics(const SinkStatus& s, const std::vector<Alarm>& alarms, int64_t now_us,
                    MetricsPage* page) {
  SourceMetrics out("kembar_agent_sink_", s.source, now_us, page);
  out.State(s.state, {"starting", "filling", "following", "failing", "stopped"});
  out.Gauge("lag_seconds", "How far the standby database is behind the log; +Inf: it is empty.",
            std::floor(s.LagSeconds(now_us)));
  out.Gauge("applied_index", "Index of the last record in the standby database; 0: none.",
            s.applied_index);
  out.Gauge("newest_index", "Index of the log's newest transaction, as last read.", s.newest_index);
  out.Gauge("applied_timestamp_seconds",
            "Commit time of the last transaction that was applied; 0: none.",
            static_cast<double>(s.applied_time_us) / 1e6);
  out.Counter("transactions_total", "Transactions that were applied.", s.transactions);
  out.Counter("fillings_total", "Times that the standby database was filled from the beginning.",
              s.fillings);
  out.Alarms(alarms);
}

void AddSinkMetrics(const DirectorySinkStatus& s, const std::vector<Alarm>& alarms, int64_t now_us,
                    MetricsPage* page) {
  SourceMetrics out("kembar_agent_documents_sink_", s.source, now_us, page);
  out.State(s.state, {"starting", "filling", "following", "failing", "stopped"});
  out.Gauge("lag_seconds", "How far the standby directory is behind the log; +Inf: never in sync.",
            std::floor(AgeSeconds(s.level_us, now_us)));
  out.Gauge("applied_index", "Every record up to this index was applied.", s.applied_index);
  out.Gauge("files", "Files of the source in the log.", s.files);
  out.Gauge("pending", "Files that are still to be written.", s.pending);
  out.Gauge("held_deletions", "Deletions that wait for an operator's confirmation.", s.held);
  out.Gauge("incomplete",
            "Files that are not as in the log, because something is missing or in the way.",
            s.refused);
  out.Counter("written_total", "Files that were written.", s.written);
  out.Counter("bytes_total", "Bytes in the files that were written.", s.bytes);
  out.Counter("deleted_total", "Files that were deleted.", s.deleted);
  out.Alarms(alarms);
}

std::vector<Alarm> SinkAlarms(const DirectorySinkStatus& status, const StandbyConfig& config,
                              int64_t now_us) {
  std::vector<Alarm> alarms =
      StandbyAlarms(status.state, status.error, AgeSeconds(status.level_us, now_us), config);
  if (status.held > 0) {
    alarms.push_back({Condition::kStandbyHeld, {std::to_string(status.held)}});
  }
  if (status.refused > 0) {
    alarms.push_back(
        {Condition::kStandbyIncomplete, {std::to_string(status.refused), status.why_refused}});
  }
  return WorstFirst(std::move(alarms));
}

std::shared_ptr<Component> MakeSink(const AgentConfig& agent) {
  const SinkConfig& config = *agent.sink;
  const auto open =
      [finder = std::make_shared<LogFinder>(agent, config, "sink")](
          const std::stop_token& stop) -> Result<std::unique_ptr<restore::LogReader>> {
    ASSIGN_OR_RETURN(const FoundLog found, finder->Find());
    return std::make_unique<restore::LogReader>(found.node, found.status.log(), stop);
  };
  return std::make_shared<StandbyComponent<restore::Sink, SinkConfig>>(
      "sink", agent, config, config.dsn, config.source, open);
}

std::shared_ptr<Component> MakeDocumentsSink(const AgentConfig& agent) {
  const DocumentsSinkConfig& config = *agent.documents_sink;
  const auto find = [finder = std::make_shared<LogFinder>(agent, config, "documents sink"),
                     source = config.source]() -> Result<documents::FoundCapture> {
    ASSIGN_OR_RETURN(FoundLog log, finder->Find());
    documents::FoundCapture found;
    ASSIGN_OR_RETURN(found.source, documents::FindCapture(log.status, source));
    found.node = std::move(log.node);
    found.log = log.status.log();
    found.newest = [finder] { return finder->Newest(); };
    return found;
  };
  return std::make_shared<StandbyComponent<documents::DirectorySink, DocumentsSinkConfig>>(
      "documents sink", agent, config, config.options, find);
}

}  // namespace kembar::agent

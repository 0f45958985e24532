// SPDX-License-Identifier: Apache-2.0
// main.cc — kembar-agent: a daemon that captures a database and files, and fills standbys.

#include <algorithm>
#include <atomic>
#include <map>
#include <memory>
#include <optional>
#include <string_view>
#include <thread>
#include <vector>

#include "node/service/clock.h"
#include "node/service/daemon.h"
#include "node/service/log.h"
#include "node/service/mutex.h"
#include "replicator/health/alarms/alarms.h"
#include "tools/agent/base/reporter.h"
#include "tools/agent/postgres/server/guard.h"
#include "tools/agent/postgres/server/removal.h"
#include "tools/agent/tasks.h"
#include "tools/common/settings/agent_file.h"

namespace kembar::agent {
namespace {

constexpr char kAcceptNewDatabase[] = "--accept-new-database";
constexpr char kGuardOption[] = "--guard";
constexpr char kRemovalOption[] = "--removal";

Result<common::AgentConfig> LoadWithoutMappings(const std::string& file) {
  ASSIGN_OR_RETURN(const std::string text, ReadConfigFile(file));
  ASSIGN_OR_RETURN(common::AgentConfig config, common::ParseConfig(text, file));
  return common::WithDsnsOfService(std::move(config));
}

class AgentDaemon final : public Daemon {
 public:
  // With `only_guards`, the mappings are not read. A mistake in one may be why the agent is dead.
  explicit AgentDaemon(bool only_guards) : only_guards_(only_guards) {}
  ~AgentDaemon() override { (void)Stop(); }

  Status Load(const std::string& file) override {
    ASSIGN_OR_RETURN(config_, only_guards_ ? LoadWithoutMappings(file) : common::LoadConfig(file));
    return {};
  }
  Status Guard() const { return GuardOnce(config_); }
  Status Removal(const std::string& file, const std::string& step) const {
    return PrepareRemoval(config_, file, step);
  }
  std::vector<ConfigTable> Tables() override { return common::AgentTables(&config_); }
  void AddChecks(CheckRun* run) override { AddAgentChecks(config_, run); }
  std::string LogLevel() const override { return config_.log_level; }

  Result<std::string> Start(const std::set<std::string>& options) override {
    RETURN_IF_ERROR(UseTls(config_.tls));
    std::optional<ListeningSocket> socket;
    if (!config_.http.empty()) {
      ASSIGN_OR_RETURN(socket, ListeningSocket::Open(config_.http));
    }
    Apply({}, {.may_refuse = true, .accept_new_database = options.contains(kAcceptNewDatabase)});
    // HTTP starts last, so that every answer includes all components.
    const auto health = [this](const HttpQuery&) { return HealthOf(Reports()); };
    const auto alarms = [this](const HttpQuery&) { return AlarmsJsonOf(Reports()); };
    const auto metrics = [this, name = config_.name](const HttpQuery&) { return Metrics(name); };
    if (socket) {
      ASSIGN_OR_RETURN(http_, HttpServer::Start(*socket, HandlerOfPages({{"/alarms", alarms},
                                                                         {"/healthz", health},
                                                                         {"/metrics", metrics}})));
    }
    return "agent=" + config_.name + " http=" + (http_ ? http_->address() : "-");
  }

  Result<std::vector<std::string>> Reload(const std::string& file) override {
    ASSIGN_OR_RETURN(common::AgentConfig next, common::LoadConfig(file));
    RETURN_IF_ERROR(CheckReload(config_, next));
    std::vector<std::string> fixed = KeepFixed(Tables(), common::AgentTables(&next),
                                               {"agent.nodes", "agent.log", "agent.log_level",
                                                "postgres", "documents", "sink", "documents_sink"});
    Apply(std::exchange(config_, std::move(next)), {});
    return fixed;
  }

  void OnUserSignal() override {
    for (const auto& [section, component] : Components()) component.ask_audit();
  }

  void WaitForParts() override { (void)Reports(); }

  Status Stop() override {
    reporter_ = {};  // this joins the thread
    for (auto& [section, thread] : threads_) thread.request_stop();
    threads_.clear();
    http_.reset();
    const MutexLock lock(&mutex_);
    return failure_;
  }

 private:
  // The sections of the configuration that have a component. Captures are reported first.
  enum class Section : uint8_t { kDocuments, kPostgres, kDirectoryStandby, kDatabaseStandby };

  // Starts, stops or restarts the components for which config_ differs from `before`.
  void Apply(const common::AgentConfig& before, FirstStart first) {
    has_one_section_ = config_.sections() == 1;
    const bool other_log = config_.nodes != before.nodes || config_.log != before.log;
    const auto apply = [&](Section section, const auto& was, const auto& now, const auto& make) {
      if (!other_log && was == now) return;
      Remove(section);
      if (now) Run(section, make(config_));
    };
    apply(Section::kPostgres, before.postgres, config_.postgres,
          [&](const common::AgentConfig& config) { return MakePostgres(config, first); });
    apply(Section::kDocuments, before.documents, config_.documents,
          [&](const common::AgentConfig& config) {
            return MakeDocuments(config, first, [this] { return ReportOfRows(); });
          });
    apply(Section::kDatabaseStandby, before.sink, config_.sink, MakeDatabaseStandby);
    apply(Section::kDirectoryStandby, before.documents_sink, config_.documents_sink,
          MakeDirectoryStandby);
    if (!other_log) return;
    reporter_ = {};  // stop the old reporter first
    reporter_ = std::jthread(ReportToLog, config_, [this] { return Reports(); });
  }

  void Remove(Section section) {
    threads_.erase(section);  // this stops the thread and joins it
    const MutexLock lock(&mutex_);
    components_.erase(section);
  }

  void Run(Section section, const Component& component) {
    threads_[section] = std::jthread([=, this](const std::stop_token& stop) {
      if (const Status ended = component.run(stop); !ended.ok()) OnFailure(section, ended);
    });
    const MutexLock lock(&mutex_);
    components_[section] = component;
  }

  // A standby that has failed must not stop the other components. Its report has an alarm.
  void OnFailure(Section section, const Status& why) {
    if (section != Section::kPostgres && !has_one_section_) {
      LogError("{}", why.ToString());
      return;
    }
    const MutexLock lock(&mutex_);
    if (failure_.ok()) failure_ = why;
    EndDaemon();
  }

  std::map<Section, Component> Components() const {
    const MutexLock lock(&mutex_);
    return components_;
  }

  // Empty if no database is captured.
  ComponentReport ReportOfRows() const {
    const std::map<Section, Component> all = Components();
    MetricsPage unused;
    return all.contains(Section::kPostgres) ? all.at(Section::kPostgres).report(&unused)
                                            : ComponentReport();
  }

  std::vector<ComponentReport> Reports() const {
    std::vector<ComponentReport> reports;
    MetricsPage unused;
    for (const auto& [section, component] : Components()) {
      reports.push_back(component.report(&unused));
    }
    // The first capture's report carries the certificate alarms to all sites.
    std::vector<Alarm> ends = RenewalAlarms({.ca_certificates = CaExpiriesInUse()}, WallUs());
    for (Alarm& alarm : CertificateAlarms(OwnSecondsValid())) ends.push_back(std::move(alarm));
    for (Alarm& alarm : ends) {
      if (!reports.empty()) reports.front().alarms.push_back(std::move(alarm));
    }
    return reports;
  }

  HttpAnswer Metrics(const std::string& agent) const {
    MetricsPage page;
    page.Gauge("kembar_agent_build_info", "Program version; always 1.", 1,
               {{"version", KEMBAR_VERSION}, {"agent", agent}});
    for (const auto& [section, component] : Components()) component.report(&page);
    return {.body = page.Text(), .type = kMetricsType};
  }

  const bool only_guards_;
  common::AgentConfig config_;
  std::atomic<bool> has_one_section_ = false;
  std::unique_ptr<HttpServer> http_;
  mutable Mutex mutex_;
  std::map<Section, Component> components_ GUARDED_BY(mutex_);
  Status failure_ GUARDED_BY(mutex_);  // why the agent had to end
  std::map<Section, std::jthread> threads_;
  std::jthread reporter_;
};

}  // namespace
}  // namespace kembar::agent

int main(int argc, char** argv) {
  kembar::agent::AgentDaemon daemon(std::any_of(argv, argv + argc, [](std::string_view word) {
    return word == kembar::agent::kGuardOption || word.starts_with(kembar::agent::kRemovalOption);
  }));
  return kembar::RunDaemon(
      argc, argv,
      {.name = "kembar-agent",
       .about = "Captures what a PostgreSQL database commits, and a directory of documents, into a "
                "Kembar log; keeps a warm standby of both filled from one. SIGUSR1 asks for an "
                "audit now",
       .reads_all_files = true,
       .options = {{kembar::agent::kAcceptNewDatabase,
                    "Take over the sources of this agent, although the log holds another database "
                    "or directory under their names"}},
       .jobs =
           {{kembar::agent::kGuardOption,
             "Give up the replication slot if its WAL is about to fill the server's disk, and exit",
             [&daemon](const std::string&, const std::string&) { return daemon.Guard(); }},
            {kembar::agent::kRemovalOption,
             "The packages run this before they remove the guard. check: fail if synchronous "
             "commits wait for "
             "the agent. release: drop the replication slot",
             [&daemon](const std::string& file, const std::string& step) {
               return daemon.Removal(file, step);
             },
             "STEP"}}},
      &daemon);
}

// SPDX-License-Identifier: Apache-2.0
// main.cc — kembar-agent: a daemon that captures a database and files, and fills standbys.
#include <array>
#include <map>
#include <memory>
#include <optional>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "node/service/daemon.h"
#include "node/service/http_server.h"
#include "node/service/mutex.h"
#include "replicator/health/alarms.h"
#include "tools/agent/component.h"
#include "tools/agent/config.h"
#include "tools/agent/reporter.h"

namespace kembar::agent {
namespace {

constexpr char kAcceptNewDatabase[] = "--accept-new-database";
constexpr std::array<std::string_view, 4> kSections = {"[postgres]", "[documents]", "[sink]",
                                                       "[documents_sink]"};

HttpAnswer Metrics(const std::string& agent,
                   const std::vector<std::shared_ptr<Component>>& components) {
  MetricsPage page;
  page.Gauge("kembar_agent_build_info", "Program version; always 1.", 1,
             {{"version", KEMBAR_VERSION}, {"agent", agent}});
  for (const auto& component : components) component->Now(&page);
  return {.body = page.Text(), .type = kMetricsType};
}

// The component of one section, and the thread that runs it.
struct Part {
  std::shared_ptr<Component> component;  // null: the configuration lacks the section
  std::jthread thread;
};

Result<std::shared_ptr<Component>> Make(std::string_view section, const AgentConfig& config,
                                        bool accept_new_database) {
  if (section == "[postgres]" && config.postgres) return MakePostgres(config, accept_new_database);
  if (section == "[documents]" && config.documents) return MakeDocuments(config);
  if (section == "[sink]" && config.sink) return MakeSink(config);
  if (section == "[documents_sink]" && config.documents_sink) return MakeDocumentsSink(config);
  return std::shared_ptr<Component>();
}

class AgentDaemon : public Daemon {
 public:
  ~AgentDaemon() override { (void)Stop(); }

  Status Load(const std::string& file) override {
    ASSIGN_OR_RETURN(config_, LoadConfig(file));
    return {};
  }
  std::vector<ConfigTable> Tables() override { return AgentTables(&config_); }
  std::vector<Check> Checks() override { return CheckAgent(config_); }
  std::string LogLevel() const override { return config_.log_level; }

  Result<std::string> Start(const std::set<std::string>& options) override {
    RETURN_IF_ERROR(UseTls(config_.tls));
    std::map<std::string_view, std::shared_ptr<Component>> components;
    for (const std::string_view section : kSections) {
      ASSIGN_OR_RETURN(components[section],
                       Make(section, config_, options.contains(kAcceptNewDatabase)));
    }
    std::optional<ListeningSocket> socket;
    if (!config_.http.empty()) {
      ASSIGN_OR_RETURN(socket, ListeningSocket::Open(config_.http));
    }
    for (const auto& [section, component] : components) Run(section, component);
    // HTTP starts last, so that every answer includes all components.
    if (socket) {
      http_ =
          HttpServer::Start(*std::move(socket),
                            {{"/healthz", [this](const HttpQuery&) { return HealthOf(Reports()); }},
                             {"/metrics", [this, name = config_.name](const HttpQuery&) {
                                return Metrics(name, Components());
                              }}});
    }
    StartReporter();
    return "agent=" + config_.name + " http=" + (http_ ? http_->address() : "-");
  }

  // Restarts only the components whose sections have changed.
  Result<std::vector<std::string>> Reload(const std::string& file) override {
    ASSIGN_OR_RETURN(AgentConfig next, LoadConfig(file));
    std::vector<std::string> fixed = KeepFixed(config_, &next);
    std::map<std::string_view, std::shared_ptr<Component>> changed;
    for (const std::string_view section : kSections) {
      if (SameSection(section, config_, next)) continue;
      ASSIGN_OR_RETURN(changed[section], Make(section, next, false));
    }
    const bool other_nodes = next.nodes != config_.nodes || next.log != config_.log;
    config_ = std::move(next);
    for (const auto& [section, component] : changed) Run(section, component);
    if (other_nodes) StartReporter();
    return fixed;
  }

  void OnUserSignal() override {
    for (const auto& component : Components()) component->AskAudit();
  }

  void WaitForParts() override { (void)Reports(); }

  Status Stop() override {
    reporter_ = {};  // this joins the thread
    {
      const MutexLock lock(&mutex_);  // all components stop at the same time
      for (auto& [section, part] : parts_) part.thread.request_stop();
    }
    for (const std::string_view section : kSections) Run(section, nullptr);
    http_.reset();
    const MutexLock lock(&mutex_);
    return failure_;
  }

 private:
  // Stops the section's previous component, and runs the new one.
  void Run(std::string_view section, const std::shared_ptr<Component>& component) {
    Part before;
    {
      const MutexLock lock(&mutex_);
      std::swap(before, parts_[section]);
    }
    before.thread = {};  // this joins the thread
    if (component == nullptr) return;
    std::jthread thread([this, component](const std::stop_token& stop) {
      if (const Status ended = component->Run(stop); !ended.ok()) EndBecauseOf(ended);
    });
    const MutexLock lock(&mutex_);
    parts_[section] = {component, std::move(thread)};
  }

  void StartReporter() {
    reporter_ = {};  // stop the old reporter first
    reporter_ = std::jthread([this, options = LogClient::Options{.nodes = config_.nodes,
                                                                 .log = config_.log,
                                                                 .source = "agent/" + config_.name,
                                                                 .timeout = client::Millis(3'000)}](
                                 const std::stop_token& stop) {
      ReportToLog(
          options, [this] { return Reports(); }, stop);
    });
  }

  std::vector<std::shared_ptr<Component>> Components() const {
    const MutexLock lock(&mutex_);
    std::vector<std::shared_ptr<Component>> components;
    for (const auto& [section, part] : parts_) {
      if (part.component != nullptr) components.push_back(part.component);
    }
    return components;
  }

  std::vector<Report> Reports() const {
    std::vector<Report> reports;
    for (const auto& component : Components()) reports.push_back(component->Now(nullptr));
    // The first capture's report carries the certificate alarms to all sites.
    for (Alarm& alarm : CertificateAlarms(OwnSecondsValid())) {
      if (!reports.empty()) reports.front().alarms.push_back(std::move(alarm));
    }
    return reports;
  }

  void EndBecauseOf(const Status& why) {
    {
      const MutexLock lock(&mutex_);
      if (failure_.ok()) failure_ = why;
    }
    EndDaemon();
  }

  AgentConfig config_;
  std::unique_ptr<HttpServer> http_;
  mutable Mutex mutex_;
  std::map<std::string_view, Part> parts_ GUARDED_BY(mutex_);  // by section
  Status failure_ GUARDED_BY(mutex_);  // of the first component that had to stop
  std::jthread reporter_;
};

}  // namespace
}  // namespace kembar::agent

int main(int argc, char** argv) {
  kembar::agent::AgentDaemon daemon;
  return kembar::RunDaemon(
      argc, argv,
      {.name = "kembar-agent",
       .about = "Captures what a PostgreSQL database commits, and a directory of documents, into a "
                "Kembar log; keeps a warm standby of both filled from one. SIGUSR1 asks for an "
                "audit now",
       .options = {{kembar::agent::kAcceptNewDatabase,
                    "Capture although the log holds another database under this name"}}},
      &daemon);
}

// SPDX-License-Identifier: Apache-2.0
// component.h — the four tasks of an agent: it captures a database or a directory, or fills a
// standby of one.
//
// Each component works on a thread of its own and can report its state at any time. Main, /healthz
// and /metrics know only this interface. docs/agent.md lists every metric and alarm.
#pragma once

#include <functional>
#include <initializer_list>
#include <memory>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "node/service/checks.h"
#include "node/service/http_server.h"
#include "node/service/metrics_page.h"
#include "replicator/base/status.h"
#include "replicator/health/conditions.h"
#include "tools/agent/config.h"
#include "tools/documents/directory_sink.h"
#include "tools/documents/source.h"
#include "tools/restore/sink.h"

namespace kembar::agent {

struct Report {
  std::string component;  // "source postgres/epns_prod"
  std::string state;
  std::vector<Alarm> alarms;  // the worst first
  // Only a capture sets the following fields. The reporter writes them into the log.
  std::string source = {};  // "postgres/epns_prod"
  int64_t progress_us = 0;  // when it last made progress; 0: it has not yet
  int64_t every_s = 0;      // how often it makes progress when all is well
};

// Adds the metrics of one component to a page. All names begin with `prefix`, and all samples have
// the label `source`.
class SourceMetrics {
 public:
  SourceMetrics(std::string prefix, const std::string& source, int64_t now_us, MetricsPage* page)
      : prefix_(std::move(prefix)), labels_({{"source", source}}), now_us_(now_us), page_(page) {}

  void Gauge(const std::string& name, const char* help, auto value) {
    page_->Gauge(prefix_ + name, help, value, labels_);
  }
  void Counter(const std::string& name, const char* help, uint64_t value) {
    page_->Counter(prefix_ + name, help, value, labels_);
  }
  // Adds a gauge with the seconds since `then_us`; +Inf if that time is 0 (never).
  void Age(const std::string& name, const char* help, int64_t then_us) {
    Gauge(name, help, AgeSeconds(then_us, now_us_));
  }
  // Adds a sample for each of `states`. The sample of the current state is 1.
  void State(const std::string& now, std::initializer_list<const char*> states);
  // Adds the number of alarms of each severity.
  void Alarms(const std::vector<Alarm>& alarms);

 private:
  const std::string prefix_;
  const MetricsPage::Labels labels_;
  const int64_t now_us_;
  MetricsPage* const page_;
};

class Component {
 public:
  virtual ~Component() = default;

  // Works until `stop`. An error ends the whole agent. Problems that may disappear are retried, and
  // appear in the report meanwhile.
  virtual Status Run(const std::stop_token& stop) = 0;

  // Any thread may call the functions below at any time. Now also adds metrics to `page`, unless
  // `page` is null.
  virtual Report Now(MetricsPage* page) const = 0;
  // Asks for an audit now. A component without audits ignores it.
  virtual void AskAudit() {}
};

// Each function creates a component from its section of the configuration, which must exist.
//
// [postgres] captures a database. When a session fails, the next one starts after a growing pause.
// The agent ends only if the first session finds an error that no retry can solve: a wrong
// configuration, or another database under the same name (unless `accept_new_database`).
std::shared_ptr<Component> MakePostgres(const AgentConfig& config, bool accept_new_database);
// [documents] captures a directory. kInvalid: a pattern in it is wrong.
Result<std::shared_ptr<Component>> MakeDocuments(const AgentConfig& config);
// [sink] keeps a warm standby database, [documents_sink] a directory. If a sink cannot continue, an
// agent that does nothing else ends. Any other agent continues and raises an alarm.
std::shared_ptr<Component> MakeSink(const AgentConfig& config);
std::shared_ptr<Component> MakeDocumentsSink(const AgentConfig& config);

// Return the alarms that follow from `status`, the worst first. These functions are pure.
std::vector<Alarm> DocumentsAlarms(const documents::SourceStatus& status,
                                   const documents::SourceOptions& options, int64_t now_us);
std::vector<Alarm> SinkAlarms(const restore::SinkStatus& status, const SinkConfig& config,
                              int64_t now_us);
std::vector<Alarm> SinkAlarms(const documents::DirectorySinkStatus& status,
                              const StandbyConfig& config, int64_t now_us);

// These functions only add metrics to `page`.
void AddDocumentsMetrics(const documents::SourceStatus& status, const std::vector<Alarm>& alarms,
                         int64_t now_us, MetricsPage* page);
void AddSinkMetrics(const restore::SinkStatus& status, const std::vector<Alarm>& alarms,
                    int64_t now_us, MetricsPage* page);
void AddSinkMetrics(const documents::DirectorySinkStatus& status, const std::vector<Alarm>& alarms,
                    int64_t now_us, MetricsPage* page);

// What `kembar-agent --check` tests: certificate, nodes, log, clocks, database, uploads directory,
// and the standbys. UseTls must not have been called before.
std::vector<Check> CheckAgent(const AgentConfig& config);

// The answer of /healthz: 503 when an alarm is critical.
HttpAnswer HealthOf(const std::vector<Report>& reports);
// Adds alarms if the last audit found differences, and if the next one is overdue. `audit_us` is
// when the last one began (0: there was none yet).
void AddAuditAlarms(uint64_t differences, int64_t audit_us, int64_t every_s, int64_t now_us,
                    std::vector<Alarm>* alarms);
// Returns a function that writes a note of the component `who` into the program's log: good news as
// information, bad news as a warning.
std::function<void(bool good, const std::string& text)> LogNotesOf(std::string who);
// Whole seconds without a fraction, such as "17".
inline std::string WholeSeconds(double seconds) {
  return std::to_string(static_cast<int64_t>(seconds));
}

}  // namespace kembar::agent

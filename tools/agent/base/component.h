// SPDX-License-Identifier: Apache-2.0
// component.h — the interface of an agent's tasks: each runs, and reports its state.
//
// Each component works on a thread of its own and can report its state at any time. Main, /healthz
// and /metrics know only this interface. docs/reference/monitoring.md lists every metric and alarm.
#pragma once

#include <functional>
#include <initializer_list>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "node/service/daemon.h"
#include "node/service/http_server.h"
#include "node/service/metrics_page.h"
#include "replicator/health/conditions/conditions.h"
#include "replicator/health/conditions/gaps.h"
#include "replicator/health/evidence/doubt.h"
#include "replicator/health/evidence/reports.h"
#include "replicator/health/evidence/upload_backlog.h"
#include "tools/common/settings/agent_config.h"

namespace kembar::agent {

// What the cross check adds to the report of a capture (cross_checker.h).
struct CheckedCapture {
  LastWrite wrote;
  SourceDoubt doubt;
};

struct ComponentReport {
  std::string component;  // its name, such as "source postgres/epns_prod"
  std::string state;
  std::vector<Alarm> alarms;  // the worst first
  // Only a capture sets the following fields. The reporter writes them into the log.
  std::string source = {};  // the source's name, such as "postgres/epns_prod"
  int64_t progress_us = 0;  // when it last made progress; 0: it has not yet
  int64_t every_s = 0;      // how often it makes progress when all is well
  // The log has all that the source accepted before this time; 0: this process knows no such time.
  int64_t captured_us = 0;
  // The same for what a database streams. It is set only while that works.
  std::optional<int64_t> streamed_us = {};
  // A new primary may lack the last records. So `captured_us` holds only in the epoch `checked_in`.
  // `on_epoch` asks the capture to check its position in the log for a later one.
  uint64_t checked_in = 0;
  std::function<void(uint64_t epoch)> on_epoch = {};
  int64_t slack_s = 0;  // how far that time may be behind when all is well
  uint64_t work = 0;    // changes whenever data was recorded
  // Rows or files that the initial sync has recorded, and how many there are (0: not known).
  uint64_t copied = 0, to_copy = 0;
  std::string waits_for = {};  // the file that holds `captured_us` back; percent-encoded
  int64_t departed_us = 0;     // as in CaptureReport
  UploadBacklog backlog = {};
  bool backlog_unknown = false;  // this process has not scanned the folder yet
  std::optional<FillProgress> fill = {};
  // Only a standby sets this, to "database" or "documents". It sets `every_s`, too.
  std::string standby = {};
  bool undecided = false;  // a capture that does not know yet whether it is its source's writer
  // A capture of a database sets this. While tables are not captured, it learns which of them a
  // person has accepted, so that they do not hold its recovery point back.
  std::function<void(AcceptedGaps)> on_accepted = {};
  // When it was last sure whether SPSE is blocked, by the steady clock. Unset: it never was.
  std::optional<int64_t> sure_ms = {};
  std::optional<CheckedCapture> checked = {};  // the reporter sets it; unset: the last one holds
};

struct Component {
  // Works until `stop`, or until an error that no retry can solve. Problems that may disappear are
  // retried, and appear in the report meanwhile.
  std::function<Status(const std::stop_token& stop)> run;
  // Returns the current state, and adds the metrics to `page`. Any thread may call it.
  std::function<ComponentReport(MetricsPage* page)> report;
  // Asks for an audit now. Any thread may call it.
  std::function<void()> ask_audit = [] {};
};

// These options apply only from the program's start until the database is first streamed.
struct FirstStart {
  bool may_refuse = false;           // a wrong setup ends the agent
  bool accept_new_database = false;  // the agent takes its sources, whatever the log holds
};

// A capture counts the period of its audits from its own start. This asks for its first audit when
// that is due by the log, and raises the alarm if none comes. So a server that restarts every day
// has audits too.
Component WithAuditsOwed(Component capture, const common::AgentConfig& config,
                         const std::string& source, int64_t every_s);

// Returns the answer of /healthz. Its status is 503 when an alarm is critical.
HttpAnswer HealthOf(const std::vector<ComponentReport>& reports);
// Returns the answer of /alarms: the same alarms as JSON (docs/reference/monitoring.md).
HttpAnswer AlarmsJsonOf(const std::vector<ComponentReport>& reports);

// Adds the metrics of one component to a page. All names begin with `prefix`, and all samples have
// the label `source`.
struct SourceMetrics {
  std::string prefix;
  std::string source;
  int64_t now_us;
  MetricsPage* page;

  void Gauge(const std::string& name, const char* help, auto value) const {
    page->Gauge(prefix + name, help, value, {{"source", source}});
  }
  void Counter(const std::string& name, const char* help, uint64_t value) const {
    page->Counter(prefix + name, help, value, {{"source", source}});
  }
  // Adds a gauge with the seconds since `then_us`; +Inf if that time is 0 (never).
  void Age(const std::string& name, const char* help, int64_t then_us) const {
    Gauge(name, help, AgeSeconds(then_us, now_us));
  }
  // Adds the number of alarms of each severity, and a sample for each of `states`.
  void Health(const ComponentReport& report, std::initializer_list<const char*> states) const;
};

// Adds alarms if the last audit found differences, and if the next one is overdue. `audit_us` is
// when the last one began, or since when the first is owed (0: that is not known).
void AddAuditAlarms(uint64_t differences, int64_t audit_us, int64_t every_s, int64_t now_us,
                    std::vector<Alarm>* alarms);
// The alarm of a folder whose recovery point is too old. `slack_s` is as in ComponentReport.
std::optional<Alarm> FolderBehindAlarm(double age_s, int64_t slack_s, Cause cause);
// Whether this alarm reports harm to the database's server. HarmAlarms raises these.
bool IsHarm(Condition condition);
// Formats seconds without a fraction, such as "17". An infinite age becomes "inf".
std::string WholeSeconds(double seconds);

}  // namespace kembar::agent

// SPDX-License-Identifier: Apache-2.0
// reporter.h — writes the state of this agent into the log, so that the nodes of all sites know its
// recovery point, and raise its alarms.
//
// The reporter has its own thread, because a capture that hangs or restarts cannot report that. It
// writes a capture's progress and recovery point as "progress/SOURCE"; a node measures the time
// since then. When it can, it writes the reports of both captures as one record, because these
// records are most of what an idle office writes. It writes lasting alarms as "trouble/SOURCE", and
// deletes that item when all is well. A warm standby has one item "standby/…" for its sign of life
// and its alarms.
//
// While the log takes no records, the alarms about harm to the database's server go to the nodes
// directly. That is when they matter most.
//
// A report inside the record of the other capture is "carried". A "doubt" (SourceDoubt) means that
// bids have only their rows or only their files; its `limit_us` caps the recovery point.
//
// Thread-safety: none.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "kembar/v1/log.pb.h"
#include "replicator/health/evidence/reports.h"
#include "tools/agent/base/component.h"

namespace kembar::agent {

// The time of one poll, by both clocks.
struct PollTime {
  int64_t wall_us = 0;
  int64_t mono_ms = 0;
};

// Decides what must be written about one capture or standby. It is pure, so that tests can run it.
class ReportScheduler {
 public:
  // Takes what the log holds of a capture: the payloads of "trouble/SOURCE" (empty: there is none)
  // and of "progress/SOURCE". Call it again when it is not known which records have arrived.
  void Load(const std::string& trouble, const std::optional<std::string>& progress, PollTime now);
  // Takes only the first of these. The next poll corrects it, if the capture has other alarms.
  void TakeRecorded(std::string trouble) { recorded_ = std::move(trouble); }
  // Whether the log names this capture, so that the nodes wait for its recovery point.
  bool known() const { return has_progress_ || !recorded_.empty(); }
  // Whether the log names this capture, and its initial sync is finished.
  bool IsSynced(const ComponentReport& report) const {
    return has_progress_ && (until_us_ != 0 || report.captured_us != 0);
  }

  // These return the records to append, and assume from now on that they were written.
  std::vector<v1::Draft> Poll(const ComponentReport& report, PollTime now);
  std::vector<v1::Draft> PollStandby(const std::string& item, const ComponentReport& report,
                                     PollTime now);
  std::optional<v1::Draft> LastPoll(const ComponentReport& report,
                                    PollTime now);  // before the agent ends

  struct Capture {
    ReportScheduler* scheduler;
    const ComponentReport* report;
  };
  // Poll, for the two captures of one agent. One record may carry both reports.
  static std::vector<v1::Draft> PollBoth(Capture files, Capture rows, PollTime now);
  // The log may have lost the records behind the newest recovery point. The next Load takes its
  // own.
  void ForgetRecoveryPoint() { until_us_ = 0; }

 private:
  // Returns the alarms that have lasted long enough to be reported.
  std::vector<Alarm> Lasting(const ComponentReport& report, int64_t now_us);
  void AddTrouble(const ComponentReport& report, PollTime now, std::vector<v1::Draft>* drafts);
  CaptureReport NoteWritten(const ComponentReport& report, PollTime now);
  v1::Draft Progress(const ComponentReport& report, PollTime now,
                     const CarriedReports& carried = {});
  void NoteRecoveryPoint(const ComponentReport& report, PollTime now);
  bool IsProgressDue(const ComponentReport& report, PollTime now) const;
  bool IsBacklogDue(const UploadBacklog& backlog, int64_t waited_ms) const;
  bool HasNews(const ComponentReport& report) const;
  bool MayBeCarried(PollTime now) const;
  bool HasDoubtChanged() const;

  std::map<Condition, int64_t> since_us_;  // when each alarm began
  std::string recorded_;                   // the alarms, as the log has them
  int64_t trouble_written_ms_ = 0;
  bool has_progress_ = false;
  int64_t progress_us_ = 0;            // the last progress that was written
  std::optional<int64_t> written_ms_;  // when the last progress or sign of life was written
  int64_t own_us_ = 0;                 // when the last progress was a record of its own
  // The newest recovery point, by the wall clock and by the steady one.
  int64_t until_us_ = 0, until_ms_ = 0;
  int64_t departed_us_ = 0;  // as in CaptureReport
  CheckedCapture checked_;
  CaptureReport written_;
  uint64_t work_ = 0;
  int64_t worked_us_ = 0;  // when data was last recorded that the next recovery point should cover
};

// Calls `get_reports` every second until `stop`, and writes its reports to the log.
void ReportToLog(const std::stop_token& stop, const common::AgentConfig& config,
                 const std::function<std::vector<ComponentReport>()>& get_reports);

// Makes every node that answers raise these alarms of a capture for a few minutes. No alarms: ends
// those of the last call. An error: no node has taken them.
Status RaiseAtNodes(const common::AgentConfig& config, const std::string& source,
                    const std::vector<Alarm>& alarms);

}  // namespace kembar::agent

// SPDX-License-Identifier: Apache-2.0
// reporter.h — writes the state of this agent's captures into the log, so that the nodes of all
// sites raise their alarms.
//
// The reporter has its own thread, because a capture that hangs or restarts cannot report that. It
// writes a capture's progress as "progress/SOURCE"; a node measures the time since then. It writes
// lasting alarms as "trouble/SOURCE", and deletes that item when all is well.
//
// Thread-safety: none.
#pragma once

#include <functional>
#include <map>
#include <stop_token>
#include <string>
#include <vector>

#include "kembar/v1/log.pb.h"
#include "tools/agent/component.h"

namespace kembar::agent {

// Decides what must be written about one capture. It is pure, so that tests can run it.
class ReportDiary {
 public:
  // `recorded` is the payload of the item "trouble/SOURCE" in the log; empty: there is none.
  ReportDiary(const std::string& source, const std::string& recorded);

  // Returns the records to append, and assumes from now on that they were written.
  std::vector<v1::Draft> Look(const Report& report, int64_t now_us);

 private:
  std::string TroubleOf(const Report& report, int64_t now_us);

  std::map<Condition, int64_t> since_us_;  // when each alarm began
  std::string recorded_;
  int64_t trouble_written_us_ = 0;
  int64_t progress_us_ = 0;  // the last progress that was written
};

// Calls `look` every second until `stop`, and writes its reports to the log.
void ReportToLog(const std::stop_token& stop, const AgentConfig& config,
                 const std::function<std::vector<Report>()>& look);

}  // namespace kembar::agent

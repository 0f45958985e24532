// SPDX-License-Identifier: Apache-2.0
// cross_checker.h — feeds the log's new records to the cross check of each capture of this agent
// (replicator/health/evidence/cross_check.h), and finds the application's last write.
//
// It reads the log and not the captures, because the other capture may run on another server. The
// reporter calls it before it writes a report, so a report never covers a record that is unchecked.
// The newest report is all that a restarted agent needs.
//
// Thread-safety: none; it belongs to the reporter's thread.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "tools/agent/base/component.h"
#include "tools/agent/base/log_client.h"
#include "tools/agent/base/log_tail.h"

namespace kembar::agent {

class CrossChecker {
 public:
  explicit CrossChecker(const common::AgentConfig& config);
  ~CrossChecker();

  // Sets ComponentReport::checked for each capture. If the log cannot be read to its end now, it
  // clears ComponentReport::captured_us instead, so that the recovery point waits.
  void Check(LogClient* log, std::vector<ComponentReport>* reports);
  // Call it instead while this agent writes no source. Another agent may do so meanwhile.
  void Forget();

 private:
  class Witness;

  Status Follow(history::LogReader* log, const std::vector<ComponentReport>& reports);
  Status ReadToEnd(history::LogReader* log);

  const common::AgentConfig& config_;
  std::map<std::string, std::unique_ptr<Witness>> witnesses_;  // by source
  LastRead end_;
  int64_t read_ms_ = 0;  // when the end was last reached, by the steady clock; 0: it must be read
};

}  // namespace kembar::agent

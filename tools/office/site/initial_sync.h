// SPDX-License-Identifier: Apache-2.0
// initial_sync.h — the progress of the local agent's initial sync, read from its metrics.
//
// Pure, except FetchInitialSyncStatus and WatchInitialSync.
#pragma once

#include <cstdint>
#include <string>

#include "replicator/base/status.h"
#include "tools/common/client/audience.h"

namespace kembar::office {

// What there is to copy. The numbers of the database are estimates.
struct InitialSyncSize {
  uint64_t rows = 0, row_bytes = 0;
  uint64_t files = 0, file_bytes = 0;
  bool in_log = false;  // the log has it all, as after a takeover, so the agent only compares
};

struct InitialSyncStatus {
  bool has_rows = false, has_files = false;  // which sources the running agent has
  // A source that the agent does not have counts as finished.
  bool rows_finished = true, files_finished = true;
  uint64_t rows = 0;   // that the running copy has read
  uint64_t files = 0;  // in the log
  // Sent by this process of the agent.
  uint64_t new_files = 0, new_bytes = 0;
  std::string alarm = {}, advice = {};  // the first critical alarm; empty: there is none
  std::string command = {};             // with which that advice ends; may be empty
  bool is_initial_sync = false;         // the agent says that the log has never had everything

  bool finished() const { return rows_finished && files_finished; }
};

// Reads the pages /metrics and /alarms of an agent.
InitialSyncStatus ParseInitialSyncStatus(const std::string& metrics, const std::string& alarms);
// kUnavailable: no agent answers at this address.
Result<InitialSyncStatus> FetchInitialSyncStatus(const std::string& http);

// The part of the work that is done, from 0 to 1. It is 1 only when the copy is finished.
double ShareSynced(const InitialSyncSize& amount, const InitialSyncStatus& state);
// One line with the progress and the time left. `elapsed_ms` ago, the share was `first_share`.
Msg InitialSyncProgressText(const InitialSyncSize& amount, const InitialSyncStatus& state,
                            double first_share, int64_t elapsed_ms);

// Shows the progress until the copy is finished. It fails if the agent is gone,
// or if it has a critical alarm and gets no further.
Result<InitialSyncStatus> WatchInitialSync(const std::string& http, const InitialSyncSize& amount,
                                           client::Audience* audience);

}  // namespace kembar::office

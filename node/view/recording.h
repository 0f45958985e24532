// SPDX-License-Identifier: Apache-2.0
// recording.h — the gaps in the capture of a source, current and earlier.
//
// A gap starts at the capture's recovery point, whatever holds it back. But while an ordinary
// backlog moves, and during the initial sync, the source counts as recorded for as long as the
// agent reports.
//
// Thread-safety: any thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "node/service/mutex.h"
#include "replicator/health/alarms/alarms.h"
#include "replicator/log/store.h"

namespace kembar {

inline constexpr int64_t kOutageLasts = INT64_MAX;

// The present state of a capture, as the verdict has it. A later one of this list is worse.
enum class RecordingState : uint8_t { kCurrent, kBacklog, kNoRecoveryPoint, kInterrupted };
RecordingState RecordingStateOf(const PartProof& capture);

struct RecordingGap {
  int64_t start_us = 0;
  int64_t end_us = kOutageLasts;
  uint64_t as_of = 0;  // the report that has the recovery point of its start
};

struct GapQuery {
  std::string source;
  int64_t since_us = 0;                  // a gap that has ended earlier need not be found
  int64_t threshold_us = 0;              // a gap that has ended counts if it was longer,
  std::vector<uint64_t> failovers = {};  // or if it has one of these last records of a primary
};

// Remembers what it has read, so that a repeated question costs only the new reports.
class RecordingHistory {
 public:
  Result<std::optional<RecordingGap>> LatestGap(const Store& store, const std::string& log,
                                                const LogFacts& facts, const GapQuery& query);

 private:
  using LogAndSource = std::pair<std::string, std::string>;
  // What one report says. Times are by the clock of the primary that took it.
  struct Progress {
    uint64_t index = 0;  // 0: there is no report
    int64_t time_us = 0;
    int64_t recorded_us = 0;  // the source counts as recorded up to this time
    int64_t backlog_ms = -1;
    // "Doubted": the agent has seen bids with only their rows or only their files (SourceDoubt).
    bool doubted = false;  // SPSE may work elsewhere, so an earlier backlog excuses nothing
  };
  struct Searched {
    std::string history;  // the rest is valid while this stays the same
    int64_t since_us = 0;
    uint64_t to = 0;  // `gap` is the latest before this report
    std::optional<RecordingGap> gap = {};
  };
  class Search;

  static Result<Progress> ReadProgress(const Store& store, const std::string& log,
                                       const std::string& source, uint64_t as_of);

  Mutex mutex_;
  std::map<LogAndSource, Searched> searched_ GUARDED_BY(mutex_);
};

}  // namespace kembar

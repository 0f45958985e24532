// SPDX-License-Identifier: Apache-2.0
// stats.h — the statistics of the source `postgres`, for metrics and alarms.
//
// Thread-safety: StatsBoard may be used from many threads; the rest are values.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "node/service/mutex.h"
#include "tools/agent/component.h"
#include "tools/agent/config.h"

namespace kembar::agent {

// A table that should be captured but is not up to date in the log.
struct LeftOutTable {
  std::string why;
  int64_t since_us = 0;
  bool passes = false;  // the cause is temporary, such as a lock: no alarm at first
};

struct SourceStats {
  std::string state = "starting";  // "starting", "copying", "streaming", "waiting", "stopped"
  // Why the last attempt ended. Only progress clears it; a new session alone does not.
  std::string trouble;

  // Times are microseconds since 1970 UTC; 0: never.
  int64_t started_us = 0;
  int64_t progress_us = 0;       // the lag last shrank, or the log was in sync
  int64_t failing_since_us = 0;  // the first failure since then
  int64_t caught_up_us = 0;      // everything that the server had written then is in the log
  int64_t committed_us = 0;      // commit time of the last transaction in the log
  bool canary_on = false;
  std::string canary_why_off;
  // When a canary last reached the log, or else when the first was written. 0: none is expected.
  int64_t canary_us = 0;
  int64_t server_seen_us = 0;

  uint64_t retained_wal_bytes = 0;
  std::optional<uint64_t> wal_disk_free_bytes;  // nothing: not known
  uint64_t lag_bytes = 0;
  bool synchronous = false;

  uint64_t rows = 0;
  uint64_t transactions = 0;
  uint64_t batches = 0;
  std::map<std::string, uint64_t> unmapped;  // by table
  uint64_t incomplete = 0;
  uint64_t reconnects = 0;
  uint64_t slots_lost = 0;
  uint64_t reconciliations = 0;
  uint64_t reconciled_rows = 0;

  int64_t audit_us = 0;
  uint64_t audit_differences = 0;  // of the last audit
  uint64_t audit_repaired = 0;     // rows that all audits have repaired

  std::map<std::string, LeftOutTable> not_captured;  // by table
  std::string schema_trouble;                        // why the schema is not captured; empty: it is
  std::string waits_for;                             // open transactions, which hold up a copy

  // The highest LSN that the capture has reached. Repeating earlier work is not progress.
  uint64_t reached_lsn = 0;
  uint64_t copy_steps = 0;  // of the current copy

  void NoteProgress(int64_t now_us) {
    progress_us = now_us;
    failing_since_us = 0;
    trouble.clear();
  }
  void Failed(const std::string& why, int64_t now_us) {
    if (failing_since_us == 0) failing_since_us = now_us;
    trouble = why;
  }
};

// When the capture last made progress from end to end. The canary must have arrived, too.
int64_t ProgressUs(const SourceStats& stats, const PostgresConfig& config);

// Returns the alarms that follow from `stats`, the worst first.
std::vector<Alarm> Alarms(const SourceStats& stats, const PostgresConfig& config, int64_t now_us);
void AddMetrics(const SourceStats& stats, const std::string& source,
                const std::vector<Alarm>& alarms, int64_t now_us, MetricsPage* page);

class StatsBoard {
 public:
  SourceStats Read() const {
    const MutexLock lock(&mutex_);
    return stats_;
  }
  void Update(const std::function<void(SourceStats*)>& change) {
    const MutexLock lock(&mutex_);
    change(&stats_);
  }

 private:
  mutable Mutex mutex_;
  SourceStats stats_ GUARDED_BY(mutex_);
};

}  // namespace kembar::agent

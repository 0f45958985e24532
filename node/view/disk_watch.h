// SPDX-License-Identifier: Apache-2.0
// disk_watch.h — checks how full the disk is, as a whole and for each log, and remembers what was
// free on each of the last days (in a file of the data directory).
//
// Thread-safety: one thread calls Look; the rest may be called from any thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "node/service/mutex.h"
#include "replicator/base/status.h"
#include "replicator/health/disk_space.h"

namespace kembar {

// The logs that accept no new data, and why.
std::map<std::string, std::string> RefusedLogs(const DiskUse& space);

class DiskWatch {
 public:
  // If the history cannot be read, it starts empty.
  explicit DiskWatch(const std::string& dir);

  // Look returns true if the node or some log has begun or ceased to be refused. The sizes of the
  // logs are measured every few seconds, and when much was written.
  using MeasureFn = std::function<Result<std::map<std::string, uint64_t>>()>;
  bool Look(const DiskLimits& limits, const Result<uint64_t>& free, const MeasureFn& measure_logs);
  DiskUse Space() const;

 private:
  void Remember(uint64_t free_bytes);

  const std::string file_;
  int64_t measure_at_ms_ = 0;           // only Look's thread uses these three
  uint64_t measured_free_ = 0;          // what was free when the logs were measured
  std::map<int64_t, uint64_t> by_day_;  // free bytes
  mutable Mutex mutex_;
  DiskUse space_ GUARDED_BY(mutex_);
};

}  // namespace kembar

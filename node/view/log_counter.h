// SPDX-License-Identifier: Apache-2.0
// log_counter.h — counts the packages of one log by their state. It updates their summaries, and
// judges them from memory against what this site and the others hold.
//
// Thread-safety: any thread. Counts run one at a time.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "node/service/mutex.h"
#include "node/view/count_basis.h"
#include "node/view/summary_updater.h"
#include "replicator/core/replica.h"
#include "replicator/health/alarms/alarms.h"

namespace kembar {

struct LogCount {
  PackageCounts counts;
  CountBasis basis;
  int64_t cpu_us = 0;
};

class LogCounter {
 public:
  // The stores must outlive this object. For `certified`, see LogReadContext.
  LogCounter(const Store* store, SummaryStore* summaries, const std::string& log, bool certified)
      : store_(*store), updater_(store, summaries, log, certified, [this] { return !closed_; }) {}

  // Returns nothing if the last count is still right. `loose_pause_factor`: see SummaryUpdater.
  Result<std::optional<LogCount>> Count(const ReplicaStatus& status, CountInputs inputs,
                                        SummaryChanges changes, int64_t loose_pause_factor);
  // Cancels a running count, and waits for its end. Nothing is stored after this.
  void Close();

 private:
  struct Lacks {
    std::vector<NameId> marks;  // see PackageInfo::lacks
    uint64_t since = 0;         // the log had so many records when they last changed
  };

  Status JudgePackages(const ReplicaStatus& status, InventoryScope scope) REQUIRES(mutex_);

  const Store& store_;
  std::atomic<bool> closed_ = false;

  Mutex mutex_;  // held during a count
  SummaryUpdater updater_ GUARDED_BY(mutex_);
  InventoryScope judged_ GUARDED_BY(mutex_);
  PackageRules rules_ GUARDED_BY(mutex_);
  PackageCounts states_ GUARDED_BY(mutex_);  // in the scope `judged_`, without loose rows and files
  std::map<std::string, Lacks> lacks_ GUARDED_BY(mutex_);
  bool flawed_ GUARDED_BY(mutex_) = false;    // a package lacks a document, or waits for one
  bool arriving_ GUARDED_BY(mutex_) = false;  // time alone can make a package incomplete
};

}  // namespace kembar

// SPDX-License-Identifier: Apache-2.0
// follower.h — the thread that reads the records of each log once, up to its local index, and gives
// them to all folds (replicator/log/fold.h).
//
// Folds that have reached the same record share one read. A fold that is further behind is served
// separately until it has caught up. When a log was truncated, its folds are rewound. A damaged
// record is given as an empty frame, so that it does not hide the records after it; the store notes
// the damage, which raises the alarm. When a log was
// removed from this node, all folds forget it, on a thread of its own. The folds of a log wait
// while its index is being made.
//
// Thread-safety: Start and Stop are for one thread, the others for any. Folds are called on the
// follower's thread, except for Forget.
#pragma once

#include <cstdint>
#include <future>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "node/engine/engine.h"
#include "node/service/mutex.h"
#include "node/service/workers.h"
#include "replicator/core/catch_up_priority.h"
#include "replicator/log/fold.h"

namespace kembar {

struct CommitFollowerOptions {
  int64_t turn_ms = 50;  // pause between two checks for committed records
  // If a log was truncated and has grown to the same length again, it looks unchanged. So its root
  // is compared this often in any case.
  int64_t compare_ms = 10'000;
  size_t read_bytes = size_t{4} << 20;   // bytes of records that are given to a fold at once
  const Fold* needs_no_index = nullptr;  // this fold goes on while an index is being made
  const Fold* needs_commit = nullptr;    // this fold gets only committed records
};

class CommitFollower {
 public:
  // The engine and the folds must outlive this object.
  CommitFollower(Engine* engine, std::vector<Fold*> folds, CommitFollowerOptions options = {})
      : engine_(engine), folds_(std::move(folds)), options_(options) {}

  void Start();
  void Stop();  // the destructor calls this, too

  // Rewinds the folds of this log at the next turn, because records were repaired.
  void Reread(const std::string& log);

  // Returns why the folds of this log make no progress, or OK.
  Status status(const std::string& log) const;

 private:
  void Run();
  Status BeginRemovals();
  Status FinishRemovals(const std::vector<std::string>& logs);
  bool YieldsToCatchUp(const std::string& log, uint64_t commit);
  Result<bool> Turn(const std::string& log, bool compare);
  Result<uint64_t> PositionOf(Fold* fold, const std::string& log, uint64_t commit, bool compare);
  Result<std::vector<SharedBatch>> Read(const std::string& log, uint64_t from,
                                        uint64_t commit) const;

  Engine* const engine_;
  const std::vector<Fold*> folds_;
  const CommitFollowerOptions options_;
  // Used by the follower's thread only.
  std::map<std::string, bool> due_;  // logs for the next turn; true: their roots are compared, too
  uint64_t seen_ = 0;                // the cursor for LogsSince
  std::set<std::pair<std::string, Fold*>> to_rewind_;
  std::map<std::string, CatchUpPriority> catch_up_priorities_;  // by log
  int64_t compare_at_ms_ = 0;     // when roots are compared next; monotonic clock
  std::future<Status> removing_;  // FinishRemovals runs on its own thread, because it may take long
  Status removal_;                // the last result of FinishRemovals

  mutable Mutex mutex_;
  std::map<std::string, Status> failed_ GUARDED_BY(mutex_);  // by log
  std::set<std::string> reread_ GUARDED_BY(mutex_);
  EventLoop thread_{"kembar-follower"};
};

}  // namespace kembar

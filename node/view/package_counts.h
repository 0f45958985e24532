// SPDX-License-Identifier: Apache-2.0
// package_counts.h — the fold that keeps the package summaries of all logs up to date, and counts
// how many packages of each log are in each state at this site.
//
// The follower only notes which packages the records touch. A pool of threads makes the counts
// (log_counter.h), in the order that the CountScheduler chooses. Two kinds of count are urgent,
// because the verdict depends on them: the first after a start, and the one after an initial sync
// or a catch-up. A caller that finds any other count out of date requests a new one.
//
// Thread-safety: Counts, CountsNow and Uncounted may be called from any thread, Start and Stop from
// one. The follower calls the methods of Fold.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "node/engine/engine.h"
#include "node/service/mutex.h"
#include "node/service/workers.h"
#include "node/view/log_counter.h"
#include "replicator/core/count_scheduler.h"
#include "replicator/log/fold.h"

namespace kembar {

struct PackageCounterOptions {
  // What the ledgers here and those of other nodes say about a log's documents; may be empty.
  std::function<DocumentsHere(const std::string& log)> documents;
  std::function<PeerHoldings(const std::string& log)> peer_holdings;
  bool certified = false;         // see LogReadContext
  int64_t pause_ms = 1'000;       // how often each log is checked for changes
  int64_t pause_factor = 50;      // see CountSchedulerOptions
  int64_t wait_ms = 500;          // how long CountsNow waits for a count
  int64_t burst_ms = 500;         // the CPU budget for the requests of callers
  size_t first_threads = 1;       // how many large logs are counted at once
  uint64_t long_records = 2'000;  // see CountSchedulerOptions
};

class PackageCounter final : public Fold {
 public:
  // The engine and the summaries must outlive this object.
  PackageCounter(Engine* engine, SummaryStore* summaries, PackageCounterOptions options);
  ~PackageCounter() override { Stop(); }

  void Start();
  void Stop();

  // Logs that have not been counted yet are left out.
  std::map<std::string, PackageCounts> Counts() const;
  // The same for these logs. This call waits briefly for the counts that are out of date, so that
  // they change together with the verdict. A count that is still out of date says so.
  std::map<std::string, PackageCounts> CountsNow(const Engine::Statuses& logs);
  // The logs that were there at the start and have not been counted up to their end, and those
  // whose count has failed. A log that is created later begins empty, so it is not among these.
  std::set<std::string> Uncounted() const;

  Applied applied(const std::string& log) const override;
  Status Apply(const std::string& log, std::span<const RecordView> records,
               const Applied& end) override;
  Status Rewind(const std::string& log, const Applied& committed) override;
  Status Forget(const std::string& log) override;

 private:
  // All times are monotonic.
  struct Log {
    std::shared_ptr<LogCounter> counter;  // a job keeps it alive if the log is removed
    SummaryChanges changes;               // since the last count began
    uint64_t taken_to = 0;                // that count covers the records up to this one
    CountMarks marks;
    uint64_t first_end = UINT64_MAX;          // its end at the start; a count of less is not enough
    std::shared_ptr<const LogCount> last;     // null: there is none, or it has failed
    int64_t last_us = 0;                      // when the status for `last` was read
    bool fell_behind = false;                 // see CountBasis::IsOvertaken
    std::optional<int64_t> awaited_until_us;  // callers wait until then for a count that is due
    std::string error;                        // the one that was logged last

    uint64_t Backlog() const;  // how many records the next count must read
  };
  struct TimedStatuses {
    Engine::Statuses logs;
    int64_t read_us = 0;
  };
  struct Reviewed {
    PackageCounts counts;
    bool overtaken = false;  // see CountBasis::IsOvertaken
  };

  Log& AddLog(const std::string& name) REQUIRES(mutex_);
  // Tells the scheduler what the follower has changed.
  void Followed(const std::string& name, const Log& log) REQUIRES(mutex_);
  CountInputs InputsOf(const std::string& name, const ReplicaStatus& status, uint64_t as_of,
                       const CountMarks& marks) const EXCLUDES(mutex_);
  // Compares the last count of a log with the present. Nothing: there is none. A count that began
  // after `asked_us` is new enough for its caller.
  std::optional<Reviewed> Review(const std::string& name, const ReplicaStatus& status,
                                 int64_t asked_us = INT64_MAX) EXCLUDES(mutex_);
  // Asks the scheduler for a count now. Returns false if it refuses.
  bool Expedite(const std::string& name, bool urgent) EXCLUDES(mutex_);
  void AwaitCount(const std::string& name) EXCLUDES(mutex_);

  // Each thread of the pool runs this until Stop.
  void Work() EXCLUDES(mutex_);
  // Expedites the counts that have become urgent during a long pause.
  void ReviewPausing(const std::vector<std::string>& names) EXCLUDES(mutex_);
  // Statuses that are new enough for this job. Null: the log was removed, or the engine stops.
  std::shared_ptr<const TimedStatuses> StatusesFor(const CountScheduler::Job& job) EXCLUDES(mutex_);
  // Returns nothing if the log cannot be counted yet, or if its last count is still right.
  Result<std::optional<LogCount>> Count(const std::string& name, ReplicaStatus status,
                                        LogCounter* counter) EXCLUDES(mutex_);
  void Run(const CountScheduler::Job& job, LogCounter* counter) EXCLUDES(mutex_);
  // Null if the log of this counter was removed.
  Log* Find(const std::string& name, const LogCounter* counter) REQUIRES(mutex_);

  Engine* const engine_;
  SummaryStore* const summaries_;
  const PackageCounterOptions options_;

  mutable Mutex mutex_;
  CountScheduler scheduler_ GUARDED_BY(mutex_);  // it knows the same logs as `logs_`
  std::map<std::string, Log> logs_ GUARDED_BY(mutex_);
  std::set<std::string> uncounted_ GUARDED_BY(mutex_);
  // Routine jobs share these, because each request interrupts the engine.
  std::shared_ptr<const TimedStatuses> statuses_ GUARDED_BY(mutex_);
  int64_t review_us_ GUARDED_BY(mutex_) = 0;  // when ReviewPausing runs next
  bool stopping_ GUARDED_BY(mutex_) = false;
  CondVar job_due_, job_ended_;
  Workers pool_;
};

}  // namespace kembar

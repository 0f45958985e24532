// SPDX-License-Identifier: Apache-2.0
// count_scheduler.h — decides which log's packages a node counts next.
//
// All logs wait in one queue, ordered by due time, for one pool of threads. There are four rules:
//
// 1. After a count, a log pauses in proportion to the CPU time that it has used. Routine counts run
//    one after the other, each followed by a short pause, so that their load is spread.
// 2. A count that the verdict depends on is due at once, the smallest first. So is a short count
//    that a caller requests, as long as the CPU budget for requests lasts.
// 3. The last free thread is reserved for counts that are much smaller than a running one. So a
//    large log never blocks the small ones.
// 4. A long count is postponed while an initial sync keeps adding records, because its result would
//    be out of date at once.
//
// Pure. Times are microseconds of a monotonic clock. Thread-safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <vector>

namespace kembar {

struct CountSchedulerOptions {
  int64_t interval_us = 1'000'000;  // how often a log is checked for changes
  int64_t pause_factor = 50;        // the pause after a count, as a multiple of its time
  int64_t burst_us = 500'000;       // the CPU budget for requests; it refills by `pause_factor`
  size_t threads = 2;               // at least two
  uint64_t long_records = 2'000;    // a count is long if it must read so many records
};

class CountScheduler {
 public:
  // A log that is due waits at most so long for the counts and pauses of other logs.
  static constexpr int64_t kDelayMaxUs = 2'000'000;

  struct Job {
    std::string log;
    bool expedited = false;  // somebody waits for it
  };

  CountScheduler(const CountSchedulerOptions& options, int64_t now_us)
      : options_(options), origin_us_(now_us) {}

  // Sets how many records the next count of the log must read. An unknown log is added, and is due
  // at once. The other methods take only known logs.
  void SetBacklog(const std::string& log, uint64_t records);
  // Takes any log. If its job is running, Finish must not be called for it.
  void Remove(const std::string& log);

  // Makes the log due at once. If its job is running, another one follows.
  void Expedite(const std::string& log);
  // The same for a caller. Returns false if the count is long, or if the budget is used up.
  bool Request(const std::string& log, int64_t now_us);
  // Whether one of these two still waits for its job to begin.
  bool IsExpedited(const std::string& log) const;
  // An initial sync has just added records to the log. A long routine count then waits until the
  // sync stalls. No package is complete before all rows have come, but files complete one after the
  // other. So for files it waits at most a minute after the last count, or that count's full pause.
  enum class Sync : uint8_t { kOfRows, kOfFiles };
  void Postpone(const std::string& log, int64_t now_us, Sync sync);

  // The job that begins now, if there is one. Each log has at most one job at a time.
  std::optional<Job> Next(int64_t now_us);
  // When Next will have a job, if no other method is called until then. INT64_MAX: never.
  int64_t NextUs() const;
  // Ends the log's job. No `cpu_us`: nothing had changed, so nothing was counted.
  void Finish(const std::string& log, int64_t now_us, std::optional<int64_t> cpu_us);

  // The logs that will still be pausing after kDelayMaxUs.
  std::vector<std::string> Pausing(int64_t now_us) const;
  // When the current interval began. Logs become due only then, so they can share one status.
  int64_t IntervalStartUs(int64_t now_us) const;

 private:
  enum class Priority : uint8_t { kRoutine, kRequested, kUrgent };
  struct Log {
    Priority priority = Priority::kUrgent;
    int64_t due_us = 0;  // of its next routine count
    int64_t postponed_max_us = 0;
    uint64_t backlog = 0;
    int64_t took_us = 0;  // the wall time of its last job; 0 if that has counted nothing
  };
  struct Running {
    Priority priority = Priority::kRoutine;
    uint64_t backlog = 0;
    int64_t begun_us = 0;
  };
  using QueueKey = std::tuple<int64_t, uint64_t, std::string>;  // due time, backlog and name

  QueueKey KeyOf(const std::string& log) const;
  // Changes a log, and moves it to its new position in the queue.
  void Update(const std::string& log, const std::function<void(Log&)>& change);
  // The first log in the queue that a free thread may take. Null: there is none.
  const QueueKey* First() const;
  int64_t StartUs(const QueueKey& key) const;
  int64_t PauseUs(int64_t cpu_us) const;

  const CountSchedulerOptions options_;
  const int64_t origin_us_;
  std::map<std::string, Log> logs_;
  // A priority queue. A key is computed from its Log, so a queued log changes only through Update.
  std::set<QueueKey> queue_;  // all logs that are not running
  std::map<std::string, Running> running_;
  int64_t took_us_ = 0;          // the sum of Log::took_us
  int64_t paused_until_us_ = 0;  // the end of the short pause after the last routine count
  int64_t budget_full_us_ = 0;   // when the budget for requests is full again
};

}  // namespace kembar

// SPDX-License-Identifier: Apache-2.0
// package_counts.h — how many packages of each log are in each state here, for metrics.
//
// The counter remembers which documents each package needs. When records come, only their packages
// are read again. When other sites or documents change, the packages are judged again from memory.
// Records that concern no package cost next to nothing.
//
// The first count after a start or a truncation reads the living items of the whole log. Verdicts
// wait for the counts after a start, so several threads make them without a pause. A pause after
// every other count keeps the load small. The pauses of one round over all logs share one budget.
// The long pause after a large log holds up no small one, and no log whose index has become ready.
// Neither does its count: that runs on another thread, and short counts of other logs go on.
// When a catch-up or a first copy ends, its log is counted at once. Daily work causes at most one
// such count after each other one, so it at most doubles the load.
//
// Memory: about 150 bytes for each package and 24 for each document that it needs.
//
// Thread-safety: Counts, CountsNow and MayLack may be called from any thread, Start and Stop from
// one. The follower calls the methods of Fold.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_set>
#include <utility>
#include <vector>

#include "node/engine/engine.h"
#include "node/service/mutex.h"
#include "node/service/workers.h"
#include "node/view/count_basis.h"
#include "replicator/content/first_copies.h"
#include "replicator/content/inventory.h"
#include "replicator/health/alarms.h"
#include "replicator/log/fold.h"

namespace kembar {

struct PackageCounterOptions {
  // What the ledgers here and those of other nodes say about a log's documents; may be empty.
  std::function<DocumentsHere(const std::string& log)> documents;
  std::function<Told(const std::string& log)> told;
  int64_t pause_ms = 1'000;  // the pause between two rounds over all logs
  // The pause after any count, as a multiple of the time that the count took.
  int64_t pause_factor = 50;
  int64_t wait_ms = 500;     // how long after the end of a catch-up CountsNow waits for the count
  size_t first_threads = 1;  // how many logs are counted at once after a start
  // A count that must read so many records is a long one. Each may be a package of its own.
  uint64_t long_records = 2'000;
};

class PackageCounter final : public Fold {
 public:
  // The engine must outlive this object.
  PackageCounter(Engine* engine, PackageCounterOptions options)
      : engine_(engine), options_(std::move(options)) {}
  ~PackageCounter() override { Stop(); }

  void Start();
  void Stop();

  // Logs that have not been counted yet are left out.
  std::map<std::string, PackageCounts> Counts() const;
  // The same for these logs, and each count says whether it is out of date. If a catch-up has just
  // ended, this call waits a moment, so that the count changes together with the verdict.
  std::map<std::string, PackageCounts> CountsNow(const Engine::Statuses& logs);
  // The logs that were there at the start and have not been counted up to their end, and those
  // whose count has failed. A log that is created later begins empty, so it is not among these.
  std::set<std::string> Uncounted() const;
  // The only packages that may have missing documents in this scope. Nothing: any may, because the
  // counter is busy, or its count is far from that moment.
  std::optional<PackageNames> MayLack(const InventoryScope& scope);

  Applied applied(const std::string& log) const override;
  Status Apply(const std::string& log, std::span<const RecordView> records,
               const Applied& end) override;
  Status Rewind(const std::string& log, const Applied& committed) override;
  Status Forget(const std::string& log) override;

 private:
  // What has changed in a log since it was counted.
  struct Changes {
    Applied applied;
    CountMarks marks;  // they outlast a count
    bool all = true;   // nothing has been counted yet, or the log was truncated
    PackageNames packages;
    std::unordered_set<NameId> names;  // documents and holders; any package may lead to them
    bool assignment = false;           // the way in which documents are assigned may be another
    bool loose = false;                // rows or documents without a package have changed

    void Add(const RecordView& record);
  };
  struct Package {
    uint64_t last_index = 0;
    uint64_t items = 0, documents = 0;
    NeededDocuments needed;
    std::vector<NameId> lacks;  // see PackageInfo
    uint64_t lacks_since = 0;   // the log had so many records when they last changed
  };
  // What is known about a log. Used by the counter's thread only, or by one that it waits for.
  struct Log {
    std::map<std::string, Package> packages;
    InventoryScope judged;
    PackageCounts states;   // of `packages` in the scope `judged`, without the loose ones
    uint64_t needs_to = 0;  // no package needs a later record
    bool flawed = false;    // one of them may be flawed
    Assignment assignment = Assignment::kNotNeeded;
    FirstCopies unfinished;
    uint64_t first_end = UINT64_MAX;  // its end at the start; a count of less is not enough
    PackageNames arriving;            // time alone can make these incomplete
    uint64_t numbered_rows = 0;  // rows of tables of files, which belong to packages by numbers
    uint64_t loose_rows = 0, loose_documents = 0;  // rows and documents without a package
    int64_t loose_next_us = 0;                     // when to count the loose ones again; monotonic
    bool loose_changed = true;                     // since they were counted
    int64_t rested_us = 0;  // from then on it need not wait for the pause of another log
    std::string told;       // the error that was logged last
  };

  struct LastCount {
    PackageCounts counts;
    std::shared_ptr<const CountBasis> basis;
    bool fell_behind = false;  // see CountBasis::IsOvertaken
  };
  using Instant = std::chrono::steady_clock::time_point;

  CountSight SightOf(const std::string& name, const ReplicaStatus& status,
                     const Changes& changes) const;
  // The last count of a log, and whether it is overtaken. Nothing: there is none.
  std::optional<std::pair<PackageCounts, bool>> Review(const std::string& name,
                                                       const ReplicaStatus& status);
  // Has the log counted without a pause. Returns until when a caller may wait for that.
  Instant Hurry(const std::string& name);
  void EndHurry(const std::string& name);
  // The logs that need not wait for a pause or a count of another log.
  Engine::Statuses DueLogs();
  bool MayTakeLong(const std::string& name) const;
  // CountOrForget, by CountAside if other logs could have to wait for it.
  bool CountFairly(const std::string& name, ReplicaStatus status);
  // Has these logs counted by another thread. Until that ends, it makes the short counts that are
  // due.
  void CountAside(std::set<std::string> names, const std::function<void()>& count);
  // Counts the next log of this round that has changed, then pauses.
  void Run();
  // Pauses until then. A long pause still counts the logs that need not wait for it.
  void RestUntil(Instant end);
  // Whether the first count of this log can be made now.
  bool AwaitsFirstCount(const std::string& name) const;
  // Counts the logs of this round for which a verdict waits.
  void CountAwaited();
  // Counts one log, and deals with a failure. False: there was nothing to do.
  bool CountOrForget(const std::string& name, ReplicaStatus status, Log* log);
  // False: nothing has changed, so nothing was counted.
  Result<bool> Count(const std::string& name, ReplicaStatus status, Log* log);
  // Reads the packages again that lack files of new rows, or have lacked them.
  Status FindArriving(const ReplicaStatus& status, InventoryScope scope, Log* log) const;
  static PackageCounts CountStates(const InventoryScope& scope, const Log& log);
  static void Take(const PackageInfo& package, uint64_t as_of, Log* log);
  // How long to rest after a count that took this time.
  int64_t RestUs(int64_t took_us);
  // The packages that may be different after these changes.
  static PackageNames Touched(const Changes& changes, const Log& log);
  // False: the changes have touched no package.
  Result<bool> ReadAgain(const Changes& changes, const InventoryScope& scope, Log* log) const;
  std::optional<PackageNames> FindSuspects(const InventoryScope& scope) const;
  // Adds the rows and documents that belong to no package. There may be many, so they are counted
  // less often.
  Status AddLoose(const std::string& name, Log* log, PackageCounts* counts) const;
  Status CountLoose(const std::string& name, const PackageCounts& counts, Log* log) const;

  Engine* const engine_;
  const PackageCounterOptions options_;
  std::map<std::string, Log> logs_;  // used by the counter's thread only
  // The logs that are left in this round; counter's thread only. Their states are read together,
  // because each request interrupts the engine.
  std::map<std::string, ReplicaStatus> round_;
  int64_t round_took_us_ = 0, round_rested_us_ = 0;  // counter's thread only
  int64_t loose_pause_factor_ = 0;                   // it is set when a round begins
  int64_t log_count_ = 1;                            // and so is this
  Instant looked_;  // when all logs were last looked at; counter's thread only
  std::atomic<bool> stopping_{false};

  mutable Mutex mutex_;
  std::map<std::string, Changes> changes_ GUARDED_BY(mutex_);
  std::map<std::string, LastCount> counts_ GUARDED_BY(mutex_);
  std::map<std::string, Instant> hurried_ GUARDED_BY(mutex_);  // see Hurry
  CondVar hurry_ended_;
  std::set<std::string> aside_ GUARDED_BY(mutex_);  // another thread uses their entries of `logs_`
  std::set<std::string> uncounted_ GUARDED_BY(mutex_);
  EventLoop thread_{"kembar-packages"};
};

}  // namespace kembar

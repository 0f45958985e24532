// SPDX-License-Identifier: Apache-2.0
#include "node/view/package_counts.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "node/service/clock.h"
#include "node/service/log.h"

namespace kembar {
namespace {

// The pause after a count of loose rows, as a multiple of its time: at least, and for each log.
constexpr int64_t kLoosePauseFactor = 200;
constexpr int64_t kLoosePauseFactorOfALog = 10;

// One more thread stays free for small logs.
size_t CountingThreads(const PackageCounterOptions& options) { return options.first_threads + 1; }

std::chrono::steady_clock::time_point SteadyTimeOfUs(int64_t mono_us) {
  return std::chrono::steady_clock::time_point(std::chrono::microseconds(mono_us));
}

// Whether the next count must summarize or load all packages.
bool TouchesAllSummaries(const SummaryChanges& changes) {
  return changes.base != SummaryChanges::Base::kMemory || changes.touched.touches_all();
}

}  // namespace

PackageCounter::PackageCounter(Engine* engine, SummaryStore* summaries,
                               PackageCounterOptions options)
    : engine_(engine),
      summaries_(summaries),
      options_(std::move(options)),
      scheduler_({.interval_us = options_.pause_ms * 1'000,
                  .pause_factor = options_.pause_factor,
                  .burst_us = options_.burst_ms * 1'000,
                  .threads = CountingThreads(options_),
                  .long_records = options_.long_records},
                 MonoUs()),
      pool_("kembar-packages", CountingThreads(options_)) {}

void PackageCounter::Start() {
  const std::vector<std::string> logs = engine_->Logs();
  {
    const MutexLock lock(&mutex_);
    uncounted_ = {logs.begin(), logs.end()};
  }
  for (size_t i = 0; i < CountingThreads(options_); ++i) pool_.Run([this] { Work(); });
}

void PackageCounter::Stop() {
  std::vector<std::shared_ptr<LogCounter>> counters;
  {
    const MutexLock lock(&mutex_);
    stopping_ = true;
    counters.reserve(logs_.size());
    for (const auto& [name, log] : logs_) counters.push_back(log.counter);
  }
  job_due_.NotifyAll();
  job_ended_.NotifyAll();
  for (const auto& counter : counters) counter->Close();
  pool_.Stop();
}

// ---- Following the logs ------------------------------------------------------------------------

Applied PackageCounter::applied(const std::string& log) const {
  const MutexLock lock(&mutex_);
  const auto known = logs_.find(log);
  return known == logs_.end() ? Applied() : known->second.changes.applied;
}

Status PackageCounter::Apply(const std::string& log, std::span<const RecordView> records,
                             const Applied& end) {
  const MutexLock lock(&mutex_);
  Log& known = AddLog(log);
  const CountMarks before = known.marks;
  for (const RecordView& record : records) {
    known.marks.Add(record);
    known.changes.Add(record);
  }
  known.changes.applied = end;
  Followed(log, known);
  if (known.last == nullptr) return {};
  const CountBasis& basis = known.last->basis;
  // While an initial sync adds rows or files, a count would be out of date at once, so it waits.
  if (known.marks.row != before.row && basis.SyncOfRowsGoesOn(known.marks)) {
    scheduler_.Postpone(log, MonoUs(), CountScheduler::Sync::kOfRows);
  } else if (known.marks.package != before.package && basis.InitialSyncGoesOn(known.marks)) {
    scheduler_.Postpone(log, MonoUs(), CountScheduler::Sync::kOfFiles);
  }
  return {};
}

// The first call after a start continues from the stored summaries. Any later one follows a
// truncation or a repair, so they may be wrong.
Status PackageCounter::Rewind(const std::string& log, const Applied& committed) {
  SummaryChanges changes{committed};
  SummaryTable table(summaries_, log);
  if (applied(log) == Applied()) {
    ASSIGN_OR_RETURN(const auto header, table.Header());
    ASSIGN_OR_RETURN(const bool matches, header ? header->Matches(*engine_->store(), log) : false);
    if (header && matches && !header->damaged) {
      changes = {header->applied, SummaryChanges::Base::kStored};
    }
  }
  if (changes.base == SummaryChanges::Base::kNothing) RETURN_IF_ERROR(table.Drop());
  const MutexLock lock(&mutex_);
  Log& known = AddLog(log);
  known.marks = CountMarks::Unread(changes.applied.index);
  known.changes = std::move(changes);
  Followed(log, known);
  return {};
}

Status PackageCounter::Forget(const std::string& log) {
  MutexLock lock(&mutex_);
  const auto removed = logs_.extract(log);
  scheduler_.Remove(log);
  uncounted_.erase(log);
  lock.Unlock();
  job_ended_.NotifyAll();
  if (removed) removed.mapped().counter->Close();
  RETURN_IF_ERROR(summaries_->DropSummaries(log));
  return summaries_->SyncSummaries();
}

PackageCounter::Log& PackageCounter::AddLog(const std::string& name) {
  Log& log = logs_[name];
  if (log.counter == nullptr) {
    log.counter =
        std::make_shared<LogCounter>(engine_->store(), summaries_, name, options_.certified);
  }
  return log;
}

void PackageCounter::Followed(const std::string& name, const Log& log) {
  scheduler_.SetBacklog(name, log.Backlog());
  // The first count may be running already. One that has failed is repeated only after a pause.
  const bool begun =
      log.changes.base == SummaryChanges::Base::kMemory && log.taken_to >= log.first_end;
  if (uncounted_.contains(name) && !begun && log.error.empty()) scheduler_.Expedite(name);
  if (scheduler_.IsExpedited(name)) job_due_.NotifyOne();
}

uint64_t PackageCounter::Log::Backlog() const {
  const uint64_t counted = last == nullptr || TouchesAllSummaries(changes) ? 0 : last->counts.as_of;
  return changes.applied.index - std::min(counted, changes.applied.index);
}

// ---- Answering callers -------------------------------------------------------------------------

std::map<std::string, PackageCounts> PackageCounter::Counts() const {
  const MutexLock lock(&mutex_);
  std::map<std::string, PackageCounts> counts;
  for (const auto& [name, log] : logs_) {
    if (log.last != nullptr) counts[name] = log.last->counts;
  }
  return counts;
}

std::map<std::string, PackageCounts> PackageCounter::CountsNow(const Engine::Statuses& logs) {
  std::map<std::string, PackageCounts> counts;
  std::vector<std::string> awaited;
  const int64_t asked_us = MonoUs();
  for (const auto& [name, status] : logs) {
    const std::optional<Reviewed> last = Review(name, status);
    if (!last) continue;
    if ((last->overtaken || last->counts.outdated) && Expedite(name, last->overtaken)) {
      awaited.push_back(name);
    } else {
      counts[name] = last->counts;
    }
  }
  for (const std::string& name : awaited) {
    AwaitCount(name);
    if (const auto last = Review(name, logs.at(name), asked_us)) counts[name] = last->counts;
  }
  return counts;
}

std::set<std::string> PackageCounter::Uncounted() const {
  const MutexLock lock(&mutex_);
  return uncounted_;
}

CountInputs PackageCounter::InputsOf(const std::string& name, const ReplicaStatus& status,
                                     uint64_t as_of, const CountMarks& marks) const {
  return {
      .scope = {.log = name,
                .as_of = as_of,
                .others = OtherSitesOf(
                    status, options_.peer_holdings ? options_.peer_holdings(name) : PeerHoldings()),
                .documents = options_.documents ? options_.documents(name) : DocumentsHere(),
                .mark_lacks = true},
      .marks = marks,
      .local_index = status.local_index(),
      .catches_up = status.role == Role::kMirror && status.state == LogState::kCatchingUp};
}

std::optional<PackageCounter::Reviewed> PackageCounter::Review(const std::string& name,
                                                               const ReplicaStatus& status,
                                                               int64_t asked_us) {
  MutexLock lock(&mutex_);
  const auto known = logs_.find(name);
  if (known == logs_.end() || known->second.last == nullptr) return std::nullopt;
  const Log& log = known->second;
  const std::shared_ptr<const LogCount> last = log.last;
  const uint64_t as_of = log.changes.applied.index;
  const CountMarks marks = log.marks;
  const bool all = TouchesAllSummaries(log.changes), fell_behind = log.fell_behind;
  const bool new_enough = log.last_us > asked_us;
  lock.Unlock();
  const CountInputs now = InputsOf(name, status, as_of, marks);
  if (now.IsFarBehind()) {
    const MutexLock again(&mutex_);
    if (logs_.contains(name)) logs_.at(name).fell_behind = true;
  }
  PackageCounts counts = last->counts;
  // A new recovery point of the documents may pass the row of a file that has not arrived.
  const bool overdue = counts.arriving > 0 && now.marks.files_copied > counts.as_of;
  // A count that began after the caller asked is new enough, unless the follower itself lags.
  counts.outdated = new_enough ? now.FollowerLags() : all || overdue || last->basis.IsOutdated(now);
  return Reviewed{std::move(counts), last->basis.IsOvertaken(now, fell_behind)};
}

// All callers share one count and one deadline, so a long count delays only the first ones.
bool PackageCounter::Expedite(const std::string& name, bool urgent) {
  const MutexLock lock(&mutex_);
  const auto known = logs_.find(name);
  if (known == logs_.end() || stopping_) return false;
  if (known->second.awaited_until_us) return true;
  const int64_t now_us = MonoUs();
  if (urgent) {
    scheduler_.Expedite(name);
  } else if (!scheduler_.Request(name, now_us)) {
    return false;
  }
  known->second.awaited_until_us = now_us + options_.wait_ms * 1'000;
  job_due_.NotifyOne();
  return true;
}

void PackageCounter::AwaitCount(const std::string& name) {
  MutexLock lock(&mutex_);
  const auto known = logs_.find(name);
  if (known == logs_.end()) return;
  const std::optional<int64_t> until_us = known->second.awaited_until_us;
  if (!until_us) return;
  while (!stopping_ && logs_.contains(name) && logs_.at(name).awaited_until_us == until_us) {
    if (!job_ended_.WaitUntil(&lock, SteadyTimeOfUs(*until_us))) return;
  }
}

// ---- Counting ----------------------------------------------------------------------------------

void PackageCounter::Work() {
  MutexLock lock(&mutex_);
  while (!stopping_) {
    const int64_t now_us = MonoUs();
    if (now_us >= review_us_) {
      review_us_ = now_us + CountScheduler::kDelayMaxUs;
      const std::vector<std::string> pausing = scheduler_.Pausing(now_us);
      lock.Unlock();
      ReviewPausing(pausing);
      lock.Lock();
    } else if (const std::optional<CountScheduler::Job> job = scheduler_.Next(now_us)) {
      if (scheduler_.NextUs() <= now_us) job_due_.NotifyOne();
      const std::shared_ptr<LogCounter> counter = logs_.at(job->log).counter;
      lock.Unlock();
      Run(*job, counter.get());
      lock.Lock();
    } else {
      job_due_.WaitUntil(&lock, SteadyTimeOfUs(std::min(scheduler_.NextUs(), review_us_)));
    }
  }
}

void PackageCounter::ReviewPausing(const std::vector<std::string>& names) {
  if (names.empty()) return;
  const Result<Engine::Statuses> statuses = engine_->ReadStatus({});
  if (!statuses.ok()) return;  // the engine stops
  for (const std::string& name : names) {
    if (!statuses->contains(name)) continue;
    const std::optional<Reviewed> last = Review(name, statuses->at(name));
    if (last && last->overtaken) Expedite(name, /*urgent=*/true);
  }
}

std::shared_ptr<const PackageCounter::TimedStatuses> PackageCounter::StatusesFor(
    const CountScheduler::Job& job) {
  const int64_t now_us = MonoUs();
  if (!job.expedited) {
    const MutexLock lock(&mutex_);
    if (statuses_ && statuses_->read_us >= scheduler_.IntervalStartUs(now_us)) return statuses_;
  }
  Result<Engine::Statuses> read = engine_->ReadStatus(job.expedited ? job.log : std::string());
  if (!read.ok()) return nullptr;
  auto statuses = std::make_shared<const TimedStatuses>(TimedStatuses{*std::move(read), now_us});
  if (!job.expedited) {
    const MutexLock lock(&mutex_);
    statuses_ = statuses;
  }
  return statuses;
}

void PackageCounter::Run(const CountScheduler::Job& job, LogCounter* counter) {
  const std::string& name = job.log;
  const int64_t begin_us = MonoUs();
  const std::shared_ptr<const TimedStatuses> statuses = StatusesFor(job);
  Result<std::optional<LogCount>> counted = std::optional<LogCount>();
  if (statuses && statuses->logs.contains(name) && engine_->store()->CheckIndexed(name).ok()) {
    counted = Count(name, statuses->logs.at(name), counter);
  }
  const MutexLock lock(&mutex_);
  Log* const log = Find(name, counter);
  if (log == nullptr || stopping_) return;
  std::optional<int64_t> cpu_us;
  if (!counted.ok()) {
    if (std::exchange(log->error, counted.status().message()) != counted.status().message()) {
      LogError("packages_uncounted log={} error=\"{}\"", name, counted.status().ToString());
    }
    log->changes.base = SummaryChanges::Base::kNothing;
    log->last = nullptr;  // it may be wrong
    uncounted_.insert(name);
    cpu_us = MonoUs() - begin_us;
  } else if (std::optional<LogCount>& count = *counted; count) {
    cpu_us = count->cpu_us;
    if (count->counts.as_of >= log->first_end) uncounted_.erase(name);
    log->last = std::make_shared<const LogCount>(*std::move(count));
    log->last_us = statuses->read_us;
    log->fell_behind = false;
    log->error.clear();
  }
  scheduler_.SetBacklog(name, log->Backlog());
  scheduler_.Finish(name, MonoUs(), cpu_us);
  if (!scheduler_.IsExpedited(name)) log->awaited_until_us.reset();
  job_ended_.NotifyAll();
}

Result<std::optional<LogCount>> PackageCounter::Count(const std::string& name, ReplicaStatus status,
                                                      LogCounter* counter) {
  MutexLock lock(&mutex_);
  Log* const log = Find(name, counter);
  if (log == nullptr) return std::optional<LogCount>();
  // The first call sets it, and only a truncation lowers it later.
  log->first_end = std::min(log->first_end, status.durable_index);
  const Applied position = log->changes.applied;
  if (uncounted_.contains(name) &&
      position.index < std::min(log->first_end, status.local_index())) {
    return std::optional<LogCount>();  // the follower is still reading it
  }
  // The count takes the changes away, and the follower collects the next ones meanwhile. If it
  // fails they are lost, so Run has everything summarized again.
  SummaryChanges changes = std::exchange(log->changes, {position, SummaryChanges::Base::kMemory});
  log->taken_to = position.index;
  const CountMarks marks = log->marks;
  const int64_t loose_pause_factor =
      std::max(kLoosePauseFactor, kLoosePauseFactorOfALog * std::ssize(logs_));
  lock.Unlock();
  // An older status would not say yet that other sites hold what has changed.
  if (status.local_index() < position.index) {
    ASSIGN_OR_RETURN(auto fresh, engine_->ReadStatus(name));
    status = std::move(fresh.at(name));
  }
  return counter->Count(status, InputsOf(name, status, position.index, marks), std::move(changes),
                        loose_pause_factor);
}

// A log may be removed and created again during a job, so its counter identifies it, not its name.
PackageCounter::Log* PackageCounter::Find(const std::string& name, const LogCounter* counter) {
  const auto known = logs_.find(name);
  return known != logs_.end() && known->second.counter.get() == counter ? &known->second : nullptr;
}

}  // namespace kembar

// SPDX-License-Identifier: Apache-2.0
#include "node/view/package_counts.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <ctime>
#include <memory>
#include <utility>

#include "node/service/clock.h"
#include "node/service/log.h"
#include "node/view/arrivals.h"
#include "replicator/schema/items.h"

namespace kembar {
namespace {

// Alarms report rows and documents that belong to no package. Counting them stops at this multiple
// of the others, because the exact number no longer matters.
constexpr uint64_t kLooseTimes = 20;

// The CPU time of this thread.
int64_t ThreadBusyUs() {
  timespec busy{};
  ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &busy);
  return int64_t{busy.tv_sec} * 1'000'000 + busy.tv_nsec / 1'000;
}

// Counts judged packages, and lists what they lack.
class StateCounter {
 public:
  explicit StateCounter(const InventoryScope& scope) : scope_(scope) {}

  void Add(const PackageInfo& package, uint64_t lacks_since) {
    counts_.rows += package.items;
    counts_.documents += package.documents;
    switch (package.state) {
      case PackageState::kComplete: ++counts_.complete; break;
      case PackageState::kIncomplete: ++counts_.incomplete; break;
      case PackageState::kAtRisk: ++counts_.at_risk; break;
      case PackageState::kUnproven: ++counts_.unproven; break;
      case PackageState::kArriving: ++counts_.arriving; break;
      case PackageState::kDeleted: return;
    }
    const std::string& name = package.package;
    if (package.needed.unassigned > 0) {
      unassigned_.push_back(MarkedSubject(name, std::to_string(package.needed.unassigned)));
    }
    if (scope_.without_rows.contains(name)) lacks_.emplace(UINT64_MAX, MarkedSubject(name, "rows"));
    if (package.state == PackageState::kIncomplete && IsIncompleteHere(name, package.needed)) {
      AddLacks(package, lacks_since);
    }
  }

  PackageCounts Finish() {
    std::vector<std::string> subjects;
    subjects.reserve(lacks_.size());
    for (auto& lack : lacks_) subjects.push_back(std::move(lack.second));
    counts_.as_of = scope_.as_of;
    counts_.lacks = std::make_shared<const std::vector<std::string>>(std::move(subjects));
    if (!unassigned_.empty()) {
      counts_.unassigned = std::make_shared<const std::vector<std::string>>(std::move(unassigned_));
    }
    return counts_;
  }

 private:
  bool IsIncompleteHere(const std::string& name, const NeededDocuments& needed) const {
    return WithDamage(scope_, name, Judge(scope_, 0, needed)) == PackageState::kIncomplete;
  }

  void AddLacks(const PackageInfo& package, uint64_t since) {
    for (const NameId lack : package.lacks) {
      lacks_.emplace(since, MarkedSubject(package.package, fmt::format("{:x}", lack)));
    }
    // What the log has of it must be whole here, whatever else it lacks.
    NeededDocuments held{.records = package.needed.records};
    std::erase(held.records, uint64_t{0});
    if (package.lacks.empty() || IsIncompleteHere(package.package, held)) {
      lacks_.emplace(UINT64_MAX, MarkedSubject(package.package, kLackedHere));
    }
  }

  const InventoryScope& scope_;
  PackageCounts counts_;
  std::multimap<uint64_t, std::string, std::greater<>> lacks_;
  std::vector<std::string> unassigned_;
};

}  // namespace

void PackageCounter::Start() {
  const std::vector<std::string> logs = engine_->Logs();
  {
    const MutexLock lock(&mutex_);
    uncounted_ = {logs.begin(), logs.end()};
  }
  thread_.Run([this] { Run(); });
}

void PackageCounter::Stop() {
  stopping_ = true;
  thread_.Stop();
}

std::map<std::string, PackageCounts> PackageCounter::Counts() const {
  MutexLock lock(&mutex_);
  std::map<std::string, PackageCounts> counts;
  for (const auto& [name, last] : counts_) counts[name] = last.counts;
  return counts;
}

std::map<std::string, PackageCounts> PackageCounter::CountsNow(const Engine::Statuses& logs) {
  std::map<std::string, PackageCounts> counts;
  std::map<std::string, Instant> awaited;
  const Instant asked = Instant::clock::now();
  for (const auto& [name, status] : logs) {
    const auto last = Review(name, status);
    if (!last) continue;
    const auto& [count, overtaken] = *last;
    if (!stopping_ && (overtaken || (count.outdated && MayDemand(name)))) {
      awaited[name] = Hurry(name, /*demanded=*/!overtaken);
    } else {
      counts[name] = count;
    }
  }
  for (const auto& [name, until] : awaited) {
    MutexLock lock(&mutex_);
    while (hurried_.contains(name) && hurry_ended_.WaitUntil(&lock, until)) {
    }
    lock.Unlock();
    if (const auto last = Review(name, logs.at(name), asked)) counts[name] = last->first;
  }
  return counts;
}

CountInputs PackageCounter::SightOf(const std::string& name, const ReplicaStatus& status,
                                    const Changes& changes) const {
  return {.scope = {.log = name,
                    .as_of = changes.applied.index,
                    .others = OtherSitesOf(status, options_.told ? options_.told(name) : Told()),
                    .documents = options_.documents ? options_.documents(name) : DocumentsHere(),
                    .mark_lacks = true},
          .marks = changes.marks,
          .commit_index = status.commit_index,
          .catches_up = status.role == Role::kMirror && status.state == LogState::kCatchingUp};
}

std::optional<std::pair<PackageCounts, bool>> PackageCounter::Review(const std::string& name,
                                                                     const ReplicaStatus& status,
                                                                     Instant asked) {
  MutexLock lock(&mutex_);
  if (!counts_.contains(name)) return std::nullopt;
  LastCount last = counts_.at(name);
  const Changes& pending = changes_.at(name);
  const Changes place{.applied = pending.applied, .marks = pending.marks};
  const bool all = pending.base != Changes::Base::kMemory || pending.touched.touches_all();
  lock.Unlock();
  const CountInputs now = SightOf(name, status, place);
  if (now.IsFarBehind()) {
    const MutexLock again(&mutex_);
    if (counts_.contains(name)) counts_.at(name).fell_behind = true;
  }
  // A new moment of the documents may pass the row of a file that has not come.
  const bool overdue = last.counts.arriving > 0 && now.marks.files_copied > last.counts.as_of;
  last.counts.outdated =
      last.begun >= asked ? now.FollowerLags() : all || overdue || last.basis->IsOutdated(now);
  return std::pair(last.counts, last.basis->IsOvertaken(now, last.fell_behind));
}

std::set<std::string> PackageCounter::Uncounted() const {
  MutexLock lock(&mutex_);
  return uncounted_;
}

// ---- Counting ----------------------------------------------------------------------------------

bool PackageCounter::CountOrForget(const std::string& name, ReplicaStatus status, Log* log) {
  if (!engine_->store()->CheckIndexed(name).ok()) return false;
  log->busy_us = 0;
  if (IsDeferred(name, status, log)) return false;
  const Result<bool> counted = Count(name, std::move(status), log);
  if (stopping_) return false;
  const std::string before = std::exchange(log->told, counted.status().message());
  if (counted.ok()) return *counted;
  if (log->told != before) {
    LogError("packages_uncounted log={} error=\"{}\"", name, counted.status().ToString());
  }
  const MutexLock lock(&mutex_);
  if (changes_.contains(name)) {
    changes_[name].base = Changes::Base::kNothing;
    uncounted_.insert(name);
  } else if (const Status dropped = summaries_->DropSummaries(name); !dropped.ok()) {
    // The log was removed during the count, which may have stored summaries after Forget.
    LogError("summaries_not_dropped log={} error=\"{}\"", name, dropped.ToString());
  }
  counts_.erase(name);  // the old counts may be wrong
  return true;
}

Result<bool> PackageCounter::Count(const std::string& name, ReplicaStatus status, Log* log) {
  log->first_end = std::min(log->first_end, status.durable_index);
  const Instant begun = Instant::clock::now();
  Changes changes;
  {
    const MutexLock lock(&mutex_);
    const auto known = changes_.find(name);
    if (known == changes_.end()) return false;  // the follower has not looked at it yet
    const uint64_t due = std::min(log->first_end, status.commit_index);
    if (uncounted_.contains(name) && known->second.applied.index < due) return false;
    changes = std::exchange(known->second,
                            {known->second.applied, known->second.marks, Changes::Base::kMemory});
  }
  // An older status would not say yet that other sites hold what has changed.
  if (status.commit_index < changes.applied.index) {
    ASSIGN_OR_RETURN(auto fresh, engine_->ReadStatus(name));
    status = std::move(fresh.at(name));
  }
  SummaryTable table(summaries_, name);
  if (changes.base == Changes::Base::kMemory) {
    // A reader has discarded the table, or the index was made again.
    ASSIGN_OR_RETURN(const auto stored, table.Header());
    if (stored != log->stored) changes.base = Changes::Base::kNothing;
  }
  const bool anew = changes.base != Changes::Base::kMemory;
  CountInputs sight = SightOf(name, status, changes);
  sight.scope.waiting = WaitingPackages(*engine_->store(), name, status, WallUs());
  sight.scope.without_rows = log->judged.without_rows;
  const PackageRules rules = log->rules;
  if (anew || sight.scope.as_of != log->judged.as_of) {
    ASSIGN_OR_RETURN(sight.scope.without_rows,
                     PackagesWithoutRows(*engine_->store(), name, sight.scope.as_of));
    ASSIGN_OR_RETURN(log->rules, ReadPackageRules(*engine_->store(), name, sight.scope.as_of));
  }
  const InventoryScope& scope = sight.scope;
  const bool loose_due = log->header.loose.outdated && MonoUs() >= log->loose_next_us;
  if (!anew && scope == log->judged && !log->arriving && !loose_due) return false;
  // The first read of the index may have stored the entries of other logs. That is not its cost.
  const int64_t begin_us = ThreadBusyUs();
  ASSIGN_OR_RETURN(const bool changed, Update(std::move(changes), scope, &table, log));
  if (anew || changed || log->flawed || rules != log->rules ||
      scope.waiting != log->judged.waiting || scope.without_rows != log->judged.without_rows ||
      !JudgesAlike(log->judged, scope, log->needs_to)) {
    RETURN_IF_ERROR(CountStates(status, scope, log));
  }
  PackageCounts counts = log->states;
  counts.as_of = scope.as_of;
  RETURN_IF_ERROR(AddLoose(name, log, &counts));
  RETURN_IF_ERROR(Commit(name, &table, log));
  log->judged = scope;
  // If each log rests like this, all together make about as much load as the rounds do. The clock
  // would also count how long it has waited for a busy office.
  log->busy_us = ThreadBusyUs() - begin_us;
  log->deferred_to_us = MonoUs() + options_.pause_factor * log->busy_us;
  log->rested_us =
      MonoUs() + options_.pause_ms * 1'000 + options_.pause_factor * log_count_ * log->busy_us;
  const auto basis =
      std::make_shared<const CountBasis>(CountBasis{sight, log->rules.unfinished, log->needs_to});
  const MutexLock lock(&mutex_);
  if (changes_.contains(name)) counts_[name] = {counts, begun, basis};  // or it was removed
  if (counts.as_of >= log->first_end) uncounted_.erase(name);
  return true;
}

Status PackageCounter::CountStates(const ReplicaStatus& status, InventoryScope scope,
                                   Log* log) const {
  const auto lacks_one = [](const auto& entry) {
    const auto is_lack = [](const FlawedNeed& need) { return IsLack(need.flaw); };
    return std::ranges::any_of(entry.second.summary.flawed, is_lack);
  };
  const Store& store = *engine_->store();
  log->flawed = std::ranges::any_of(log->packages, lacks_one);
  if (log->flawed) {
    ASSIGN_OR_RETURN(scope.arriving_after,
                     ArrivingAfter(store, scope.log, scope.as_of, status, WallUs()));
  }
  PackageJudge judge(store, scope, log->rules);
  StateCounter counter(scope);
  log->arriving = false;
  for (auto& [name, known] : log->packages) {
    if (known.summary.gone) continue;
    if (stopping_) return {Code::kCancelled, Msg("the node is stopping")};
    ASSIGN_OR_RETURN(const PackageInfo package, judge.Of(name, known.summary));
    log->arriving = log->arriving || package.needed.arriving;
    if (known.lacks != package.lacks) {
      known.lacks = package.lacks;
      known.lacks_since = scope.as_of;
    }
    counter.Add(package, known.lacks_since);
  }
  log->states = counter.Finish();
  return {};
}

// Rows and documents that a package needs are not loose, although they are in "-".
Status PackageCounter::CountLoose(const std::string& name, const PackageCounts& counts,
                                  Log* log) const {
  LooseCounts& loose = log->header.loose;
  using Counted = std::function<bool(const ItemVersion&)>;
  const auto count = [&](const char* prefix, uint64_t most, const Counted& is, uint64_t* sum) {
    *sum = 0;
    const ItemRange range{.package = kNoPackage,
                          .item_prefix = prefix,
                          .as_of = counts.as_of,
                          .brief = true,
                          .living = true};
    return engine_->store()->VisitItems(name, range, [&](const ItemVersion& item) {
      if (is(item)) ++*sum;
      return stopping_ || *sum > most ? Visit::kStop : Visit::kNextItem;
    });
  };
  const auto numbered = [](const ItemVersion& item) {
    return ParseAttachmentItem(item.item).value_or(AttachmentName()).ByNumber();
  };
  RETURN_IF_ERROR(count(kAttachmentPrefix, UINT64_MAX, numbered, &loose.numbered_rows));
  const auto foreign = [](const ItemVersion& item) { return !IsCanaryOfAgent(item.item); };
  const uint64_t rows_most =
      kLooseTimes * (counts.rows + loose.numbered_rows) + loose.numbered_rows;
  RETURN_IF_ERROR(count(kRowPrefix, rows_most, foreign, &loose.rows));
  loose.numbered_rows = std::min(loose.numbered_rows, loose.rows);
  loose.rows -= loose.numbered_rows;

  std::vector<uint64_t> needed;
  for (const auto& [package, known] : log->packages) {
    needed.insert(needed.end(), known.summary.sound.begin(), known.summary.sound.end());
    for (const FlawedNeed& need : known.summary.flawed) needed.push_back(need.record);
  }
  std::ranges::sort(needed);
  const std::string canary = DocumentItem(kCanaryFile);
  const auto unneeded = [&](const ItemVersion& item) {
    return item.item != canary && !std::ranges::binary_search(needed, item.index);
  };
  return count(kDocumentPrefix, kLooseTimes * counts.documents, unneeded, &loose.documents);
}

Status PackageCounter::AddLoose(const std::string& name, Log* log, PackageCounts* counts) const {
  LooseCounts& loose = log->header.loose;
  if (const int64_t begin_us = MonoUs(); loose.outdated && begin_us >= log->loose_next_us) {
    RETURN_IF_ERROR(CountLoose(name, *counts, log));
    if (stopping_) return {Code::kCancelled, Msg("the node is stopping")};
    loose.outdated = false;
    loose.took_us = MonoUs() - begin_us;
    log->loose_next_us = MonoUs() + loose_pause_factor_ * loose.took_us;
  }
  counts->loose_rows = loose.rows;
  counts->loose_documents = loose.documents;
  counts->rows += loose.rows + loose.numbered_rows;
  counts->documents += loose.documents;
  return {};
}

}  // namespace kembar

// SPDX-License-Identifier: Apache-2.0
#include "node/view/package_counts.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <ctime>
#include <future>
#include <memory>
#include <utility>

#include "node/service/clock.h"
#include "node/service/log.h"
#include "node/view/arrivals.h"
#include "replicator/content/file_finder.h"
#include "replicator/schema/items.h"

namespace kembar {
namespace {

// MayLack reads at most so much of what lies between the last count and the moment that it is asked
// for, and waits so long for the counter's thread.
constexpr uint64_t kSuspectRecordsMax = 50'000;
constexpr size_t kSuspectBytesMax = size_t{16} << 20;
constexpr std::chrono::seconds kSuspectsWait{2};
// Alarms report rows and documents that belong to no package. Counting them stops at this multiple
// of the others, because the exact number no longer matters.
constexpr uint64_t kLooseTimes = 20;
constexpr size_t kChangedNamesMax = 100'000;  // after more changes, all packages are read again

// The processor time of this thread.
int64_t ThreadBusyUs() {
  timespec busy{};
  ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &busy);
  return int64_t{busy.tv_sec} * 1'000'000 + busy.tv_nsec / 1'000;
}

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
  for (const auto& [name, status] : logs) {
    const auto last = Review(name, status);
    if (!last) continue;
    if (last->second && !stopping_) {
      awaited[name] = Hurry(name);
    } else {
      counts[name] = last->first;
    }
  }
  for (const auto& [name, until] : awaited) {
    MutexLock lock(&mutex_);
    while (hurried_.contains(name) && hurry_ended_.WaitUntil(&lock, until)) {
    }
    lock.Unlock();
    if (const auto last = Review(name, logs.at(name))) counts[name] = last->first;
  }
  return counts;
}

CountSight PackageCounter::SightOf(const std::string& name, const ReplicaStatus& status,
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
                                                                     const ReplicaStatus& status) {
  MutexLock lock(&mutex_);
  if (!counts_.contains(name)) return std::nullopt;
  LastCount last = counts_.at(name);
  const Changes& pending = changes_.at(name);
  const Changes place{.applied = pending.applied, .marks = pending.marks, .all = pending.all};
  lock.Unlock();
  const CountSight now = SightOf(name, status, place);
  if (now.IsFarBehind()) {
    const MutexLock again(&mutex_);
    if (counts_.contains(name)) counts_.at(name).fell_behind = true;
  }
  // A new moment of the documents may pass the row of a file that has not come.
  const bool overdue = last.counts.arriving > 0 && now.marks.files_copied > last.counts.as_of;
  last.counts.outdated = place.all || overdue || last.basis->IsOutdated(now);
  return std::pair(last.counts, last.basis->IsOvertaken(now, last.fell_behind));
}

std::set<std::string> PackageCounter::Uncounted() const {
  MutexLock lock(&mutex_);
  return uncounted_;
}

std::optional<PackageNames> PackageCounter::MayLack(const InventoryScope& scope) {
  const auto answer = std::make_shared<std::promise<std::optional<PackageNames>>>();
  std::future<std::optional<PackageNames>> found = answer->get_future();
  thread_.Run([this, scope, answer] { answer->set_value(FindSuspects(scope)); });
  return found.wait_for(kSuspectsWait) == std::future_status::ready ? found.get() : std::nullopt;
}

// A package needs the same at two moments, unless a record between them touches it.
std::optional<PackageNames> PackageCounter::FindSuspects(const InventoryScope& scope) const {
  {
    const MutexLock lock(&mutex_);
    const auto pending = changes_.find(scope.log);
    if (pending == changes_.end() || pending->second.all || !counts_.contains(scope.log)) return {};
  }
  const auto log = logs_.find(scope.log);
  if (log == logs_.end() || scope.documents.damaged != nullptr) return {};
  const auto [after, last] = std::minmax(scope.as_of, log->second.judged.as_of);
  if (last - after > kSuspectRecordsMax) return {};
  Changes between{.all = false};
  if (after < last) {
    // After a failure the caller reads all packages, and so meets every error that concerns it.
    const auto batch = engine_->store()->Read(scope.log, after + 1, last, kSuspectBytesMax);
    if (!batch.ok() || batch->last_index() != last) return {};
    const Result<std::vector<RecordView>> records = ViewRecords(*batch);
    if (!records.ok()) return {};
    for (const RecordView& record : *records) between.Add(record);
  }
  if (between.all) return {};
  PackageNames names = Touched(between, log->second);
  const auto& missing = scope.documents.missing;
  const auto is_missing = [&missing](uint64_t record) {
    return missing != nullptr && missing->contains(record);
  };
  for (const auto& [name, package] : log->second.packages) {
    const NeededDocuments& needed = package.needed;
    if (needed.flawed || needed.arriving || std::ranges::any_of(needed.records, is_missing)) {
      names.insert(name);
    }
  }
  return names;
}

// ---- What the follower reports -----------------------------------------------------------------

void PackageCounter::Changes::Add(const RecordView& record) {
  marks.Add(record);
  if (record.index == 0) all = true;  // damaged, so its package is not known
  if (all || !IsItem(record.kind)) return;
  const std::string_view item = record.item;
  all = item.starts_with(kMappingPrefix);  // its doubts concern each package
  assignment = assignment || IsDocument(item) ||
               (item.starts_with(kProgressPrefix) &&
                item.substr(sizeof kProgressPrefix - 1).starts_with(kDocumentsSources));
  if (record.package != kNoPackage) {
    if (!packages.contains(record.package)) packages.emplace(record.package);
  } else if (IsCanaryOfAgent(item)) {
    return;
  }
  const std::optional<AttachmentName> attachment = ParseAttachmentItem(item);
  if (attachment) names.insert(attachment->holder);
  if (IsDocument(item)) names.insert(IdOfName(item));
  for (const std::string_view folder : FoldersOfDocument(item)) names.insert(IdOfName(folder));
  loose = loose || attachment || IsDocument(item) || item.starts_with(kRowPrefix);
  if (names.size() > kChangedNamesMax) *this = {.marks = marks};
}

Applied PackageCounter::applied(const std::string& log) const {
  MutexLock lock(&mutex_);
  const auto known = changes_.find(log);
  return known == changes_.end() ? Applied() : known->second.applied;
}

Status PackageCounter::Apply(const std::string& log, std::span<const RecordView> records,
                             const Applied& end) {
  MutexLock lock(&mutex_);
  Changes& changes = changes_[log];
  for (const RecordView& record : records) changes.Add(record);
  changes.applied = end;
  return {};
}

Status PackageCounter::Rewind(const std::string& log, const Applied& committed) {
  MutexLock lock(&mutex_);
  changes_[log] = {.applied = committed, .marks = CountMarks::Unread(committed.index)};
  return {};
}

Status PackageCounter::Forget(const std::string& log) {
  const MutexLock lock(&mutex_);
  changes_.erase(log);
  counts_.erase(log);
  uncounted_.erase(log);
  return {};
}

// ---- Counting ----------------------------------------------------------------------------------

bool PackageCounter::CountOrForget(const std::string& name, ReplicaStatus status, Log* log) {
  if (!engine_->store()->CheckIndexed(name).ok()) return false;
  const Result<bool> counted = Count(name, std::move(status), log);
  if (stopping_) return false;
  const std::string before = std::exchange(log->told, counted.status().message());
  if (counted.ok()) return *counted;
  if (log->told != before) {
    LogError("packages_uncounted log={} error=\"{}\"", name, counted.status().ToString());
  }
  const MutexLock lock(&mutex_);
  if (changes_.contains(name)) {
    changes_[name].all = true;
    uncounted_.insert(name);
  }
  counts_.erase(name);  // the old counts may be wrong
  return true;
}

Result<bool> PackageCounter::Count(const std::string& name, ReplicaStatus status, Log* log) {
  log->first_end = std::min(log->first_end, status.durable_index);
  Changes changes;
  {
    const MutexLock lock(&mutex_);
    const auto known = changes_.find(name);
    if (known == changes_.end()) return false;  // the follower has not looked at it yet
    const uint64_t due = std::min(log->first_end, status.commit_index);
    if (uncounted_.contains(name) && known->second.applied.index < due) return false;
    changes = std::exchange(
        known->second,
        {.applied = known->second.applied, .marks = known->second.marks, .all = false});
  }
  // An older status would not say yet that other sites hold what has changed.
  if (status.commit_index < changes.applied.index) {
    ASSIGN_OR_RETURN(auto fresh, engine_->ReadStatus(name));
    status = std::move(fresh.at(name));
  }
  CountSight sight = SightOf(name, status, changes);
  sight.scope.waiting = WaitingPackages(*engine_->store(), name, status, WallUs());
  sight.scope.without_rows = log->judged.without_rows;
  if (changes.all || sight.scope.as_of != log->judged.as_of) {
    ASSIGN_OR_RETURN(sight.scope.without_rows,
                     PackagesWithoutRows(*engine_->store(), name, sight.scope.as_of));
  }
  const InventoryScope& scope = sight.scope;
  const bool loose_due = log->loose_changed && MonoUs() >= log->loose_next_us;
  if (!changes.all && scope == log->judged && log->arriving.empty() && !loose_due) return false;
  if (changes.all || changes.assignment) {
    ASSIGN_OR_RETURN(const Assignment assignment,
                     AssignmentOfLog(*engine_->store(), name, scope.as_of));
    if (std::exchange(log->assignment, assignment) != assignment) changes.all = true;
  }
  if (changes.all || scope.as_of != log->judged.as_of) {
    ASSIGN_OR_RETURN(const FirstCopies unfinished,
                     UnfinishedFirstCopies(*engine_->store(), name, scope.as_of));
    if (std::exchange(log->unfinished, unfinished) != unfinished) changes.all = true;
  }
  // The first read of the index may have stored the entries of other logs. That is not its cost.
  const int64_t begin_us = ThreadBusyUs();
  ASSIGN_OR_RETURN(const bool read, ReadAgain(changes, scope, log));
  log->loose_changed = log->loose_changed || changes.loose || read;
  if (read || log->flawed || !log->arriving.empty() || scope.waiting != log->judged.waiting ||
      scope.without_rows != log->judged.without_rows ||
      !JudgesAlike(log->judged, scope, log->needs_to)) {
    RETURN_IF_ERROR(FindArriving(status, scope, log));
    log->states = CountStates(scope, *log);
  }
  PackageCounts counts = log->states;
  counts.as_of = scope.as_of;
  RETURN_IF_ERROR(AddLoose(name, log, &counts));
  log->judged = scope;
  // If each log rests like this, all together make about as much load as the rounds do. The clock
  // would also count how long it has waited for a busy office.
  log->rested_us = MonoUs() + options_.pause_ms * 1'000 +
                   options_.pause_factor * log_count_ * (ThreadBusyUs() - begin_us);
  const auto basis =
      std::make_shared<const CountBasis>(CountBasis{sight, log->unfinished, log->needs_to});
  const MutexLock lock(&mutex_);
  if (changes_.contains(name)) counts_[name] = {counts, basis};  // or it was removed meanwhile
  if (counts.as_of >= log->first_end) uncounted_.erase(name);
  return true;
}

Status PackageCounter::FindArriving(const ReplicaStatus& status, InventoryScope scope,
                                    Log* log) const {
  const auto is_flawed = [](const auto& one) { return one.second.needed.flawed; };
  log->flawed = std::ranges::any_of(log->packages, is_flawed);
  if (log->arriving.empty() && !log->flawed) return {};
  const Store& store = *engine_->store();
  ASSIGN_OR_RETURN(scope.arriving_after,
                   ArrivingAfter(store, scope.log, scope.as_of, status, WallUs()));
  PackageNames names = std::exchange(log->arriving, {});
  for (const auto& [name, known] : log->packages) {
    const uint64_t newest = std::max(known.last_index, known.needed.attachments_to);
    if (known.needed.flawed && newest > scope.arriving_after) names.insert(name);
  }
  return ForPackages(store, scope, names, [&](const PackageInfo& package) {
    Take(package, scope.as_of, log);
    if (package.needed.arriving) log->arriving.insert(package.package);
    return !stopping_;
  });
}

PackageCounts PackageCounter::CountStates(const InventoryScope& scope, const Log& log) {
  PackageCounts counts{.as_of = scope.as_of};
  std::multimap<uint64_t, std::string, std::greater<>> lacks;
  std::vector<std::string> unassigned;
  for (const auto& [package, known] : log.packages) {
    counts.rows += known.items;
    counts.documents += known.documents;
    const PackageState state =
        WithDamage(scope, package, Judge(scope, known.last_index, known.needed));
    switch (WithWaiting(scope, package, state)) {
      case PackageState::kComplete: ++counts.complete; break;
      case PackageState::kIncomplete: ++counts.incomplete; break;
      case PackageState::kAtRisk: ++counts.at_risk; break;
      case PackageState::kUnproven: ++counts.unproven; break;
      case PackageState::kArriving: ++counts.arriving; break;
      case PackageState::kDeleted: break;
    }
    if (known.needed.unassigned > 0 && state != PackageState::kDeleted) {
      unassigned.push_back(MarkedSubject(package, std::to_string(known.needed.unassigned)));
    }
    if (state != PackageState::kDeleted && scope.without_rows.contains(package))
      lacks.emplace(UINT64_MAX, MarkedSubject(package, "rows"));
    if (state != PackageState::kIncomplete) continue;
    for (const NameId lack : known.lacks) {
      lacks.emplace(known.lacks_since, MarkedSubject(package, fmt::format("{:x}", lack)));
    }
    // What the log has of it must be whole here, whatever else it lacks.
    NeededDocuments held{.records = known.needed.records};
    std::erase(held.records, uint64_t{0});
    if (known.lacks.empty() ||
        WithDamage(scope, package, Judge(scope, 0, held)) == PackageState::kIncomplete) {
      lacks.emplace(UINT64_MAX, MarkedSubject(package, kLackedHere));
    }
  }
  std::vector<std::string> subjects;
  subjects.reserve(lacks.size());
  for (auto& lack : lacks) subjects.push_back(std::move(lack.second));
  counts.lacks = std::make_shared<const std::vector<std::string>>(std::move(subjects));
  if (!unassigned.empty()) {
    counts.unassigned = std::make_shared<const std::vector<std::string>>(std::move(unassigned));
  }
  return counts;
}

void PackageCounter::Take(const PackageInfo& package, uint64_t as_of, Log* log) {
  Package& known = log->packages[package.package];
  const uint64_t since = known.lacks == package.lacks ? known.lacks_since : as_of;
  known = {package.last_index, package.items, package.documents,
           package.needed,     package.lacks, since};
  log->flawed = log->flawed || package.needed.flawed;
  log->needs_to = std::max({log->needs_to, package.last_index, package.needed.attachments_to});
  for (const uint64_t record : package.needed.records) {
    log->needs_to = std::max(log->needs_to, record);
  }
  if (package.gone) log->packages.erase(package.package);
}

// Rows and documents that a package needs are not loose, although they are in "-".
Status PackageCounter::CountLoose(const std::string& name, const PackageCounts& counts,
                                  Log* log) const {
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
  RETURN_IF_ERROR(count(kAttachmentPrefix, UINT64_MAX, numbered, &log->numbered_rows));
  const auto foreign = [](const ItemVersion& item) { return !IsCanaryOfAgent(item.item); };
  const uint64_t rows_most = kLooseTimes * (counts.rows + log->numbered_rows) + log->numbered_rows;
  RETURN_IF_ERROR(count(kRowPrefix, rows_most, foreign, &log->loose_rows));
  log->numbered_rows = std::min(log->numbered_rows, log->loose_rows);
  log->loose_rows -= log->numbered_rows;

  std::vector<uint64_t> needed;
  for (const auto& [package, known] : log->packages) {
    needed.insert(needed.end(), known.needed.records.begin(), known.needed.records.end());
  }
  std::ranges::sort(needed);
  const std::string canary = DocumentItem(kCanaryFile);
  const auto unneeded = [&](const ItemVersion& item) {
    return item.item != canary && !std::ranges::binary_search(needed, item.index);
  };
  return count(kDocumentPrefix, kLooseTimes * counts.documents, unneeded, &log->loose_documents);
}

Status PackageCounter::AddLoose(const std::string& name, Log* log, PackageCounts* counts) const {
  if (const int64_t begin_us = MonoUs(); log->loose_changed && begin_us >= log->loose_next_us) {
    RETURN_IF_ERROR(CountLoose(name, *counts, log));
    log->loose_changed = false;
    log->loose_next_us = MonoUs() + loose_pause_factor_ * (MonoUs() - begin_us);
  }
  counts->loose_rows = log->loose_rows;
  counts->loose_documents = log->loose_documents;
  counts->rows += log->loose_rows + log->numbered_rows;
  counts->documents += log->loose_documents;
  return {};
}

PackageNames PackageCounter::Touched(const Changes& changes, const Log& log) {
  PackageNames names = changes.packages;
  if (changes.names.empty()) return names;
  const auto changed = [&changes](NameId id) { return changes.names.contains(id); };
  for (const auto& [name, package] : log.packages) {
    if (std::ranges::any_of(package.needed.names, changed)) names.insert(name);
  }
  return names;
}

Result<bool> PackageCounter::ReadAgain(const Changes& changes, const InventoryScope& scope,
                                       Log* log) const {
  const auto take = [&](const PackageInfo& package) {
    Take(package, scope.as_of, log);
    return !stopping_;
  };
  if (changes.all) {
    log->packages.clear();
    log->needs_to = 0;
    RETURN_IF_ERROR(ForEachPackage(*engine_->store(), scope, take));
  } else {
    const PackageNames names = Touched(changes, *log);
    if (names.empty()) return false;
    RETURN_IF_ERROR(ForPackages(*engine_->store(), scope, names, take));
  }
  if (stopping_) return Status(Code::kCancelled, Msg("the node is stopping"));
  return true;
}

}  // namespace kembar

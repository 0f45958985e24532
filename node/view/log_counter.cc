// SPDX-License-Identifier: Apache-2.0
#include "node/view/log_counter.h"

#include <algorithm>
#include <ctime>
#include <functional>
#include <memory>
#include <ranges>
#include <utility>

#include "node/service/clock.h"
#include "node/view/arrivals.h"
#include "replicator/health/conditions/gaps.h"

namespace kembar {
namespace {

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
    std::vector<std::string> subjects(std::from_range,
                                      std::views::values(lacks_) | std::views::as_rvalue);
    counts_.as_of = scope_.as_of;
    counts_.lacks = std::make_shared<const std::vector<std::string>>(std::move(subjects));
    if (!unassigned_.empty()) {
      counts_.unassigned = std::make_shared<const std::vector<std::string>>(std::move(unassigned_));
    }
    return counts_;
  }

 private:
  // Judge's `last_index` only matters for what other sites hold, so 0 will do.
  bool IsIncompleteHere(const std::string& name, const NeededDocuments& needed) const {
    return WithDamage(scope_, name, Judge(scope_, 0, needed)) == PackageState::kIncomplete;
  }

  // A subject is a package with a mark: the number of a document that the log lacks, which is the
  // same at all sites, or kLackedHere for what only this site lacks or has damaged.
  void AddLacks(const PackageInfo& package, uint64_t since) {
    for (const NameId lack : package.lacks)
      lacks_.emplace(since, SubjectOfLack(package.package, lack));
    // What the log has of it must be whole here, whatever else it lacks.
    NeededDocuments held{.records = package.needed.records};
    std::erase(held.records, uint64_t{0});  // 0: the log lacks the document, or no row names it
    if (package.lacks.empty() || IsIncompleteHere(package.package, held)) {
      lacks_.emplace(UINT64_MAX, MarkedSubject(package.package, kLackedHere));
    }
  }

  const InventoryScope& scope_;
  PackageCounts counts_;
  // The subjects of the alarm (gaps.h), by the record since which they are lacked, the newest
  // first. UINT64_MAX puts one at the front.
  std::multimap<uint64_t, std::string, std::greater<>> lacks_;
  std::vector<std::string> unassigned_;
};

}  // namespace

// A count is incremental, in three stages. Each is skipped if its inputs are as they were: the
// summaries follow the new records, the packages are judged against what the sites hold (`judged_`
// is the scope of the last count), and the loose items, which belong to no package, are counted.
Result<std::optional<LogCount>> LogCounter::Count(const ReplicaStatus& status, CountInputs inputs,
                                                  SummaryChanges changes,
                                                  int64_t loose_pause_factor) {
  using Base = SummaryChanges::Base;
  const MutexLock lock(&mutex_);
  if (closed_) return Status(Code::kCancelled, Msg("the node is stopping"));
  if (changes.base == Base::kMemory) {
    ASSIGN_OR_RETURN(const bool intact, updater_.IsTableIntact());
    if (!intact) changes.base = Base::kNothing;
  }
  const bool reloads = changes.base != Base::kMemory;
  InventoryScope& scope = inputs.scope;
  scope.waiting = WaitingPackages(store_, scope.log, status, WallUs(), status.local_index());
  scope.without_rows = judged_.without_rows;
  ASSIGN_OR_RETURN(scope.filled_to, FilledTo(store_, scope));
  const PackageRules rules_before = rules_;
  if (reloads || scope.as_of != judged_.as_of) {
    ASSIGN_OR_RETURN(scope.without_rows, PackagesWithoutRows(store_, scope.log, scope.as_of));
    ASSIGN_OR_RETURN(rules_, ReadPackageRules(store_, scope.log, scope.as_of));
  }
  if (!reloads && scope == judged_ && !arriving_ && !updater_.IsLooseCountDue(loose_pause_factor)) {
    return std::optional<LogCount>();
  }
  // The first read of the index may have stored the entries of other logs. That is not its cost.
  const int64_t begin_us = ThreadBusyUs();
  if (reloads) lacks_.clear();
  ASSIGN_OR_RETURN(const bool changed, updater_.Update(changes, scope, rules_));
  if (reloads || changed || flawed_ || rules_ != rules_before || scope.waiting != judged_.waiting ||
      scope.without_rows != judged_.without_rows || scope.filled_to != judged_.filled_to ||
      !JudgesAlike(judged_, scope, updater_.needs_to())) {
    RETURN_IF_ERROR(JudgePackages(status, scope));
  }
  if (updater_.IsLooseCountDue(loose_pause_factor)) {
    ASSIGN_OR_RETURN(const uint64_t arriving_after,
                     ArrivingAfter(store_, scope.log, scope.as_of, status, WallUs()));
    RETURN_IF_ERROR(updater_.CountLoose(states_.rows, states_.documents, arriving_after));
  }
  RETURN_IF_ERROR(updater_.Commit());
  judged_ = scope;
  const LooseCounts& loose = updater_.loose();
  PackageCounts counts = states_;
  counts.as_of = scope.as_of;
  counts.loose_rows = loose.rows;
  counts.loose_documents = loose.documents;
  counts.loose_lacks = updater_.loose_lacks();
  counts.rows += loose.rows + loose.numbered_rows;
  counts.documents += loose.documents;
  return std::optional(LogCount{std::move(counts),
                                {std::move(inputs), rules_.unfinished, updater_.needs_to()},
                                ThreadBusyUs() - begin_us});
}

void LogCounter::Close() {
  closed_ = true;
  const MutexLock lock(&mutex_);
}

Status LogCounter::JudgePackages(const ReplicaStatus& status, InventoryScope scope) {
  const auto lacks_one = [](const auto& entry) {
    const auto is_lack = [](const FlawedNeed& need) { return IsLack(need.flaw); };
    return std::ranges::any_of(entry.second.summary.flawed, is_lack);
  };
  flawed_ = std::ranges::any_of(updater_.packages(), lacks_one);
  if (flawed_) {
    ASSIGN_OR_RETURN(scope.arriving_after,
                     ArrivingAfter(store_, scope.log, scope.as_of, status, WallUs()));
  }
  PackageJudge judge(store_, scope, rules_);
  StateCounter counter(scope);
  arriving_ = false;
  for (const auto& [name, known] : updater_.packages()) {
    if (known.summary.gone) continue;
    if (closed_) return {Code::kCancelled, Msg("the node is stopping")};
    ASSIGN_OR_RETURN(const PackageInfo package, judge.Of(name, known.summary));
    arriving_ = arriving_ || package.needed.arriving;
    if (package.lacks.empty()) {
      lacks_.erase(name);
      counter.Add(package, 0);
      continue;
    }
    Lacks& lacks = lacks_[name];
    if (lacks.marks != package.lacks) lacks = {package.lacks, scope.as_of};
    counter.Add(package, lacks.since);
  }
  states_ = counter.Finish();
  return {};
}

}  // namespace kembar

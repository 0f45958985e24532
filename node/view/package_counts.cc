// SPDX-License-Identifier: Apache-2.0
// package_counts.cc — see package_counts.h.
#include "node/view/package_counts.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "node/service/clock.h"
#include "replicator/schema/items.h"

namespace kembar {
namespace {

constexpr int64_t kTurnUs = 1'000'000;
// Where a node has a thousand logs, most of its idle time would go into reading their states.
constexpr int64_t kStatusesUs = 1'000'000;
constexpr int64_t kLoosePauseFactor = 200;
// Alarms report rows and documents that belong to no package. Counting them stops at this multiple
// of the others, because the exact number no longer matters.
constexpr uint64_t kLooseTimes = 20;
constexpr std::string_view kOwnRows = "row/kembar.";  // the canary of the agent

}  // namespace

void PackageCounter::Start() {
  thread_.After(std::chrono::milliseconds(0), [this] { Run(); });
}

void PackageCounter::Stop() {
  stopping_ = true;
  thread_.Stop();
}

std::map<std::string, PackageCounts> PackageCounter::Counts() const {
  MutexLock lock(&mutex_);
  return counts_;
}

// ---- What the follower reports -----------------------------------------------------------------

Applied PackageCounter::applied(const std::string& log) const {
  MutexLock lock(&mutex_);
  const auto known = changes_.find(log);
  return known == changes_.end() ? Applied() : known->second.applied;
}

Status PackageCounter::Apply(const std::string& log, std::span<const RecordView> records,
                             const Applied& end) {
  MutexLock lock(&mutex_);
  Changes& changes = changes_[log];
  for (const RecordView& record : records) {
    if (changes.all) break;
    if (record.index == 0) {  // damaged, so its package is not known
      changes.all = true;
      break;
    }
    if (!IsItem(record.kind)) continue;
    changes.documents = changes.documents || IsDocument(record.item);
    if (!changes.packages.contains(record.package)) changes.packages.emplace(record.package);
  }
  changes.applied = end;
  return {};
}

Status PackageCounter::Rewind(const std::string& log, const Applied& committed) {
  MutexLock lock(&mutex_);
  changes_[log] = {.applied = committed};
  return {};
}

Status PackageCounter::Forget(const std::string& log) {
  const MutexLock lock(&mutex_);
  changes_.erase(log);
  counts_.erase(log);
  return {};
}

// ---- Counting ----------------------------------------------------------------------------------

void PackageCounter::Run() {
  int64_t rest_us = kTurnUs;
  const std::vector<std::string> names = engine_->Logs();  // in order
  std::erase_if(logs_, [&names](const auto& log) {
    return !std::binary_search(names.begin(), names.end(), log.first);
  });
  if (MonoUs() - statuses_us_ > kStatusesUs) statuses_.clear();
  auto name = std::upper_bound(names.begin(), names.end(), last_);
  for (bool counted = false; name != names.end() && !counted; ++name) {
    last_ = *name;
    Log& log = logs_[*name];
    const int64_t begin_us = MonoUs();
    const Result<bool> turn = Turn(*name, &log);
    if (stopping_) return;
    const std::string trouble = turn.ok() ? std::string() : turn.status().ToString();
    if (!trouble.empty() && trouble != log.told) {
      spdlog::error("packages_uncounted log={} error=\"{}\"", *name, trouble);
    }
    log.told = trouble;
    counted = !turn.ok() || *turn;  // a failed count takes time too
    if (counted) rest_us = options_.pause_factor * (MonoUs() - begin_us);
  }
  if (name == names.end()) last_.clear();  // after the last log comes the first
  thread_.At(EventLoop::Clock::now() + std::chrono::microseconds(rest_us), [this] { Run(); });
}

Result<bool> PackageCounter::Turn(const std::string& name, Log* log) {
  const int64_t now_us = MonoUs();
  if (now_us < log->next_us) return false;
  Changes changes;
  {
    MutexLock lock(&mutex_);
    const auto known = changes_.find(name);
    if (known == changes_.end()) return false;  // the follower has not looked at it yet
    changes = std::exchange(known->second, {.applied = known->second.applied, .all = false});
  }
  log->next_us = now_us + options_.pause_ms * 1'000;
  Result<bool> counted = Count(name, changes, log);
  if (counted.ok()) return counted;
  MutexLock lock(&mutex_);
  if (const auto known = changes_.find(name); known != changes_.end()) known->second.all = true;
  counts_.erase(name);  // the old counts may be wrong
  return counted;
}

Result<bool> PackageCounter::Count(const std::string& name, const Changes& changes, Log* log) {
  if (statuses_.empty()) {
    ASSIGN_OR_RETURN(statuses_, engine_->ReadStatus(""));
    statuses_us_ = MonoUs();
  }
  // An older status would not say yet that other sites hold what has changed.
  if (!statuses_.contains(name) || statuses_[name].commit_index < changes.applied.index) {
    ASSIGN_OR_RETURN(auto fresh, engine_->ReadStatus(name));
    statuses_[name] = std::move(fresh.at(name));
  }
  InventoryScope scope{.log = name, .as_of = changes.applied.index};
  scope.others = OtherSitesOf(statuses_[name], options_.told ? options_.told(name) : Told());
  if (options_.documents) scope.documents = options_.documents(name);
  if (!changes.all && scope == log->judged) return false;
  RETURN_IF_ERROR(ReadAgain(changes, scope, log));
  PackageCounts counts{.as_of = scope.as_of};
  for (const auto& [package, known] : log->packages) {
    counts.rows += known.items;
    counts.documents += known.documents;
    switch (Judge(scope, known.last_index, known.needed).state) {
      case PackageState::kComplete: ++counts.complete; break;
      case PackageState::kIncomplete: ++counts.incomplete; break;
      case PackageState::kAtRisk: ++counts.at_risk; break;
    }
  }
  RETURN_IF_ERROR(CountLoose(name, counts, log));
  counts.loose_rows = log->loose_rows;
  counts.loose_documents = log->loose_documents;
  counts.rows += counts.loose_rows;
  counts.documents += counts.loose_documents;
  log->judged = std::move(scope);
  MutexLock lock(&mutex_);
  if (changes_.contains(name)) counts_[name] = counts;  // otherwise the log was removed meanwhile
  return true;
}

Status PackageCounter::CountLoose(const std::string& name, const PackageCounts& others,
                                  Log* log) const {
  const int64_t begin_us = MonoUs();
  if (begin_us < log->loose_next_us) return {};
  const std::string canary = DocumentItem(kCanaryFile);
  const auto count_loose = [&](const char* prefix, uint64_t in_packages, uint64_t* count) {
    *count = 0;
    const ItemRange range{
        .package = kNoPackage, .item_prefix = prefix, .as_of = others.as_of, .brief = true};
    return engine_->store()->VisitItems(name, range, [&](const ItemVersion& item) {
      const bool own = item.item.starts_with(kOwnRows) || item.item == canary;
      if (item.kind == RecordKind::kPut && !own) ++*count;
      return stopping_ || *count > kLooseTimes * in_packages ? Visit::kStop : Visit::kNextItem;
    });
  };
  RETURN_IF_ERROR(count_loose(kRowPrefix, others.rows, &log->loose_rows));
  RETURN_IF_ERROR(count_loose(kDocumentPrefix, others.documents, &log->loose_documents));
  log->loose_next_us = MonoUs() + kLoosePauseFactor * (MonoUs() - begin_us);
  return {};
}

Status PackageCounter::ReadAgain(const Changes& changes, const InventoryScope& scope, Log* log) {
  const auto take = [&](const PackageInfo& package) {
    if (package.gone) {
      log->packages.erase(package.package);
    } else {
      log->packages[package.package] = {package.last_index, package.items, package.documents,
                                        package.needed};
    }
    return !stopping_;
  };
  if (changes.all) {
    log->packages.clear();
    RETURN_IF_ERROR(ForEachPackage(*engine_->store(), scope, take));
  } else {
    PackageNames names = changes.packages;
    for (const auto& [name, package] : log->packages) {
      if (changes.documents && package.needed.elsewhere) names.insert(name);
    }
    RETURN_IF_ERROR(ForPackages(*engine_->store(), scope, names, take));
  }
  if (stopping_) return {Code::kCancelled, "the node is stopping"};
  return {};
}

}  // namespace kembar

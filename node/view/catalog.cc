// SPDX-License-Identifier: Apache-2.0
#include "node/view/catalog.h"

#include <algorithm>
#include <chrono>

#include "node/service/clock.h"
#include "node/service/log.h"
#include "node/view/arrivals.h"

namespace kembar {
namespace {

constexpr int64_t kSlowListMs = 500;
constexpr int64_t kSlowListLastsTimes = 10;
constexpr size_t kTendersKeptMax = 200'000;
constexpr size_t kListsKeptMax = 64;
// Without stored summaries, a caller makes a full pass if the log is so small, or if it can wait so
// long.
constexpr uint64_t kSmallLogRecords = 20'000;
constexpr int64_t kPatientWaitMs = 60'000;

SharedTenders WithoutRegrouped(std::vector<TenderInfo> tenders) {
  std::erase_if(tenders, [](const TenderInfo& one) { return one.regrouped; });
  return std::make_shared<const std::vector<TenderInfo>>(std::move(tenders));
}

Status PackagesAreBeingRead(const std::string& log) {
  return {Code::kTimeout, Msg("the packages of log {} are being read", {log}), Msg("try again")};
}

}  // namespace

Result<LogReadContext> PackageCatalog::ReadContext(const std::string& log) const {
  ASSIGN_OR_RETURN(auto statuses, engine_->ReadStatus(log));
  return ReadContext(log, statuses[log]);
}

LogReadContext PackageCatalog::ReadContext(const std::string& log,
                                           const ReplicaStatus& status) const {
  LogReadContext context{.store = engine_->store(),
                         .scope = {.log = log,
                                   .as_of = status.local_index(),
                                   .others = OtherSitesOf(status, ledgers_->HoldingsOfPeers(log)),
                                   .documents = ledgers_->Documents(log)},
                         .node = node_,
                         .certified = certified_,
                         .summaries = summaries_};
  const Result<uint64_t> after =
      ArrivingAfter(*context.store, log, status.local_index(), status, WallUs());
  if (after.ok()) {
    context.scope.arriving_after = *after;
  } else {
    LogWarning("arrivals_unknown log={} error=\"{}\"", log, after.status().ToString());
  }
  if (const Result<uint64_t> filled_to = FilledTo(*context.store, context.scope); filled_to.ok()) {
    context.scope.filled_to = *filled_to;
  } else {
    LogWarning("arrivals_unknown log={} error=\"{}\"", log, filled_to.status().ToString());
  }
  Result<PackageNames> doubted = PackagesWithoutRows(*context.store, log, status.local_index());
  if (doubted.ok()) {
    context.scope.without_rows = *std::move(doubted);
  } else {
    LogWarning("doubts_unknown log={} error=\"{}\"", log, doubted.status().ToString());
  }
  context.scope.waiting =
      WaitingPackages(*context.store, log, status, WallUs(), context.scope.as_of);
  if (status.role == Role::kMirror) context.others = {status.primary};
  for (const PeerStatus& peer : status.peers) {
    if (peer.member && status.role != Role::kMirror) context.others.push_back(peer.name);
  }
  return context;
}

Result<std::optional<Account>> PackageCatalog::AccountOf(const std::string& log,
                                                         const std::string& name) const {
  if (!engine_->Holds(log)) return std::optional<Account>();
  ASSIGN_OR_RETURN(auto statuses, engine_->ReadStatus(log));
  return ReadAccount({.store = engine_->store(),
                      .scope = {.log = log, .as_of = statuses[log].local_index()},
                      .node = node_,
                      .certified = certified_},
                     name);
}

Result<SharedTenders> PackageCatalog::Current(const LogReadContext& context,
                                              const PageSettings& settings, int64_t wait_ms) const {
  const bool may_pass = context.scope.as_of <= kSmallLogRecords || wait_ms >= kPatientWaitMs;
  const auto go_on = [&, until_ms = MonoMs() + wait_ms] {
    return !stopping_ && (may_pass || MonoMs() < until_ms);
  };
  Result<std::optional<std::vector<TenderInfo>>> stored = StoredTenders(context, settings, go_on);
  if (stored.status().code() == Code::kCancelled && !stopping_) {
    return PackagesAreBeingRead(context.scope.log);
  }
  RETURN_IF_ERROR(stored.status());
  if (*stored) return WithoutRegrouped(**std::move(stored));
  if (!may_pass) return PackagesAreBeingRead(context.scope.log);
  ASSIGN_OR_RETURN(std::vector<TenderInfo> tenders, ReadTenders(context, settings, go_on));
  return WithoutRegrouped(std::move(tenders));
}

Result<SharedTenders> PackageCatalog::Earlier(const std::string& log, uint64_t as_of,
                                              int64_t wait_ms) {
  const auto until = std::chrono::steady_clock::now() + std::chrono::milliseconds(wait_ms);
  const Key key(log, as_of);
  MutexLock lock(&mutex_);
  const std::shared_ptr<Entry> entry =
      entries_.try_emplace(key, std::make_shared<Entry>()).first->second;
  entry->used_ms = MonoMs();
  const int64_t lasts_ms = entry->took_ms < kSlowListMs ? 0 : kSlowListLastsTimes * entry->took_ms;
  if (entry->list && entry->used_ms - entry->ended_ms < lasts_ms) return entry->list;
  // A reading that has begun may have older states, so another one follows it.
  if (entry->asked == entry->begun) {
    ++entry->asked;
    thread_.Run([this, key, entry] { Read(key, entry); });
  }
  const uint64_t wanted = entry->asked, before = entry->ended;
  // After a slow reading the caller takes its result, and does not wait for a second one.
  const auto is_slow = [&] { return entry->ended > before && entry->took_ms >= kSlowListMs; };
  while (entry->ended < wanted && !is_slow() && !stopping_ && ended_.WaitUntil(&lock, until)) {
  }
  if (stopping_) return Status(Code::kCancelled, Msg("the node is stopping"));
  RETURN_IF_ERROR(entry->failure);
  if (entry->list) return entry->list;
  return PackagesAreBeingRead(log);
}

void PackageCatalog::Read(const Key& key, const std::shared_ptr<Entry>& entry) {
  MutexLock lock(&mutex_);
  ++entry->begun;
  lock.Unlock();
  const int64_t begin_ms = MonoMs();
  const Result<SharedTenders> list = ReadList(key);
  lock.Lock();
  entry->failure = list.status();
  entry->list = list.ok() ? *list : nullptr;
  entry->ended_ms = MonoMs();
  entry->took_ms = entry->ended_ms - begin_ms;
  ++entry->ended;
  EvictLists();
  ended_.NotifyAll();
}

Result<SharedTenders> PackageCatalog::ReadList(const Key& key) const {
  ASSIGN_OR_RETURN(LogReadContext context, ReadContext(key.first));
  // The settings of today also say how the records of an earlier state are read.
  ASSIGN_OR_RETURN(const PageSettings settings, ReadPageSettings(context, key.second));
  context.scope.as_of = std::min(context.scope.as_of, key.second);
  // In an earlier state no file is on its way, and no record waits for its commit.
  context.scope.arriving_after = UINT64_MAX;
  context.scope.waiting.clear();
  return Current(context, settings, kPatientWaitMs);
}

// Evicts the least recently used lists. An entry with a pending reading stays, and so does the one
// that was used last, however large it is.
void PackageCatalog::EvictLists() {
  std::multimap<int64_t, Key, std::greater<>> by_use;
  for (const auto& [key, entry] : entries_) {
    if (entry->asked == entry->ended) by_use.emplace(entry->used_ms, key);
  }
  size_t lists = 0, tenders = 0;
  for (const auto& [used_ms, key] : by_use) {
    if (const SharedTenders& list = entries_.at(key)->list) tenders += list->size();
    if (++lists > kListsKeptMax || (lists > 1 && tenders > kTendersKeptMax)) entries_.erase(key);
  }
}

void PackageCatalog::Stop() {
  {
    const MutexLock lock(&mutex_);
    stopping_ = true;
    ended_.NotifyAll();
  }
  thread_.Stop();
}

}  // namespace kembar

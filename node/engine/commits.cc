// SPDX-License-Identifier: Apache-2.0
#include "node/engine/commits.h"

#include <utility>

namespace kembar {

CommitTracker::Reach CommitTracker::ReachOf(const std::string& log, Sight sight) const {
  const MutexLock lock(&commits_mutex_);
  const auto found = logs_.find(log);
  return found == logs_.end() ? Reach() : found->second.For(sight);
}

bool CommitTracker::Holds(const std::string& log) const {
  const MutexLock lock(&commits_mutex_);
  return logs_.contains(log);
}

std::vector<std::string> CommitTracker::Logs() const {
  uint64_t seen = 0;
  return LogsSince(&seen);
}

std::vector<std::string> CommitTracker::LogsSince(uint64_t* seen) const {
  const MutexLock lock(&commits_mutex_);
  std::vector<std::string> names;
  if (*seen == changes_) return names;
  for (const auto& [name, log] : logs_) {
    if (log.change > *seen) names.push_back(name);
  }
  *seen = changes_;
  return names;
}

uint64_t CommitTracker::WaitCommit(const std::string& log, uint64_t index,
                                   std::function<void()> wake, Sight sight) {
  MutexLock lock(&commits_mutex_);
  const auto found = logs_.find(log);
  if (!ended_ && found != logs_.end() && found->second.For(sight).index <= index) {
    found->second.waits[++last_id_] = {index, sight, std::move(wake)};
    return last_id_;
  }
  lock.Unlock();
  wake();
  return 0;
}

void CommitTracker::CancelWait(uint64_t id) {
  const MutexLock lock(&commits_mutex_);
  for (auto& [name, log] : logs_) log.waits.erase(id);
}

void CommitTracker::Publish(const std::string& log, uint64_t commit_index, uint64_t local_index) {
  std::vector<Wait> over;
  MutexLock lock(&commits_mutex_);
  Log& known = logs_[log];
  const bool falls = local_index < known.local.index;
  known.committed.index = commit_index;
  known.local = {local_index, known.local.falls + (falls ? 1 : 0)};
  known.change = ++changes_;
  for (auto it = known.waits.begin(); it != known.waits.end();) {
    const auto wait = it++;
    const Sight sight = wait->second.sight;
    if (wait->second.index < known.For(sight).index || (falls && sight == Sight::kLocal))
      over.push_back(std::move(known.waits.extract(wait).mapped()));
  }
  lock.Unlock();
  for (const Wait& wait : over) wait.wake();
}

void CommitTracker::Withdraw(const std::string& log) {
  MutexLock lock(&commits_mutex_);
  const auto removed = logs_.extract(log);
  lock.Unlock();
  if (removed.empty()) return;
  for (const auto& [id, wait] : removed.mapped().waits) wait.wake();
}

void CommitTracker::EndWaits() {
  std::map<uint64_t, Wait> all;
  MutexLock lock(&commits_mutex_);
  ended_ = true;
  for (auto& [name, log] : logs_) all.merge(log.waits);
  lock.Unlock();
  for (const auto& [id, wait] : all) wait.wake();
}

}  // namespace kembar

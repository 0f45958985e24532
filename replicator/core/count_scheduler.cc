// SPDX-License-Identifier: Apache-2.0
#include "replicator/core/count_scheduler.h"

#include <algorithm>
#include <utility>

namespace kembar {
namespace {

constexpr int64_t kDueAtOnceUs = INT64_MIN;
// Counting half a million files takes many seconds. The alarms must not be out of date for a
// quarter of an hour after that, so a pause grows beyond this only by the smaller factor.
constexpr int64_t kLongPauseUs = 30'000'000;
constexpr int64_t kLongPauseFactor = 4;
// So much CPU time of a request is not charged, so a small office is always counted at once.
constexpr int64_t kFreeRequestUs = 20'000;
constexpr uint64_t kMuchSmallerTimes = 8;
// An initial sync that has changed no package for so long is stalled.
constexpr int64_t kSyncStalledUs = 10'000'000;
constexpr int64_t kSyncPauseMinUs = 60'000'000;

}  // namespace

void CountScheduler::SetBacklog(const std::string& log, uint64_t records) {
  logs_.try_emplace(log);
  Update(log, [records](Log& known) { known.backlog = records; });
}

void CountScheduler::Remove(const std::string& log) {
  if (!logs_.contains(log)) return;
  queue_.erase(KeyOf(log));
  running_.erase(log);
  took_us_ -= logs_.at(log).took_us;
  logs_.erase(log);
}

void CountScheduler::Expedite(const std::string& log) {
  Update(log, [](Log& known) { known.priority = Priority::kUrgent; });
}

// A token bucket, kept as the time at which it is full again. Finish charges it afterwards, when
// the cost is known.
bool CountScheduler::Request(const std::string& log, int64_t now_us) {
  const int64_t refill_us = std::max<int64_t>(budget_full_us_ - now_us, 0);
  if (refill_us >= options_.pause_factor * options_.burst_us) return false;
  if (logs_.at(log).backlog >= options_.long_records) return false;
  Update(log, [](Log& known) { known.priority = std::max(known.priority, Priority::kRequested); });
  return true;
}

bool CountScheduler::IsExpedited(const std::string& log) const {
  return logs_.at(log).priority != Priority::kRoutine;
}

void CountScheduler::Postpone(const std::string& log, int64_t now_us, Sync sync) {
  if (logs_.at(log).backlog < options_.long_records) return;
  Update(log, [&](Log& known) {
    const int64_t max_us = sync == Sync::kOfRows ? INT64_MAX : known.postponed_max_us;
    const int64_t until_us = std::min(now_us + kSyncStalledUs, max_us);
    if (until_us > known.due_us) known.due_us = IntervalStartUs(until_us);
  });
}

std::optional<CountScheduler::Job> CountScheduler::Next(int64_t now_us) {
  const QueueKey* const first = First();
  if (first == nullptr || StartUs(*first) > now_us) return std::nullopt;
  const std::string log = std::get<std::string>(*first);
  queue_.erase(KeyOf(log));
  Log& known = logs_.at(log);
  const Priority priority = std::exchange(known.priority, Priority::kRoutine);
  running_[log] = {priority, known.backlog, now_us};
  return Job{log, priority != Priority::kRoutine};
}

int64_t CountScheduler::NextUs() const {
  const QueueKey* const first = First();
  return first == nullptr ? INT64_MAX : std::max(StartUs(*first), origin_us_);
}

void CountScheduler::Finish(const std::string& log, int64_t now_us, std::optional<int64_t> cpu_us) {
  const Running job = running_.at(log);
  running_.erase(log);
  Log& known = logs_.at(log);
  const int64_t took_us = cpu_us ? now_us - job.begun_us : 0;
  took_us_ += took_us - std::exchange(known.took_us, took_us);
  // The pause and one interval, rounded to the nearest start of an interval.
  const int64_t pause_us = cpu_us ? PauseUs(*cpu_us) : 0;
  const int64_t due_us = IntervalStartUs(now_us + pause_us + options_.interval_us * 3 / 2);
  // A job that has counted nothing must not shorten a pause that is still running.
  known.due_us = cpu_us ? due_us : std::max(known.due_us, due_us);
  queue_.insert(KeyOf(log));
  if (!cpu_us) return;
  known.postponed_max_us = now_us + std::max(kSyncPauseMinUs, options_.pause_factor * *cpu_us);
  if (job.priority == Priority::kRoutine) {
    paused_until_us_ = now_us + std::min(options_.pause_factor * took_us, kDelayMaxUs);
  }
  const int64_t charged_us = *cpu_us - kFreeRequestUs / std::ssize(logs_);
  if (job.priority == Priority::kRequested && charged_us > 0) {
    budget_full_us_ = std::max(budget_full_us_, now_us) + options_.pause_factor * charged_us;
  }
}

std::vector<std::string> CountScheduler::Pausing(int64_t now_us) const {
  std::vector<std::string> logs;
  for (auto at = queue_.lower_bound({now_us + kDelayMaxUs + 1, 0, ""}); at != queue_.end(); ++at) {
    logs.push_back(std::get<std::string>(*at));
  }
  return logs;
}

int64_t CountScheduler::IntervalStartUs(int64_t now_us) const {
  return now_us - (now_us - origin_us_) % std::max<int64_t>(options_.interval_us, 1);
}

CountScheduler::QueueKey CountScheduler::KeyOf(const std::string& log) const {
  const Log& known = logs_.at(log);
  return {known.priority == Priority::kRoutine ? known.due_us : kDueAtOnceUs, known.backlog, log};
}

void CountScheduler::Update(const std::string& log, const std::function<void(Log&)>& change) {
  queue_.erase(KeyOf(log));
  change(logs_.at(log));
  if (!running_.contains(log)) queue_.insert(KeyOf(log));
}

const CountScheduler::QueueKey* CountScheduler::First() const {
  if (running_.size() >= options_.threads) return nullptr;
  uint64_t backlog_max = UINT64_MAX;
  if (running_.size() + 1 == options_.threads) {
    backlog_max = options_.long_records - 1;
    for (const auto& [log, job] : running_) {
      backlog_max = std::max(backlog_max, job.backlog / kMuchSmallerTimes);
    }
  }
  for (const QueueKey& key : queue_) {
    if (std::get<uint64_t>(key) <= backlog_max) return &key;
  }
  return nullptr;
}

int64_t CountScheduler::StartUs(const QueueKey& key) const {
  const int64_t due_us = std::get<int64_t>(key);
  if (due_us == kDueAtOnceUs) return due_us;
  // A routine count waits for the running ones and for the pause, but for kDelayMaxUs at most.
  return std::clamp(running_.empty() ? paused_until_us_ : INT64_MAX, due_us, due_us + kDelayMaxUs);
}

int64_t CountScheduler::PauseUs(int64_t cpu_us) const {
  // With this pause for each log, all logs together cause the load of one.
  const int64_t share_us = options_.pause_factor * std::ssize(logs_) * cpu_us;
  // No log pauses longer than one log would, if it had made the last counts of all.
  return std::min(
      {share_us, options_.pause_factor * took_us_, kLongPauseUs + kLongPauseFactor * took_us_});
}

}  // namespace kembar

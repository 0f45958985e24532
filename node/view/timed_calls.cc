// SPDX-License-Identifier: Apache-2.0
#include "node/view/timed_calls.h"

#include <chrono>
#include <system_error>

namespace kembar {

// False: the process can start no further thread.
bool TimedCalls::Begin(Job* job) {
  try {
    job->thread = std::thread([this, job] {
      job->run();
      const MutexLock lock(&mutex_);
      job->ended = true;
      --running_;
      ended_.NotifyAll();
    });
  } catch (const std::system_error&) {
    return false;
  }
  ++running_;
  return true;
}

void TimedCalls::JoinEnded() {
  for (std::unique_ptr<Job>& job : late_) {
    if (!job->ended) continue;
    job->thread.join();
    job = nullptr;
  }
  std::erase(late_, nullptr);
}

bool TimedCalls::Run(int64_t wait_ms, std::function<void()> run) {
  const auto until = std::chrono::steady_clock::now() + std::chrono::milliseconds(wait_ms);
  auto job = std::make_unique<Job>(Job{std::move(run)});
  MutexLock lock(&mutex_);
  JoinEnded();
  if (late_.size() >= late_max_) return false;
  if (stopped_ || !Begin(job.get())) {
    lock.Unlock();
    job->run();
    return true;
  }
  while (!job->ended && ended_.WaitUntil(&lock, until)) {
  }
  if (!job->ended) {
    late_.push_back(std::move(job));
    return false;
  }
  lock.Unlock();
  job->thread.join();
  return true;
}

void TimedCalls::Stop() {
  MutexLock lock(&mutex_);
  stopped_ = true;
  while (running_ > 0) ended_.Wait(&lock);
  JoinEnded();
}

}  // namespace kembar

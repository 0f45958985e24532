// SPDX-License-Identifier: Apache-2.0
#include "node/service/workers.h"

#include <pthread.h>

#include <future>
#include <string>

namespace kembar {
namespace {

constexpr auto kEarliest = Workers::Clock::time_point::min();
// Jobs that other jobs have posted run before the next poll, for at most this many rounds.
constexpr int kJobRounds = 4;
thread_local const Workers* current_workers = nullptr;

}  // namespace

Workers::Workers(const char* name, size_t threads, Poller poller) : poller_(std::move(poller)) {
  for (size_t i = 0; i < threads; ++i) {
    threads_.emplace_back([this, label = std::string(name)] {
      pthread_setname_np(pthread_self(), label.c_str());
      current_workers = this;
      Loop();
    });
  }
}

bool Workers::IsCurrent() const { return current_workers == this; }

// Waking a poller costs a system call. So only the first caller that needs it before `polls_until_`
// wakes it, and resets that time for the others. Loop sets the time under the lock, so no wake-up
// is lost.
bool Workers::MustWake(Clock::time_point due) {
  if (!poller_.poll) return true;
  if (due >= polls_until_) return false;  // most timers are cancelled, and wake nobody
  polls_until_ = kEarliest;
  return !IsCurrent();
}

void Workers::Wake() { poller_.poll ? poller_.wake() : wake_.NotifyOne(); }

void Workers::Run(Job job) {
  MutexLock lock(&mutex_);
  if (stopping_) return;
  jobs_.push_back(std::move(job));
  if (!MustWake(kEarliest)) return;
  lock.Unlock();
  Wake();
}

uint64_t Workers::At(Clock::time_point when, Job fire) {
  MutexLock lock(&mutex_);
  if (stopping_) return 0;
  const uint64_t id = next_id_++;
  by_id_[id] = queue_.emplace(std::pair(when, id), std::move(fire)).first;
  if (!MustWake(when)) return id;
  lock.Unlock();
  Wake();
  return id;
}

uint64_t Workers::After(std::chrono::milliseconds delay, Job fire) {
  return At(Clock::now() + delay, std::move(fire));
}

void Workers::Every(std::chrono::milliseconds pause, Job job) {
  After(pause, [this, pause, job = std::move(job)] {
    job();
    Every(pause, job);
  });
}

void Workers::Cancel(uint64_t id) {
  Job dropped;  // destroyed outside the lock, because it may own the last reference to something
  const MutexLock lock(&mutex_);
  auto it = by_id_.find(id);
  if (it == by_id_.end()) return;
  dropped = std::move(it->second->second);
  queue_.erase(it->second);
  by_id_.erase(it);
}

void Workers::Stop() {
  MutexLock lock(&mutex_);
  stopping_ = true;
  by_id_.clear();
  const Queue timers = std::exchange(queue_, {});
  const std::deque<Job> jobs = std::exchange(jobs_, {});
  const bool wakes = MustWake(kEarliest);
  lock.Unlock();
  if (wakes) Wake();
  wake_.NotifyAll();
  for (std::thread& thread : threads_) {
    if (thread.joinable()) thread.join();
  }
}

// Jobs run and are destroyed without the lock.
void Workers::Loop() {
  MutexLock lock(&mutex_);
  while (!stopping_) {
    Clock::time_point until = Clock::now();
    if (jobs_.empty()) {
      until = queue_.empty() ? until + std::chrono::hours(1) : queue_.begin()->first.first;
    }
    if (poller_.poll) {
      polls_until_ = until;
      lock.Unlock();
      poller_.poll(until);
      lock.Lock();
      polls_until_ = kEarliest;
    } else if (jobs_.empty()) {
      wake_.WaitUntil(&lock, until);
    }
    const Clock::time_point now = Clock::now();
    while (!queue_.empty() && queue_.begin()->first.first <= now) {
      auto timer = queue_.extract(queue_.begin());
      by_id_.erase(timer.key().second);
      lock.Unlock();
      std::exchange(timer.mapped(), nullptr)();
      lock.Lock();
    }
    for (int round = 0; round < kJobRounds; ++round) {
      for (size_t left = jobs_.size(); left > 0 && !jobs_.empty(); --left) {
        Job job = std::move(jobs_.front());
        jobs_.pop_front();
        lock.Unlock();
        std::exchange(job, nullptr)();
        lock.Lock();
      }
    }
  }
}

void EventLoop::RunAndWait(const Job& job) {
  if (IsCurrent() || !threads_.front().joinable()) return job();
  const auto task = std::make_shared<std::packaged_task<void()>>(job);
  std::future<void> done = task->get_future();
  Run([task] { (*task)(); });
  done.get();
}

}  // namespace kembar

// SPDX-License-Identifier: Apache-2.0
// workers.cc — see workers.h.
#include "node/service/workers.h"

#include <pthread.h>

#include <future>
#include <string>

namespace kembar {
namespace {

constexpr auto kAwake = EventLoop::Clock::time_point::min();
// Jobs that other jobs have posted run before the next poll, for at most this many rounds.
constexpr int kJobRounds = 4;
thread_local const EventLoop* current_loop = nullptr;

}  // namespace

Workers::Workers(const char* name, size_t threads) {
  for (size_t i = 0; i < threads; ++i) {
    threads_.emplace_back([this, label = std::string(name)] {
      pthread_setname_np(pthread_self(), label.c_str());
      Loop();
    });
  }
}

void Workers::Run(Job job) {
  {
    const MutexLock lock(&mutex_);
    if (stopping_) return;
    jobs_.push_back(std::move(job));
  }
  wake_.NotifyOne();
}

void Workers::Stop() {
  std::deque<Job> dropped;
  {
    const MutexLock lock(&mutex_);
    stopping_ = true;
    dropped.swap(jobs_);
  }
  wake_.NotifyAll();
  for (std::thread& thread : threads_) {
    if (thread.joinable()) thread.join();
  }
}

void Workers::Loop() {
  for (;;) {
    Job job;
    {
      MutexLock lock(&mutex_);
      while (!stopping_ && jobs_.empty()) wake_.Wait(&lock);
      if (stopping_) return;
      job = std::move(jobs_.front());
      jobs_.pop_front();
    }
    job();
  }
}

EventLoop::EventLoop(const char* name, Poller poller)
    : poller_(std::move(poller)), thread_([this, label = std::string(name)] {
        pthread_setname_np(pthread_self(), label.c_str());
        Loop();
      }) {}

bool EventLoop::IsCurrent() const { return current_loop == this; }

void EventLoop::Wake() {
  if (IsCurrent()) return;
  poller_.wake ? poller_.wake() : wake_.NotifyOne();
}

void EventLoop::Run(Job job) {
  {
    const MutexLock lock(&mutex_);
    if (stopping_) return;
    jobs_.push_back(std::move(job));
    if (std::exchange(sleeps_until_, kAwake) == kAwake) return;
  }
  Wake();
}

void EventLoop::RunAndWait(const Job& job) {
  if (IsCurrent() || !thread_.joinable()) return job();
  const auto task = std::make_shared<std::packaged_task<void()>>(job);
  std::future<void> done = task->get_future();
  Run([task] { (*task)(); });
  done.get();
}

uint64_t EventLoop::At(Clock::time_point when, Job fire) {
  MutexLock lock(&mutex_);
  if (stopping_) return 0;
  const uint64_t id = next_id_++;
  by_id_[id] = queue_.emplace(std::pair(when, id), std::move(fire)).first;
  const bool wake = when < sleeps_until_;  // most timers are cancelled, and wake nobody
  lock.Unlock();
  if (wake) Wake();
  return id;
}

uint64_t EventLoop::After(std::chrono::milliseconds delay, Job fire) {
  return At(Clock::now() + delay, std::move(fire));
}

void EventLoop::Every(std::chrono::milliseconds pause, Job job) {
  After(pause, [this, pause, job = std::move(job)] {
    job();
    Every(pause, job);
  });
}

void EventLoop::Cancel(uint64_t id) {
  Job dropped;  // destroyed outside the lock, because it may own the last reference to something
  const MutexLock lock(&mutex_);
  auto it = by_id_.find(id);
  if (it == by_id_.end()) return;
  dropped = std::move(it->second->second);
  queue_.erase(it->second);
  by_id_.erase(it);
}

void EventLoop::Stop() {
  Queue timers;
  std::vector<Job> jobs;
  {
    const MutexLock lock(&mutex_);
    stopping_ = true;
    by_id_.clear();
    timers.swap(queue_);
    jobs.swap(jobs_);
  }
  Wake();
  if (thread_.joinable()) thread_.join();
}

void EventLoop::Loop() {
  current_loop = this;
  while (Sleep()) {
    FireTimers();
    RunJobs();
  }
}

bool EventLoop::Sleep() {
  MutexLock lock(&mutex_);
  if (stopping_) return false;
  Clock::time_point until = Clock::now();
  if (jobs_.empty())
    until = queue_.empty() ? until + std::chrono::hours(1) : queue_.begin()->first.first;
  sleeps_until_ = until;
  if (poller_.poll) {
    lock.Unlock();
    poller_.poll(until);
    lock.Lock();
  } else {
    wake_.WaitUntil(&lock, until);
  }
  sleeps_until_ = kAwake;
  return true;
}

void EventLoop::FireTimers() {
  const Clock::time_point now = Clock::now();
  MutexLock lock(&mutex_);
  while (!queue_.empty() && queue_.begin()->first.first <= now) {
    auto timer = queue_.extract(queue_.begin());
    by_id_.erase(timer.key().second);
    lock.Unlock();
    std::exchange(timer.mapped(), nullptr)();
    lock.Lock();
  }
}

void EventLoop::RunJobs() {
  MutexLock lock(&mutex_);
  for (int round = 0; round < kJobRounds && !jobs_.empty(); ++round) {
    std::vector<Job> jobs = std::exchange(jobs_, {});
    lock.Unlock();
    for (Job& job : jobs) std::exchange(job, nullptr)();
    lock.Lock();
  }
}

}  // namespace kembar

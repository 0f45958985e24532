// SPDX-License-Identifier: Apache-2.0
// workers.h — the threads of a program, which run jobs and timers.
//
// Workers has a fixed number of threads, for jobs that may block, such as reads from the disk.
// EventLoop has one thread, so that what its jobs share needs no lock. Stop joins the threads and
// drops what has not begun. After Stop, Run and At drop what they are given.
//
// Thread-safety: any thread may call any method, but their own threads must not call Stop.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <thread>
#include <utility>
#include <vector>

#include "node/service/mutex.h"

namespace kembar {

class Workers {
 public:
  using Clock = std::chrono::steady_clock;
  using Job = std::function<void()>;
  // Lets a single thread handle input and output while it has no job.
  struct Poller {
    // Returns when it has handled something, when `wake` was called, or at `until`.
    std::function<void(Clock::time_point until)> poll;
    std::function<void()> wake;  // other threads call this to end a wait
  };

  // `name` is shown by top -H; it has at most 15 characters.
  Workers(const char* name, size_t threads, Poller poller = {});
  ~Workers() { Stop(); }
  // Jobs begin in order of arrival, and never inside this call.
  void Run(Job job);
  bool IsCurrent() const;  // whether the caller is one of these threads
  // Runs `fire` at that time. Returns an id for Cancel, which is 0 only after Stop. A job that
  // blocks may delay a timer, even if another thread is free.
  uint64_t At(Clock::time_point when, Job fire);
  uint64_t After(std::chrono::milliseconds delay, Job fire);
  // Runs the job again and again until Stop, each time after this pause.
  void Every(std::chrono::milliseconds pause, Job job);
  // Cancels a timer. Its function may run nevertheless, because it may have begun already.
  void Cancel(uint64_t id);
  void Stop();

 protected:
  std::vector<std::thread> threads_;

 private:
  using Queue = std::map<std::pair<Clock::time_point, uint64_t>, Job>;  // by time and id
  void Loop();
  // Whether a thread must be woken for a new job or timer that is due at that time.
  bool MustWake(Clock::time_point due) REQUIRES(mutex_);
  void Wake();

  const Poller poller_;
  Mutex mutex_;
  CondVar wake_;
  std::deque<Job> jobs_ GUARDED_BY(mutex_);
  // The timers, as a priority queue. `by_id_` has exactly its entries, for Cancel.
  Queue queue_ GUARDED_BY(mutex_);
  std::map<uint64_t, Queue::iterator> by_id_ GUARDED_BY(mutex_);
  uint64_t next_id_ GUARDED_BY(mutex_) = 1;
  bool stopping_ GUARDED_BY(mutex_) = false;
  // When the poller returns by itself. The earliest possible time means that it need not be woken.
  Clock::time_point polls_until_ GUARDED_BY(mutex_) = Clock::time_point::min();
};

class EventLoop : public Workers {
 public:
  explicit EventLoop(const char* name, Poller poller = {}) : Workers(name, 1, std::move(poller)) {}
  // Runs the job and waits for its end. On the loop's thread, and after Stop, it runs at once. Stop
  // must not be called meanwhile.
  void RunAndWait(const Job& job);
};

}  // namespace kembar

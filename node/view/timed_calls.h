// SPDX-License-Identifier: Apache-2.0
// timed_calls.h — calls that may hang, such as reads from a disk, for a caller that must answer in
// time.
//
// Each call has a thread of its own, so calls never wait for each other. A late call cannot be
// interrupted: it runs to its end, so it must own its arguments. While `late_max` calls are late,
// no further one begins.
//
// Thread-safety: any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include "node/service/mutex.h"

namespace kembar {

class TimedCalls {
 public:
  explicit TimedCalls(size_t late_max) : late_max_(late_max) {}
  ~TimedCalls() { Stop(); }

  // Nothing: the call has not returned within `wait_ms`, or has not begun.
  template <class T>
  std::optional<T> Call(int64_t wait_ms, std::function<T()> call) {
    const auto result = std::make_shared<std::optional<T>>();
    if (!Run(wait_ms, [result, call = std::move(call)] { *result = call(); })) return std::nullopt;
    return std::move(*result);
  }
  // Waits for the calls that have begun. Later ones run on the thread of their caller.
  void Stop();

 private:
  struct Job {
    std::function<void()> run;
    std::thread thread = {};
    bool ended = false;
  };
  bool Run(int64_t wait_ms, std::function<void()> run) EXCLUDES(mutex_);
  bool Begin(Job* job) REQUIRES(mutex_);
  void JoinEnded() REQUIRES(mutex_);

  const size_t late_max_;
  Mutex mutex_;  // also guards Job::ended
  CondVar ended_;
  size_t running_ GUARDED_BY(mutex_) = 0;
  std::vector<std::unique_ptr<Job>> late_ GUARDED_BY(mutex_);
  bool stopped_ GUARDED_BY(mutex_) = false;
};

}  // namespace kembar

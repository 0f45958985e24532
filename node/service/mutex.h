// SPDX-License-Identifier: Apache-2.0
// mutex.h — a mutex with annotations, so that clang checks that data is used under its lock.
//
//   Mutex mutex_;
//   int count_ GUARDED_BY(mutex_) = 0;   // clang refuses a use without the lock
//   void Refill() REQUIRES(mutex_);      // clang refuses a call without the lock
//
//   MutexLock lock(&mutex_);
//   while (queue_.empty()) wake_.Wait(&lock);   // no lambda: clang cannot see what it has locked
//
// The preset "asan" compiles with -Wthread-safety and treats every warning as an error. Other
// compilers ignore the annotations.
#pragma once

#include <chrono>
#include <condition_variable>
#include <mutex>

#if defined(__clang__)
#define KEMBAR_THREAD_MARK(x) __attribute__((x))
#else
#define KEMBAR_THREAD_MARK(x)
#endif
// Headers of abseil, which gRPC includes, define some of these with the same meaning.
#undef GUARDED_BY
#define GUARDED_BY(x) KEMBAR_THREAD_MARK(guarded_by(x))
#define REQUIRES(...) KEMBAR_THREAD_MARK(requires_capability(__VA_ARGS__))
#define EXCLUDES(...) KEMBAR_THREAD_MARK(locks_excluded(__VA_ARGS__))
#define ACQUIRE(...) KEMBAR_THREAD_MARK(acquire_capability(__VA_ARGS__))
#define RELEASE(...) KEMBAR_THREAD_MARK(release_capability(__VA_ARGS__))

namespace kembar {

class KEMBAR_THREAD_MARK(capability("mutex")) Mutex {
  friend class MutexLock;
  std::mutex mutex_;
};

// Holds a mutex for as long as it lives, except between Unlock and Lock.
class KEMBAR_THREAD_MARK(scoped_lockable) MutexLock {
 public:
  explicit MutexLock(Mutex* mutex) ACQUIRE(mutex) : lock_(mutex->mutex_) {}
  ~MutexLock() RELEASE() = default;
  void Unlock() RELEASE() { lock_.unlock(); }
  void Lock() ACQUIRE() { lock_.lock(); }

 private:
  friend class CondVar;
  std::unique_lock<std::mutex> lock_;
};

// Like std::condition_variable, it may wake without a reason, so always wait in a loop.
class CondVar {
 public:
  void Wait(MutexLock* lock) { wake_.wait(lock->lock_); }
  // Returns false once `until` has passed.
  bool WaitUntil(MutexLock* lock, std::chrono::steady_clock::time_point until) {
    return wake_.wait_until(lock->lock_, until) == std::cv_status::no_timeout;
  }
  void NotifyOne() { wake_.notify_one(); }
  void NotifyAll() { wake_.notify_all(); }

 private:
  std::condition_variable wake_;
};

}  // namespace kembar

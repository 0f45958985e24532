// SPDX-License-Identifier: Apache-2.0
// deadline.h — how long a tool keeps trying, and how it waits between attempts.
//
// All times are those of the steady clock. Thread-safety: each object is used by one thread.
#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <stop_token>
#include <thread>

namespace grpc {
class ClientContext;
}

namespace kembar::client {

using Millis = std::chrono::milliseconds;

// The time at which a tool stops trying.
class Deadline {
 public:
  static Deadline After(Millis wait) {
    return Deadline(std::chrono::steady_clock::now() + std::min(wait, kYear));
  }
  static Deadline Never() { return After(kYear); }

  bool expired() const { return remaining() <= Millis(0); }
  // Zero or less after the deadline has passed; a year for Never().
  Millis remaining() const {
    return std::chrono::ceil<Millis>(when_ - std::chrono::steady_clock::now());
  }
  // Returns this deadline, or `wait` from now if that is earlier.
  Deadline Within(Millis wait) const { return After(std::min(wait, remaining())); }
  std::chrono::steady_clock::time_point when() const { return when_; }
  void ApplyTo(grpc::ClientContext* context) const;

 private:
  static constexpr Millis kYear = std::chrono::years(1);
  explicit Deadline(std::chrono::steady_clock::time_point when) : when_(when) {}
  std::chrono::steady_clock::time_point when_;
};

// Waits until `until`. False: a stop was requested before that.
bool WaitUnlessStopped(const std::stop_token& stop, std::chrono::steady_clock::time_point until);

// Cancels a call whose next message is awaited for longer than `limit`. The time that the caller
// needs for a message does not count, so a call that makes progress is never cancelled.
class SilenceWatch {
 public:
  // Millis::max() is no limit. `context` must outlive the watch.
  SilenceWatch(grpc::ClientContext* context, Millis limit);

  void Await() { since_ = std::chrono::steady_clock::now(); }
  void Heard() { since_ = Time::max(); }
  bool has_cancelled() const { return cancelled_; }

 private:
  using Time = std::chrono::steady_clock::time_point;
  std::atomic<Time> since_ = Time::max();  // max: nothing is awaited
  std::atomic<bool> cancelled_ = false;
  std::jthread thread_;
};

// Waits longer after each failure, with jitter, so that clients that failed together do not all
// retry at the same time.
class Backoff {
 public:
  explicit Backoff(Millis first = Millis(20), Millis longest = Millis(500))
      : first_(first), longest_(longest), next_(first) {}

  // Waits once, but never beyond the deadline. Returns false at once when the deadline has passed.
  bool Wait(const Deadline& deadline);
  void Reset() { next_ = first_; }

 private:
  const Millis first_;
  const Millis longest_;
  Millis next_;
};

}  // namespace kembar::client

// SPDX-License-Identifier: Apache-2.0
// standby_keeper.h — the base class of the database sink and the directory sink. It reports their
// progress, and starts a new session after a failure.
//
// Thread-safety: any thread may call status(); all else belongs to the thread that runs the sink.
#pragma once

#include <chrono>
#include <functional>
#include <mutex>
#include <stop_token>
#include <string>
#include <utility>

#include "replicator/base/status.h"
#include "tools/client/deadline.h"

namespace kembar::client {

// `Facts` has two texts: `state` is "starting", "filling", "following", "failing" or "stopped", and
// `error` says what is wrong when it is failing or stopped.
template <class Facts>
class StandbyKeeper {
 public:
  Facts status() const {
    const std::lock_guard lock(mutex_);
    return shown_;
  }

  // Called when something fails (`good` is false) or works again. Must be set before the sink runs.
  std::function<void(bool good, const std::string& text)> on_note;

 protected:
  // How long one watch of the log lasts: normally, and when more records are known to follow.
  static constexpr Millis kWatch{1'000};
  static constexpr Millis kWatchLongest{30'000};

  // Runs sessions until `stop`, or until one fails with an error that no retry can solve.
  Status KeepTrying(const std::stop_token& stop, const std::function<Status()>& session) {
    while (!stop.stop_requested()) {
      incurable_ = false;
      Status status = session();
      if (status.ok() || stop.stop_requested()) continue;
      facts_.state = incurable_ ? "stopped" : "failing";
      const std::string before = std::exchange(facts_.error, status.ToString());
      Publish();
      if (incurable_) return status;
      if (facts_.error != before) on_note(false, facts_.error);  // once, not at every attempt
      WaitUnlessStopped(stop, std::chrono::steady_clock::now() + kRetry);
    }
    return {};
  }

  // From now on, status() returns facts_.
  void Publish() {
    const std::lock_guard lock(mutex_);
    shown_ = facts_;
  }

  Facts facts_;
  bool incurable_ = false;  // set by a session before it fails for good

 private:
  static constexpr Millis kRetry{2'000};
  mutable std::mutex mutex_;
  Facts shown_;  // guarded by mutex_
};

}  // namespace kembar::client

// SPDX-License-Identifier: Apache-2.0
// standby_base.h — the base class of DatabaseStandby and DirectoryStandby. It reports their
// progress, and starts a new session after a failure.
//
// Thread-safety: any thread may call status(); all else belongs to the standby's own thread.
#pragma once

#include <chrono>
#include <functional>
#include <mutex>
#include <stop_token>
#include <string>
#include <utility>

#include "replicator/base/status.h"
#include "tools/common/client/deadline.h"
#include "tools/common/client/failure_cause.h"

namespace kembar::client {

// What both kinds of standby report.
struct StandbyStatus {
  std::string state = "starting";  // "starting", "filling", "following", "failing" or "stopped"
  std::string source;              // "postgres/NAME" or "documents/NAME"; empty: not known yet
  std::string error;               // what is wrong, when the standby is failing or has stopped
  uint64_t applied_index = 0;      // every record up to this index was applied
  int64_t in_sync_us = 0;          // when the standby was last in sync with the log; 0: never
  uint64_t last_good_index = 0;    // an incident holds the standby at this record; 0: none does
  uint64_t refused = 0;            // files or parts of the database that could not be written
  std::string why_refused;         // the first refused file or part, with the reason
  bool found_empty = false;        // it was checked, and had never been filled
  bool role_refused = false;       // it fails because its role has too many rights
  double tried_s = 0;              // how long the standby had run when it last failed
  Cause cause = {};                // of `error`
};

// `Facts` is derived from StandbyStatus.
template <class Facts>
class StandbyBase {
 public:
  Facts status() const {
    const std::lock_guard lock(mutex_);
    return shown_;
  }

  // Called when something fails (`good` is false) or works again. Must be set before the standby
  // runs.
  std::function<void(bool good, const std::string& text)> on_note;
  // Asked between two steps. True ends the session, so that the next one chooses its node again.
  std::function<bool()> has_better_node = [] { return false; };

 protected:
  // How long one watch of the log lasts: normally, and when more records are known to follow.
  static constexpr Millis kWatch{1'000};
  static constexpr Millis kWatchLongest{30'000};

  // Runs sessions until `stop`, or until one fails with an error that no retry can solve.
  Status KeepTrying(const std::stop_token& stop, const std::function<Status()>& session) {
    const auto began = std::chrono::steady_clock::now();
    while (!stop.stop_requested()) {
      incurable_ = false;
      facts_.role_refused = false;
      Status status = session();
      if (status.ok() || stop.stop_requested()) continue;
      facts_.state = incurable_ ? "stopped" : "failing";
      facts_.tried_s =
          std::chrono::duration<double>(std::chrono::steady_clock::now() - began).count();
      facts_.cause = CauseOf(status);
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

  // Publishes that the standby follows the log. Passes `text` to on_note if that is new.
  void PublishFollowing(const std::string& text) {
    const bool is_new = std::exchange(facts_.state, "following") != "following";
    facts_.error.clear();
    facts_.cause = {};
    Publish();
    if (is_new) on_note(true, text);
  }

  Facts facts_;
  bool incurable_ = false;  // a session sets this if no retry can solve its error

 private:
  static constexpr Millis kRetry{2'000};
  mutable std::mutex mutex_;
  Facts shown_;  // guarded by mutex_
};

}  // namespace kembar::client

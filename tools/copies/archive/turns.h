// SPDX-License-Identifier: Apache-2.0
// turns.h — which logs a run archives next, so that one with much to send holds up no other.
//
// A run goes over its logs in passes, until none has paused. The timer starts no run meanwhile, so
// a log that has finished is archived again when the timer would have come.
//
// Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>

namespace kembar::archive {

class LogTurns {
 public:
  explicit LogTurns(int64_t overdue_s) : every_us_(std::min(kTimerUs, overdue_s * 1'000'000 / 3)) {}

  // How long each of so many logs may write. All turns of a pass fit between two runs of the timer.
  int64_t TurnUs(int64_t logs) const {
    return logs <= 1 ? INT64_MAX : every_us_ / std::max(logs, kTurnsMin);
  }
  bool IsDue(const std::string& log, int64_t now_us) const {
    const auto finished = finished_us_.find(log);
    return finished == finished_us_.end() || now_us - finished->second >= every_us_;
  }
  // The round that began at this time has not paused. It may have failed.
  void Finish(const std::string& log, int64_t began_us) { finished_us_[log] = began_us; }

 private:
  static constexpr int64_t kTimerUs = 3'600'000'000;
  static constexpr int64_t kTurnsMin = 12;

  int64_t every_us_;
  std::map<std::string, int64_t> finished_us_;
};

}  // namespace kembar::archive

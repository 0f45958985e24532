// SPDX-License-Identifier: Apache-2.0
// catch_up_priority.h — decides whether a mirror catches up so fast that it is CPU-bound. Its
// derived views then wait, so that the records are on its disk sooner. On a slow link this never
// happens.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <functional>

namespace kembar {

class CatchUpPriority {
 public:
  static constexpr uint64_t kRecordsPerMsMin = 20;
  static constexpr uint64_t kBehindMin = 10'000;  // records
  static constexpr int64_t kCheckMs = 100;
  static constexpr int64_t kLongestMs = 60'000;  // the views wait no longer for one catch-up

  // `behind` returns how many of its primary's records this node lacks. It is called seldom.
  bool IsOn(uint64_t commit_index, int64_t now_ms, const std::function<uint64_t()>& behind) {
    if (now_ms - checked_ms_ < kCheckMs) return on_;
    const auto passed_ms = static_cast<uint64_t>(now_ms - checked_ms_);
    const bool fast = checked_ms_ != 0 && commit_index >= commit_ + kRecordsPerMsMin * passed_ms;
    checked_ms_ = now_ms;
    commit_ = commit_index;
    if ((fast || began_ms_ != 0) && behind() >= kBehindMin) {
      if (began_ms_ == 0) began_ms_ = now_ms;
    } else {
      began_ms_ = 0;
    }
    on_ = fast && began_ms_ != 0 && now_ms - began_ms_ < kLongestMs;
    return on_;
  }

 private:
  int64_t checked_ms_ = 0;  // 0: never
  uint64_t commit_ = 0;     // the commit index then
  int64_t began_ms_ = 0;    // when this catch-up was first fast; 0: there is none
  bool on_ = false;
};

}  // namespace kembar

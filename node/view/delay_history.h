// SPDX-License-Identifier: Apache-2.0
// delay_history.h — how far the other site was behind, and how long sources were silent, over a
// day and over 30 days. A file of the data directory keeps it across restarts.
//
// Thread-safety: any thread may call every method.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "node/service/mutex.h"

namespace kembar {

// In milliseconds; -1: not known.
struct Delays {
  int64_t other_site_ms = -1;  // the age of the newest data that is proven there
  int64_t source_ms = -1;      // the longest time since any source was last heard
};

struct DelaySpan {
  int64_t slot_s = 0;
  int64_t slots = 0;
};
inline constexpr DelaySpan kOneDay{900, 96};
inline constexpr DelaySpan kOneMonth{21'600, 120};

class DelayHistory {
 public:
  explicit DelayHistory(const std::string& dir);
  ~DelayHistory();
  DelayHistory(const DelayHistory&) = delete;
  DelayHistory& operator=(const DelayHistory&) = delete;

  // Records the current delays of each log. Logs that are not in `now` are forgotten.
  void Note(int64_t wall_us, const std::map<std::string, Delays>& now);
  // The longest delays in each slot, the oldest slot first. The last one is not over yet.
  std::vector<Delays> Of(const std::string& log, const DelaySpan& span, int64_t wall_us) const;

 private:
  using Slot = std::pair<int64_t, int64_t>;  // slot_s, and how many of them since 1970
  void Write() const REQUIRES(mutex_);

  const std::string file_;
  mutable Mutex mutex_;
  std::map<std::string, std::map<Slot, Delays>> logs_ GUARDED_BY(mutex_);
};

}  // namespace kembar

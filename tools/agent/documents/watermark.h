// SPDX-License-Identifier: Apache-2.0
// watermark.h — the recovery point of a directory (the log has every older file), and the deletions
// that may be recorded (docs/reference/limits.md, "Files that are moved or converted").
//
// Both wait until the contents that were there at some time are recorded, under whatever name. So
// a file that has not settled holds them back, but files that came later usually do not.
//
// Pure.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>

#include "tools/agent/documents/candidates.h"

namespace kembar::documents {

class Watermark {
 public:
  // By the steady clock, when each recorded file was missed.
  using Missed = std::map<std::string, int64_t>;

  // Call it in each turn, before the functions below. Every change before the steady time `seen_ns`
  // has been noticed.
  void Follow(int64_t seen_ns, Candidates* candidates);

  // Every change before `seen_us` is recorded, or is among `candidates` or `vanished`. `now_ns` is
  // the steady clock. `seen_us` is 0 if files may be hidden or unreadable. Returns the recovery
  // point; 0: none was reached yet.
  int64_t Advance(int64_t seen_us, int64_t now_ns, const Candidates& candidates,
                  const Missed& vanished);

  // Returns the recovery point that was reached, by the clock that shows `wall_us` at the steady
  // time `now_ns`. If that clock was set back meanwhile, the recovery point goes back with it.
  int64_t RecoveryPoint(int64_t now_ns, int64_t wall_us);
  // CaptureReport::departed_us for that recovery point.
  int64_t DepartedUs() const;

  // Returns a steady time. If a file that was missed until then has a copy, that is in the log, so
  // its deletion may be recorded. A copy appears at most `settle_ns` after its file has vanished.
  int64_t AdvanceDeletions(int64_t settle_ns, const Candidates& candidates, const Missed& vanished);

  // Whether the recovery point has waited for ten seconds.
  bool IsHeldBack(int64_t now_ns) const;
  // The file that has held the recovery point back for ten seconds; empty: none has. The search
  // takes long during an initial sync, so its answer is kept for two seconds.
  const std::string& WaitsFor(const Candidates& candidates, int64_t now_ns);

 private:
  // A turn's time becomes the recovery point when all that was noticed until then is recorded.
  struct Target {
    int64_t seen_us, seen_ns;
    int64_t now_ns;
    uint64_t count;  // Candidates::added
  };
  struct Deletions {
    int64_t missed_ns;
    uint64_t count;
  };
  static constexpr size_t kTargetsMax = 8'192;

  void ThinOutTargets();

  int64_t seen_ns_ = 0;
  std::deque<Target> targets_;  // those that are not reached yet, the oldest first
  int64_t reached_us_ = 0, reached_ns_ = 0, departed_ns_ = 0;
  std::deque<Deletions> deletions_;
  int64_t deletable_ns_ = 0;
  std::string waits_for_;
  int64_t search_at_ns_ = 0;
};

}  // namespace kembar::documents

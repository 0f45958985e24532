// SPDX-License-Identifier: Apache-2.0
// horizon.h — the moment up to which the log has every file of a directory.
//
// A moment is reached when all changes that were known then are recorded. So a file that has not
// settled holds it back, but files that came later do not.
//
// Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "tools/documents/plan.h"

namespace kembar::documents {

class Horizon {
 public:
  // Every change before `seen_us` is recorded, or is among `candidates` or `vanished`. `vanished`
  // says by the steady clock when each file was missed, and `now_ns` is that clock. `seen_us` is 0
  // if files may be hidden or unreadable. Returns the moment; 0: none was reached yet.
  int64_t Advance(int64_t seen_us, int64_t now_ns, const Candidates& candidates,
                  const std::map<std::string, int64_t>& vanished) {
    const auto reach = [&] {
      const auto is_earlier = [this](const auto& gone) { return gone.second <= target_->now_ns; };
      if (!target_ || candidates.HasOneOfFirst(target_->candidates)) return;
      if (std::ranges::any_of(vanished, is_earlier)) return;
      reached_us_ = target_->seen_us;
      target_.reset();
    };
    if (seen_us == 0) target_.reset();
    reach();
    if (target_ || seen_us == 0) return reached_us_;
    target_ = Target{seen_us, now_ns, candidates.added()};
    reach();
    return reached_us_;
  }

  // The largest file that has held the moment back for ten seconds; empty: none has. The search
  // takes long during a first copy, so its answer is kept for two seconds.
  const std::string& WaitsFor(const Candidates& candidates, int64_t now_ns) {
    constexpr int64_t kHoldsNs = 10'000'000'000, kKeptNs = 2'000'000'000;
    if (!target_ || now_ns - target_->now_ns < kHoldsNs) {
      waits_for_.clear();
    } else if (now_ns >= search_at_ns_) {
      waits_for_ = candidates.LargestOfFirst(target_->candidates);
      search_at_ns_ = now_ns + kKeptNs;
    }
    return waits_for_;
  }

 private:
  struct Target {
    int64_t seen_us;
    int64_t now_ns;
    uint64_t candidates;  // how many had been added
  };
  std::optional<Target> target_;
  int64_t reached_us_ = 0;
  std::string waits_for_;
  int64_t search_at_ns_ = 0;
};

}  // namespace kembar::documents

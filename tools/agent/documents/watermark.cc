// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/documents/watermark.h"

#include <algorithm>
#include <iterator>

#include "node/service/clock.h"

namespace kembar::documents {

void Watermark::Follow(int64_t seen_ns, Candidates* candidates) {
  seen_ns_ = seen_ns;
  candidates->Follow(seen_ns);
}

int64_t Watermark::Advance(int64_t seen_us, int64_t now_ns, const Candidates& candidates,
                           const Missed& vanished) {
  if (seen_us == 0) {
    targets_.clear();
    return reached_us_;
  }
  if (targets_.size() >= kTargetsMax) ThinOutTargets();
  targets_.push_back({seen_us, seen_ns_, now_ns, candidates.added()});
  const auto is_reached = [&](const Target& target) {
    const auto is_earlier = [&target](const auto& gone) { return gone.second <= target.now_ns; };
    return !candidates.HasOneOfFirst(target.count) && std::ranges::none_of(vanished, is_earlier);
  };
  if (!is_reached(targets_.front())) return reached_us_;
  const auto waiting = std::partition_point(targets_.begin() + 1, targets_.end(), is_reached);
  reached_us_ = std::prev(waiting)->seen_us;
  reached_ns_ = std::prev(waiting)->seen_ns;
  departed_ns_ = candidates.departed_ns();
  targets_.erase(targets_.begin(), waiting);
  return reached_us_;
}

// Keeps at most half of them, at even intervals. After an hour, they are about a second apart.
void Watermark::ThinOutTargets() {
  const int64_t span_ns = targets_.back().now_ns - targets_.front().now_ns;
  const int64_t step_ns = span_ns / static_cast<int64_t>(kTargetsMax / 2) + 1;
  const auto same_step = [step_ns](const Target& one, const Target& next) {
    return one.now_ns / step_ns == next.now_ns / step_ns;
  };
  targets_.erase(std::unique(targets_.begin(), targets_.end(), same_step), targets_.end());
}

int64_t Watermark::Moment(int64_t now_ns, int64_t wall_us) {
  constexpr int64_t kJitterUs = 10'000;
  const int64_t by_age_us = wall_us - (now_ns - reached_ns_) / 1'000;
  if (reached_us_ != 0 && reached_us_ > by_age_us + kJitterUs) reached_us_ = by_age_us;
  return reached_us_;
}

int64_t Watermark::DepartedUs() const {
  return departed_ns_ == 0 ? 0 : reached_us_ + (departed_ns_ - reached_ns_) / 1'000;
}

int64_t Watermark::AdvanceDeletions(int64_t settle_ns, const Candidates& candidates,
                                    const Missed& vanished) {
  const auto reach = [&] {
    if (!deletions_ || candidates.HasCalmOneOfFirst(deletions_->count)) return;
    deletable_ns_ = deletions_->missed_ns;
    deletions_.reset();
  };
  const int64_t missed_ns = seen_ns_ - settle_ns;
  const auto is_next = [&](const auto& gone) {
    return gone.second > deletable_ns_ && gone.second <= missed_ns;
  };
  reach();
  if (deletions_ || std::ranges::none_of(vanished, is_next)) return deletable_ns_;
  deletions_ = Deletions{missed_ns, candidates.added()};
  reach();
  return deletable_ns_;
}

const std::string& Watermark::WaitsFor(const Candidates& candidates, int64_t now_ns) {
  constexpr int64_t kHoldsNs = 10 * kSecondNs, kKeptNs = 2 * kSecondNs;
  if (targets_.empty() || now_ns - targets_.front().now_ns < kHoldsNs) {
    waits_for_.clear();
  } else if (now_ns >= search_at_ns_) {
    waits_for_ = candidates.HolderOfFirst(targets_.front().count);
    search_at_ns_ = now_ns + kKeptNs;
  }
  return waits_for_;
}

}  // namespace kembar::documents

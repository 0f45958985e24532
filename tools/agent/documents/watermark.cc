// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/documents/watermark.h"

#include <algorithm>
#include <iterator>
#include <optional>

#include "node/service/clock.h"

namespace kembar::documents {
namespace {

// Removes the targets that are reached, which are the first ones, and returns the last of them.
// Each test may look at all candidates, so it makes few.
template <class Target, class Test>
std::optional<Target> PopReached(std::deque<Target>* targets, const Test& is_reached) {
  if (targets->empty() || !is_reached(targets->front())) return std::nullopt;
  const auto waiting = std::partition_point(targets->begin() + 1, targets->end(), is_reached);
  const Target last = *std::prev(waiting);
  targets->erase(targets->begin(), waiting);
  return last;
}

}  // namespace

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
  if (const auto reached = PopReached(&targets_, is_reached)) {
    reached_us_ = reached->seen_us;
    reached_ns_ = reached->seen_ns;
    departed_ns_ = candidates.departed_ns();
  }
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

int64_t Watermark::RecoveryPoint(int64_t now_ns, int64_t wall_us) {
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
  const int64_t missed_ns = seen_ns_ - settle_ns;
  const int64_t queued_ns = deletions_.empty() ? deletable_ns_ : deletions_.back().missed_ns;
  const auto is_next = [&](const auto& gone) {
    return gone.second > queued_ns && gone.second <= missed_ns;
  };
  if (deletions_.size() < kTargetsMax && std::ranges::any_of(vanished, is_next))
    deletions_.push_back({missed_ns, candidates.added()});
  const auto reached = PopReached(&deletions_, [&candidates](const Deletions& one) {
    return !candidates.HasCalmOneOfFirst(one.count);
  });
  if (reached) deletable_ns_ = reached->missed_ns;
  return deletable_ns_;
}

bool Watermark::IsHeldBack(int64_t now_ns) const {
  return !targets_.empty() && now_ns - targets_.front().now_ns >= 10 * kSecondNs;
}

const std::string& Watermark::WaitsFor(const Candidates& candidates, int64_t now_ns) {
  constexpr int64_t kKeptNs = 2 * kSecondNs;
  if (!IsHeldBack(now_ns)) {
    waits_for_.clear();
  } else if (now_ns >= search_at_ns_) {
    waits_for_ = candidates.HolderOfFirst(targets_.front().count);
    search_at_ns_ = now_ns + kKeptNs;
  }
  return waits_for_;
}

}  // namespace kembar::documents

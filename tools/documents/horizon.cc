// SPDX-License-Identifier: Apache-2.0
#include "tools/documents/horizon.h"

#include <algorithm>

#include "node/service/clock.h"

namespace kembar::documents {
namespace {

// A step lasts as long as its files live. So slow temporary files get the fewest.
size_t MostStepsFor(const Departure& departure) {
  constexpr size_t kSettled = 12, kBrief = 4, kSlow = 2;
  constexpr int64_t kSlowNs = 5 * kSecondNs;
  if (departure.settled) return kSettled;
  return departure.changing_ns < kSlowNs ? kBrief : kSlow;
}

}  // namespace

size_t AwaitedFiles::StepAfter(const Departure& departure) const {
  for (size_t step = 0; step < std::min(counts_.size(), MostStepsFor(departure)); ++step) {
    if (departure.number < counts_[step]) return step + 1;
  }
  return 0;
}

void AwaitedFiles::Follow(const std::vector<Departure>& departures, const Candidates& candidates) {
  for (const Departure& departure : departures) {
    const size_t step = StepAfter(departure);
    if (step == 0) continue;
    counts_.resize(std::max(counts_.size(), step + 1));
    counts_[step] = candidates.added();
  }
}

bool AwaitedFiles::IsSearching(const Candidates& candidates) const {
  return std::ranges::any_of(candidates.departures(),
                             [this](const Departure& one) { return StepAfter(one) != 0; });
}

uint64_t AwaitedFiles::count() const { return std::ranges::max(counts_); }

void Horizon::Follow(int64_t seen_ns, Candidates* candidates) {
  seen_ns_ = seen_ns;
  const std::vector<Departure> departures = candidates->TakeDepartures(seen_ns);
  if (target_) target_->files.Follow(departures, *candidates);
  if (deletions_) deletions_->copies.Follow(departures, *candidates);
}

int64_t Horizon::Advance(int64_t seen_us, int64_t now_ns, const Candidates& candidates,
                         const Missed& vanished) {
  const auto reach = [&] {
    const auto is_earlier = [this](const auto& gone) { return gone.second <= target_->now_ns; };
    if (!target_ || candidates.HasOneOfFirst(target_->files.count())) return;
    if (target_->files.IsSearching(candidates) || std::ranges::any_of(vanished, is_earlier)) return;
    reached_us_ = target_->seen_us;
    reached_ns_ = target_->seen_ns;
    target_.reset();
  };
  if (seen_us == 0) target_.reset();
  reach();
  if (target_ || seen_us == 0) return reached_us_;
  target_ = Target{seen_us, seen_ns_, now_ns, AwaitedFiles(candidates)};
  reach();
  return reached_us_;
}

int64_t Horizon::Moment(int64_t now_ns, int64_t wall_us) {
  constexpr int64_t kJitterUs = 10'000;
  const int64_t by_age_us = wall_us - (now_ns - reached_ns_) / 1'000;
  if (reached_us_ != 0 && reached_us_ > by_age_us + kJitterUs) reached_us_ = by_age_us;
  return reached_us_;
}

int64_t Horizon::AdvanceDeletions(int64_t settle_ns, const Candidates& candidates,
                                  const Missed& vanished) {
  const auto reach = [&] {
    if (!deletions_ || deletions_->copies.IsSearching(candidates)) return;
    if (candidates.HasCalmOneOfFirst(deletions_->copies.count())) return;
    deletable_ns_ = deletions_->missed_ns;
    deletions_.reset();
  };
  const int64_t missed_ns = seen_ns_ - settle_ns;
  const auto is_next = [&](const auto& gone) {
    return gone.second > deletable_ns_ && gone.second <= missed_ns;
  };
  reach();
  if (deletions_ || std::ranges::none_of(vanished, is_next)) return deletable_ns_;
  deletions_ = Deletions{missed_ns, AwaitedFiles(candidates)};
  reach();
  return deletable_ns_;
}

const std::string& Horizon::WaitsFor(const Candidates& candidates, int64_t now_ns) {
  constexpr int64_t kHoldsNs = 10 * kSecondNs, kKeptNs = 2 * kSecondNs;
  if (!target_ || now_ns - target_->now_ns < kHoldsNs) {
    waits_for_.clear();
  } else if (now_ns >= search_at_ns_) {
    waits_for_ = candidates.LargestOfFirst(target_->files.count());
    search_at_ns_ = now_ns + kKeptNs;
  }
  return waits_for_;
}

}  // namespace kembar::documents

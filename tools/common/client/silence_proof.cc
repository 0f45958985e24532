// SPDX-License-Identifier: Apache-2.0
#include "tools/common/client/silence_proof.h"

#include <algorithm>

namespace kembar::client {

// A long --timeout gives a longer interval, and not more connections.
SilenceProof::SilenceProof(int64_t patience_ms, int64_t now_ms)
    : patience_ms_(patience_ms),
      interval_ms_(std::max<int64_t>(1'000, patience_ms / 9)),
      since_ms_(now_ms),
      begun_ms_(now_ms) {}

// The last attempt begins so late that its time to connect does not end before the patience does.
int64_t SilenceProof::LastAttemptDueMs() const {
  return std::max(demanded_ms_, since_ms_ + patience_ms_ - kLastAttemptMs);
}

int64_t SilenceProof::NextAttemptMs() const {
  // The very first attempt, and the first after a demand, are due at once: this time has passed.
  if (attempts_ == 0 || first_demanded_ == attempts_) return begun_ms_;
  const int64_t regular_ms = begun_ms_ + interval_ms_;
  return first_demanded_ && !last_attempt_ms_ ? std::min(regular_ms, LastAttemptDueMs())
                                              : regular_ms;
}

void SilenceProof::BeginPatience(int64_t now_ms) {
  since_ms_ = now_ms;
  if (first_demanded_) Demand(now_ms);
}

uint64_t SilenceProof::Begin(int64_t now_ms) {
  if (attempts_ == 0 || HasPaused(now_ms)) BeginPatience(now_ms);
  begun_ms_ = now_ms;
  if (first_demanded_ && !last_attempt_ms_ && now_ms >= LastAttemptDueMs())
    last_attempt_ms_ = now_ms;
  pending_[attempts_] = {now_ms};
  return attempts_++;
}

void SilenceProof::Notice(uint64_t attempt, SignOfLife sign, int64_t now_ms) {
  if (const auto one = pending_.find(attempt); one != pending_.end()) one->second.connected = true;
  const auto [seen, is_first] = seen_ms_.try_emplace(sign, now_ms);
  if (is_first || now_ms - seen->second > patience_ms_) BeginPatience(now_ms);
  seen->second = now_ms;
}

void SilenceProof::End(uint64_t attempt, bool answered, int64_t now_ms) {
  const Attempt ended = pending_.at(attempt);
  pending_.erase(attempt);
  // It had a connection, and ended before its own timeout. So the far end has closed it, and the
  // patience begins again.
  if (ended.connected && now_ms - ended.begun_ms < patience_ms_ - kLastAttemptMs) {
    since_ms_ = now_ms;
    last_attempt_ms_.reset();
  }
  answered_ = answered_ || answered;
  if (first_demanded_ && attempt >= *first_demanded_) has_failed_ = true;
}

void SilenceProof::Demand(int64_t now_ms) {
  first_demanded_ = attempts_;
  demanded_ms_ = now_ms;
  last_attempt_ms_.reset();
  has_failed_ = false;
}

SilenceProof::Verdict SilenceProof::Judge(int64_t now_ms) const {
  if (answered_) return Verdict::kAnswers;
  if (HasPaused(now_ms)) return Verdict::kOpen;
  const bool may_answer =
      now_ms < demanded_ms_ + patience_ms_ &&
      std::ranges::any_of(pending_, [](const auto& one) { return one.second.connected; });
  const bool is_silent = last_attempt_ms_ && now_ms >= *last_attempt_ms_ + kLastAttemptMs;
  return is_silent || (has_failed_ && !may_answer) ? Verdict::kLost : Verdict::kOpen;
}

}  // namespace kembar::client

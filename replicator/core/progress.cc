// SPDX-License-Identifier: Apache-2.0
#include "replicator/core/progress.h"

#include <algorithm>

#include "replicator/base/check.h"

namespace kembar {

void Progress::BecomeProbing(const Snapshot& at) {
  state_ = State::kProbing;
  ++session_;
  inflight_.clear();
  inflight_bytes_ = 0;
  reading_ = false;
  equal_to_ = differs_at_ = 0;
  Probe(0, at.next_seq);
  target_index_ = at.last_index;
  target_ms_ = at.now_ms;
  progress_ms_ = at.now_ms;
  resend_ms_ = resend_after_ms_;
}

void Progress::BecomeReplicating(uint64_t match, const Snapshot& at) {
  // A resend comes through here too, so its backoff must survive the reset.
  const int64_t resend_ms = resend_ms_;
  BecomeProbing(at);
  resend_ms_ = resend_ms;
  state_ = State::kReplicating;
  match_ = match;
  next_ = match + 1;
}

void Progress::BecomeDiverged(const Snapshot& at) {
  BecomeProbing(at);
  state_ = State::kDiverged;
}

void Progress::Sent(uint64_t last_index, size_t bytes, int64_t now_ms) {
  if (inflight_.empty()) progress_ms_ = now_ms;
  next_ = last_index + 1;
  inflight_.push_back({last_index, bytes});
  inflight_bytes_ += bytes;
}

uint64_t Progress::BeginRead(int64_t now_ms) {
  if (inflight_.empty()) progress_ms_ = now_ms;
  reading_ = true;
  return session_;
}

bool Progress::EndRead(uint64_t session) {
  if (session != session_ || !reading_) return false;
  reading_ = false;
  return true;
}

void Progress::Acknowledged(uint64_t index, const Snapshot& at) {
  if (index > match_) {
    progress_ms_ = at.now_ms;
    resend_ms_ = resend_after_ms_;
    match_ = index;
    next_ = std::max(next_, index + 1);
  }
  while (!inflight_.empty() && inflight_.front().last_index <= index) {
    inflight_bytes_ -= inflight_.front().bytes;
    inflight_.pop_front();
  }
  if (match_ >= target_index_) {
    in_sync_ms_ = match_ == at.last_index ? at.now_ms : target_ms_;
    target_index_ = at.last_index;
    target_ms_ = at.now_ms;
  }
}

// A mirror that misses records sends a position with seq 0. A position that answers the last
// heartbeat shows which records were sent before that heartbeat and have not arrived, unless
// the heartbeat has overtaken them.
bool Progress::MustResend(const Position& position, uint64_t received, int64_t now_ms) {
  const bool asks = position.seq == 0;
  const bool proves = position.seq == beat_.seq && !position.overtook;
  const bool missing = asks ? received + 1 < next_ : proves && received + 1 < beat_.next;
  const bool due = asks ? now_ms - asked_ms_ >= heartbeat_ms_ : now_ms - progress_ms_ >= resend_ms_;
  if (state_ != State::kReplicating || !missing || !due) return false;
  if (asks) asked_ms_ = now_ms;
  resend_ms_ = std::min(resend_ms_ * 2, resend_after_ms_ * 4);
  return true;
}

bool Progress::Narrow(const Position& position) {
  if (!IsFresh(position) || position.probe_index != probe_index_ ||
      position.durable_index < probe_index_) {
    return false;
  }
  (position.probe_match ? equal_to_ : differs_at_) = position.probe_index;
  return true;
}

void Progress::CheckInvariants(uint64_t last_index) const {
  CHECK(match_ < next_ && match_ <= last_index && next_ <= last_index + 1);
  CHECK(state_ == State::kReplicating || (inflight_.empty() && !reading_));
  size_t bytes = 0;
  uint64_t before = match_;
  for (const Inflight& sent : inflight_) {
    CHECK(sent.last_index > before && sent.last_index < next_);
    before = sent.last_index;
    bytes += sent.bytes;
  }
  CHECK(bytes == inflight_bytes_);
  CHECK(searching() ? equal_to_ < differs_at_ : equal_to_ == 0);
}

}  // namespace kembar

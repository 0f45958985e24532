// SPDX-License-Identifier: Apache-2.0
// progress.h — how far one other node holds the log, as the primary knows it, and what the primary
// may send to it next.
//
// States:
//   kProbing      The primary does not know yet where the two logs part. It sends heartbeats that
//                 ask for it, and no records.
//   kReplicating  The peer's log equals ours up to `match`. Records go out from `next` on, without
//                 waiting for each acknowledgement, until the window is full.
//   kDiverged     The logs differ where they should be equal. An operator has to decide.
//
// The model is tracker/progress.go of etcd's raft.
//
// Thread-safety: none. Owned by a Replica.
#pragma once

#include <cstdint>
#include <deque>

#include "replicator/core/message.h"

namespace kembar {

class Progress {
 public:
  enum class State : uint8_t { kProbing, kReplicating, kDiverged };

  // What the primary knows at the time of a change.
  struct Snapshot {
    int64_t now_ms = 0;       // the time by the monotonic clock
    uint64_t next_seq = 1;    // the number that the next heartbeat will have
    uint64_t last_index = 0;  // the last index of the primary's log
  };

  // `heartbeat_ms`: the shortest interval at which a peer's requests for missing records are
  // served. `resend_ms`: records are sent again when nothing was acknowledged for this time.
  Progress(int64_t heartbeat_ms, int64_t resend_ms, const Snapshot& at)
      : heartbeat_ms_(heartbeat_ms), resend_after_ms_(resend_ms), resend_ms_(resend_ms) {
    BecomeProbing(at);
  }

  // ---- Changes of state ------------------------------------------------------------------------

  // What the peer has acknowledged still counts, unless ForgetMatch is called too.
  void BecomeProbing(const Snapshot& at);
  // The peer holds our first `match` records durably, proven by a root.
  void BecomeReplicating(uint64_t match, const Snapshot& at);
  void BecomeDiverged(const Snapshot& at);
  // The peer no longer holds what it had acknowledged.
  void ForgetMatch() {
    match_ = 0;
    next_ = 1;
    in_sync_ms_ = -1;
  }

  // ---- Sending records -------------------------------------------------------------------------

  bool MaySend(size_t window_bytes) const {
    return state_ == State::kReplicating && !reading_ && inflight_bytes_ < window_bytes;
  }
  void Sent(uint64_t last_index, size_t bytes, int64_t now_ms);
  // BeginRead notes that the next records are being read from disk; nothing else is sent meanwhile.
  // Pass its result to EndRead, which returns false if `next` was reset since then.
  uint64_t BeginRead(int64_t now_ms);
  bool EndRead(uint64_t session);
  // The peer holds our first `index` records durably, proven by a root.
  void Acknowledged(uint64_t index, const Snapshot& at);

  // ---- Heartbeats and their answers ------------------------------------------------------------

  // The next heartbeat asks: do you hold the same records up to here?
  uint64_t probe_index() const { return state_ == State::kReplicating ? match_ : probe_index_; }
  void SentHeartbeat(uint64_t seq) { beat_ = {seq, next_, match_}; }
  // True when `position` was sent after the latest change of state or of the probe.
  bool IsFresh(const Position& position) const { return position.seq >= probe_seq_; }
  // True when the peer says that it holds less than it had acknowledged before it was asked.
  bool HasLostRecords(const Position& position) const {
    return position.seq == beat_.seq && position.durable_index < beat_.match;
  }
  // True when records that were sent have not arrived and it is time to send them again. `received`
  // is the last record of our log that the peer has received.
  bool MustResend(const Position& position, uint64_t received, int64_t now_ms);

  void Probe(uint64_t index, uint64_t next_seq) {
    probe_index_ = index;
    probe_seq_ = next_seq;
  }

  // ---- Search for the first record that differs ------------------------------------------------

  // The logs differ at or before record `index`.
  void BeginSearch(uint64_t index) {
    equal_to_ = 0;
    differs_at_ = index;
  }
  bool searching() const { return differs_at_ != 0; }
  // Applies the answer to the last probe. Returns false if `position` does not answer that probe.
  bool Narrow(const Position& position);
  bool found() const { return differs_at_ - equal_to_ <= 1; }
  uint64_t differs_at() const { return differs_at_; }
  uint64_t middle() const { return equal_to_ + (differs_at_ - equal_to_) / 2; }

  State state() const { return state_; }
  uint64_t match() const { return match_; }
  uint64_t next() const { return next_; }
  // The peer holds all that the primary had at this time. -1: it has never been in sync.
  int64_t in_sync_ms() const { return in_sync_ms_; }

  // Ends the process when an invariant below is broken.
  void CheckInvariants(uint64_t last_index) const;

 private:
  struct Inflight {
    uint64_t last_index = 0;
    size_t bytes = 0;
  };
  struct Beat {
    uint64_t seq = 0;
    uint64_t next = 1;
    uint64_t match = 0;
  };

  const int64_t heartbeat_ms_;
  const int64_t resend_after_ms_;

  State state_ = State::kProbing;
  // The peer's last record that is durable and equal to ours. Invariants: < next_, <= last_index.
  uint64_t match_ = 0;
  // The first record that has not been sent. Invariant: next_ <= last_index + 1.
  uint64_t next_ = 1;
  uint64_t session_ = 0;  // grows whenever next_ is reset
  // Sent and not acknowledged, oldest first. Invariants: match_ < last_index < next_, ascending;
  // empty unless replicating.
  std::deque<Inflight> inflight_;
  size_t inflight_bytes_ = 0;  // Invariant: the sum of the bytes in inflight_
  bool reading_ = false;       // a disk read is running. Invariant: only while replicating

  Beat beat_;  // `next_` and `match_` when the last heartbeat left
  uint64_t probe_index_ = 0;
  uint64_t probe_seq_ = 1;  // answers to earlier heartbeats do not count
  // Invariant while searching: equal_to_ < differs_at_. Not searching: both are 0.
  uint64_t equal_to_ = 0;
  uint64_t differs_at_ = 0;

  int64_t progress_ms_ = 0;        // when match_ last grew or sending began
  int64_t resend_ms_ = 0;          // the wait before a resend; doubles while nothing progresses
  int64_t asked_ms_ = -1'000'000;  // when we last served a request for missing records
  int64_t in_sync_ms_ = -1;
  // When match_ reaches target_index_, the peer holds all that the primary had at target_ms_.
  uint64_t target_index_ = 0;
  int64_t target_ms_ = 0;
};

}  // namespace kembar

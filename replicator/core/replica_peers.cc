// SPDX-License-Identifier: Apache-2.0
// replica_peers.cc — the primary and one mirror: how far the mirror's log is equal, and what it is
// sent next. The state of each peer is a Progress (progress.h).
#include <algorithm>
#include <utility>

#include "replicator/core/damage.h"
#include "replicator/core/replica.h"

namespace kembar {

Replica::Peer* Replica::FindPeer(const std::string& name) {
  if (!primary_) return nullptr;
  auto it = primary_->peers.find(name);
  return it == primary_->peers.end() ? nullptr : &it->second;
}

Progress::Snapshot Replica::At() const {
  return {.now_ms = now_.mono_ms, .next_seq = primary_->next_seq, .last_index = last_index_};
}

// The peer holds our first `match` records durably, proven by a root; go on from there.
void Replica::BeginReplicating(Peer* peer, uint64_t match) {
  peer->progress.BecomeReplicating(match, At());
  peer->SetTrouble("");
  peer->contradicts = false;
  peer->fenced_ms = -1;
}

// The last index up to which the peer's log (to `its_last`) can equal ours (to `last`).
uint64_t Replica::CommonWith(const Position& position, uint64_t last, uint64_t its_last) const {
  const bool begun = position.history.entries().empty();  // see message.h
  return EpochHistory::CommonIndex(history_, last, begun ? history_ : position.history, its_last);
}

// ---- Heartbeats and probes ---------------------------------------------------------------------

Heartbeat Replica::MakeHeartbeat(uint64_t epoch, uint64_t probe_index) const {
  const std::optional<Digest> root = OwnRoot(probe_index);
  return {.epoch = epoch,
          .primary = options_.self,
          .primary_address = options_.address,
          .log_uuid = log_uuid_,
          .last_index = last_index_,
          .commit_index = commit_index_,
          .probe_index = root ? probe_index : 0,
          .probe_root = root ? *root : merkle::EmptyRoot()};
}

void Replica::SendHeartbeat(Peer* peer) {
  // No mirror learns of an epoch before its first record is on this disk. If a mirror had seen an
  // epoch without any surviving record, no later failover could be proven complete.
  if (!peer->connected || durable_index_ < primary_->start || asking_) return;
  Heartbeat beat = MakeHeartbeat(primary_->epoch, peer->progress.probe_index());
  beat.seq = primary_->next_seq++;
  peer->progress.SentHeartbeat(beat.seq);
  SendTo(peer->name, std::move(beat));
}

void Replica::OnPosition(const std::string& from, const Position& position) {
  if (asking_) return OnPromise(from, position);
  Peer* peer = FindPeer(from);
  if (peer == nullptr || position.epoch != primary_->epoch) return;
  Progress& progress = peer->progress;
  peer->contact_ms = now_.mono_ms;
  peer->commit = position.commit_index;
  peer->no_space = position.no_space;
  peer->no_contents = position.no_contents;
  if (!position.log_uuid.empty() && position.log_uuid != log_uuid_) {
    peer->SetTrouble(
        Msg("holds another log by this name (identity {})", {position.log_uuid}).English());
    return;
  }
  if (position.busy) return;
  const bool replaced = std::exchange(peer->directory, position.directory) != position.directory;
  if (replaced || progress.HasLostRecords(position)) {
    progress.BecomeProbing(At());
    progress.ForgetMatch();
  }
  if (!replaced && progress.HasLostRecords(position)) {
    // The mirror has lost acknowledged records: an old disk, a failing one, or a repair. Begin the
    // next epoch, so that the mirror is not a witness until it holds that epoch's first record.
    // (HasLostRecords compares with the last heartbeat, so the reset above has not changed it.)
    if (!Counts(*peer)) return;
    return Change(NextOwnEpoch(from + " holds less than it acknowledged")).IgnoreError();
  }
  if (progress.state() == Progress::State::kDiverged) {
    // A mirror with an alarm refuses, but this one answers. Either it was repaired, or it never
    // learned that it differs. Compare the logs again. (Its older answers do not count.)
    if (!progress.IsFresh(position)) return;
    progress.BecomeProbing(At());
    progress.ForgetMatch();
  }
  if (progress.state() == Progress::State::kProbing) return OnProbeAnswer(peer, position);
  OnAck(peer, position.durable_index, position.durable_root);
  // What the peer holds beyond the common history will be cut off there, so it does not count.
  const uint64_t received = CommonWith(position, last_index_, position.received_index);
  if (progress.MustResend(position, received, now_.mono_ms)) {
    BeginReplicating(peer, std::min(progress.match(), position.durable_index));
  }
}

// Finds how far the peer's log equals ours: by epoch history, confirmed by a root.
void Replica::OnProbeAnswer(Peer* peer, const Position& position) {
  Progress& progress = peer->progress;
  if (progress.searching()) {
    if (progress.Narrow(position)) SearchOn(peer);
    return;
  }
  uint64_t common = CommonWith(position, durable_index_, position.durable_index);
  // If the peer's log ends in a block that our disk has lost, the logs are compared before it.
  std::optional<Digest> own = OwnRoot(common);
  const bool is_lost_here = !own;
  for (uint64_t back = 0; !own && back < kGapRecordsMax; ++back) own = OwnRoot(--common);
  if (!own) {
    peer->SetTrouble(Msg("cannot read the tree node for record {} here", {common}).English());
    return;
  }
  if (common == position.durable_index && *own == position.durable_root) {
    BeginReplicating(peer, common);
    OnAck(peer, common, position.durable_root);
    return;
  }
  const bool fresh = progress.IsFresh(position);
  const bool asked = progress.probe_index() == common;
  const bool answered =
      fresh && asked && position.probe_index == common && position.durable_index >= common;
  // If the peer has lost that root too, only the epochs can show that the logs are equal.
  const bool lost_at_both = is_lost_here && fresh && asked && position.probe_index == 0;
  if (lost_at_both || (answered && position.probe_match)) {
    BeginReplicating(peer, common);
  } else if (answered || common == position.durable_index) {
    // The histories agree up to `common`, but the records differ.
    progress.BeginSearch(common);
    SearchOn(peer);
  } else if (fresh && !asked) {
    Probe(peer, common);
  }
  // Otherwise the probe is on its way, and each heartbeat repeats it. Answering every position with
  // a heartbeat would never end.
}

void Replica::Probe(Peer* peer, uint64_t index) {
  peer->progress.Probe(index, primary_->next_seq);
  SendHeartbeat(peer);
}

// Asks for the root in the middle of what is not yet decided, until the first difference is found.
void Replica::SearchOn(Peer* peer) {
  Progress& progress = peer->progress;
  if (!progress.found()) return Probe(peer, progress.middle());
  const uint64_t index = progress.differs_at();
  peer->SetTrouble(
      Msg("log {} of {} and of {} differ from record {} on, though they should be equal there",
          {options_.log, peer->name, options_.self, index})
          .English());
  progress.BecomeDiverged(At());
  SendTo(peer->name,
         Refusal{Refusal::Why::kDiverged, primary_->epoch, options_.self, index, peer->trouble});
}

void Replica::OnAck(Peer* peer, uint64_t durable_index, const Digest& root) {
  if (peer->progress.state() != Progress::State::kReplicating) return;
  peer->contact_ms = now_.mono_ms;
  if (durable_index < peer->progress.match()) return;  // a newer acknowledgement came first
  std::optional<Digest> own = OwnRoot(durable_index);
  if (!own) return;  // the next heartbeat asks again
  if (*own != root) {
    peer->progress.BecomeProbing(At());
    SendHeartbeat(peer);
    return;
  }
  // The peer follows again, so its trouble ends, unless we cannot read the records that it lacks.
  if (durable_index > peer->progress.match() || durable_index == last_index_) {
    peer->SetTrouble("");
  }
  peer->progress.Acknowledged(durable_index, At());
  AdvanceCommit();
}

void Replica::OnRefusal(const std::string& from, const Refusal& refusal) {
  if (asking_) OnRefusedPromise(from, refusal);
  if (is_primary()) {
    Peer* peer = FindPeer(from);
    // The peer has promised this very epoch to us, so it refuses a late message of an earlier one.
    const bool late = refusal.why == Refusal::Why::kFenced &&
                      refusal.promised_epoch == primary_->epoch &&
                      refusal.promised_to == options_.self;
    if (peer == nullptr || late) return;
    peer->SetTrouble(refusal.text,
                     refusal.why == Refusal::Why::kStopped ? Cause::kNoSpace : Cause::kNone);
    peer->refused_ms = now_.mono_ms;
    // The mirror is back, but this node may have been replaced.
    if (refusal.why != Refusal::Why::kStopped && !LacksMirror()) primary_->runs_ahead = false;
    if (refusal.why == Refusal::Why::kFenced) return Outbid(peer, refusal);
    if (refusal.why != Refusal::Why::kDiverged) return;
    peer->progress.BecomeDiverged(At());
    // The two logs differ. If a loss was accepted since they parted, an operator has chosen ours.
    peer->contradicts = refusal.index != 0 && !history_.LossyAfter(refusal.index - 1);
    return;
  }
  if (refusal.why == Refusal::Why::kDiverged && from == following_.primary &&
      refusal.promised_epoch == following_.epoch && hard_.alarm.empty()) {
    RaiseAlarm(refusal.text, refusal.index);
  }
}

// ---- Shipping ----------------------------------------------------------------------------------

void Replica::Ship(Peer* peer) {
  if (durable_index_ < primary_->start) return;  // see SendHeartbeat
  const uint64_t closed = primary_->tail.back()->last_index();
  Progress& progress = peer->progress;
  while (peer->connected && progress.MaySend(options_.window_bytes) && progress.next() <= closed) {
    Entries entries{.epoch = primary_->epoch,
                    .primary = options_.self,
                    .log_uuid = log_uuid_,
                    .commit_index = commit_index_,
                    .frees_to = FreesTo(*peer)};
    if (progress.match() < primary_->start) entries.history = history_;
    if (SharedBatch batch = FindInTail(progress.next())) {
      progress.Sent(batch->last_index(), batch->bytes, now_.mono_ms);
      entries.batch = std::move(batch);
      SendTo(peer->name, std::move(entries));
      continue;
    }
    // These records are no longer in memory. Read only up to the tail, so that the tail can follow.
    const uint64_t tail_begins = primary_->tail.front()->first_index;
    const uint64_t to =
        progress.next() < tail_begins ? std::min(durable_index_, tail_begins - 1) : durable_index_;
    if (progress.next() > to) return;  // inside a batch that is not durable yet
    entries.catch_up = true;
    actions_.push_back(ReadAndSend{.peer = peer->name,
                                   .session = progress.BeginRead(now_.mono_ms),
                                   .first_index = progress.next(),
                                   .last_index = to,
                                   .bytes_max = options_.read_bytes,
                                   .header = std::move(entries)});
  }
}

void Replica::OnReadDone(const ReadDone& done) {
  Peer* peer = FindPeer(done.peer);
  if (peer == nullptr || !peer->progress.EndRead(done.session)) return;
  if (!done.status.ok()) {
    peer->SetTrouble(done.status.ToString());
    peer->progress.BecomeProbing(At());
    return;
  }
  const uint64_t first = peer->progress.next();
  if (done.last_index < first) return;  // acknowledged meanwhile
  met_records_ += done.last_index + 1 - first;
  met_bytes_ += done.bytes;
  peer->progress.Sent(done.last_index, done.bytes, now_.mono_ms);
}

SharedBatch Replica::FindInTail(uint64_t first_index) const {
  const auto it =
      std::ranges::lower_bound(primary_->tail, first_index, {}, &FrameBatch::first_index);
  return it != primary_->tail.end() && (*it)->first_index == first_index ? *it : nullptr;
}

// Batches stay in memory while they are not durable here, and the latest as long as they fit.
void Replica::TrimTail() {
  while (primary_->tail.size() > 1 && primary_->tail_bytes > options_.tail_bytes &&
         primary_->tail.front()->last_index() <= durable_index_) {
    primary_->tail_bytes -= primary_->tail.front()->bytes;
    primary_->tail.pop_front();
  }
}

uint64_t Replica::LagBytes(uint64_t match) const {
  if (match >= last_index_) return 0;
  uint64_t bytes = 0;
  const auto add = [&](const FrameBatch& batch) {
    if (batch.first_index > match) {
      bytes += batch.bytes;
      return;
    }
    const size_t held = match + 1 - batch.first_index;
    for (size_t i = held; i < batch.frames.size(); ++i) bytes += batch.frames[i].size();
  };
  add(primary_->turn);
  const std::deque<SharedBatch>& tail = primary_->tail;
  for (auto it = tail.rbegin(); it != tail.rend() && (*it)->last_index() > match; ++it) add(**it);
  const uint64_t older = std::max(tail.front()->first_index - 1, match) - match;  // not in memory
  return bytes + older * (met_bytes_ / std::max<uint64_t>(met_records_, 1));
}

}  // namespace kembar

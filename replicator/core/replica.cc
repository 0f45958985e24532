// SPDX-License-Identifier: Apache-2.0
// replica.cc — what both roles share: events in, writes and their completion, status.
#include "replicator/core/replica.h"

#include <utility>

#include "replicator/base/check.h"

namespace kembar {
namespace {

// Hard state that may lag is written at least this often.
constexpr int64_t kHardStateLazyMs = 1'000;

// Writes that became durable together need only the acknowledgement of the last one.
void DropLastAck(Actions* actions) {
  const Send* const last = actions->empty() ? nullptr : std::get_if<Send>(&actions->back());
  if (last != nullptr && std::holds_alternative<Ack>(last->message)) actions->pop_back();
}

}  // namespace

std::string_view LogStateName(LogState state) {
  switch (state) {
    case LogState::kProtected: return "protected";
    case LogState::kCatchingUp: return "catching-up";
    case LogState::kStalled: return "stalled";
    case LogState::kSolo: return "solo";
    case LogState::kNoPrimary: return "no-primary";
  }
  return "unknown";
}

Replica::Replica(ReplicaOptions options, const Store* store, Recovered recovered, Now now)
    : options_(std::move(options)),
      store_(store),
      directory_(DirectoryOf(store->node_uuid())),
      hard_(recovered.hard),
      hard_written_(hard_),
      hard_written_ms_(now.mono_ms),
      durable_promise_(hard_.promised_epoch),
      commit_index_(hard_.commit_index),
      mirrors_heard_ms_(now.mono_ms) {
  Reload(std::move(recovered));
}

void Replica::Reload(Recovered recovered) {
  last_index_ = recovered.last_index;
  last_time_us_ = recovered.last_time_us;
  last_batch_end_ = recovered.last_batch_end;
  frontier_ = std::move(recovered.frontier);
  CHECK(frontier_.size() == last_index_);
  history_ = std::move(recovered.history);
  log_uuid_ = std::move(recovered.log_uuid);
  control_ = std::move(recovered.control);
  control_index_ = recovered.control_index;
  positions_ = std::move(recovered.positions);
  knows_positions_ = recovered.knows_positions;
  durable_index_ = last_index_;
  durable_root_ = frontier_.Root();
  following_.verified_index = 0;
  // A repair may cut through a batch that was committed whole.
  commit_index_ = std::min(commit_index_, last_batch_end_);
  batch_ends_.clear();
  if (last_batch_end_ > commit_index_) batch_ends_.push_back(last_batch_end_);
}

void Replica::Step(Event event, Now now) {
  now_ = now;
  std::visit(Overloaded{
                 [&](AppendRequest& e) { AnswerIfFailed(e.ticket, OnAppend(&e)); },
                 [&](Connected& e) { OnConnection(e.peer, true); },
                 [&](Disconnected& e) { OnConnection(e.peer, false); },
                 [&](Received& e) { OnMessage(e); },
                 [&](LinkBusy& e) { OnLinkBusy(std::move(e)); },
                 [&](Persisted& e) { OnPersisted(e); },
                 [&](ReadDone& e) { OnReadDone(e); },
                 [&](Tick&) { OnTick(); },
                 [&](DiskSpace& e) { OnDiskSpace(std::move(e)); },
                 [&](CreateLog& e) { AnswerIfFailed(e.ticket, OnCreate(&e)); },
                 [&](FenceRequest& e) { AnswerIfFailed(e.ticket, OnFence(e)); },
                 [&](PromoteRequest& e) { OnPromote(std::move(e)); },
                 [&](PauseAppends& e) { AnswerIfFailed(e.ticket, OnPause(e)); },
                 [&](ChangeConfig& e) { AnswerIfFailed(e.ticket, OnChangeConfig(&e)); },
                 [&](AppendNote& e) { AnswerIfFailed(e.ticket, OnNote(&e)); },
                 [&](RepairRequest& e) { AnswerIfFailed(e.ticket, OnRepair(e)); },
                 [&](CallerWaits&) { OnCallerWaits(); },
                 [&](PeerProtocol& e) { protocols_[e.peer] = e.protocol; },
             },
             event);
}

Actions Replica::Flush(Now now) {
  now_ = now;
  if (stopped_.ok() && is_primary() && !asking_) {
    // While the disk is busy with this log, appends gather. They become one batch and one message.
    if (pending_.empty()) CloseTurn();
    AdvanceCommit();
    for (auto& [name, peer] : primary_->peers) Ship(&peer);
  }
  return std::exchange(actions_, {});
}

void Replica::OnConnection(const std::string& peer, bool connected) {
  links_.erase(peer);
  if (connected) links_[peer] = {};
  // The primary may have restarted with an old disk: compare again.
  if (peer == following_.primary) following_.verified_index = 0;
  Peer* known = FindPeer(peer);
  if (known == nullptr) return;
  known->connected = connected;
  known->no_space.clear();
  known->no_contents.clear();
  known->progress.BecomeProbing(At());
  if (connected) SendHeartbeat(known);
}

void Replica::OnLinkBusy(LinkBusy busy) {
  if (const auto linked = links_.find(busy.peer); linked != links_.end())
    linked->second.busy = std::move(busy);
}

void Replica::OnMessage(const Received& received) {
  if (!stopped_.ok()) return;  // the other nodes notice that this one is silent
  const std::string& from = received.peer;
  if (received.late_ms && links_.contains(from)) links_[from].late_ms = *received.late_ms;
  std::visit(
      Overloaded{
          [&](const Heartbeat& m) { OnHeartbeat(from, m); },
          [&](const Position& m) { OnPosition(from, m); },
          [&](const Entries& m) { OnEntries(from, m); },
          [&](const Ack& m) {
            Peer* peer = FindPeer(from);
            if (peer != nullptr && m.epoch == primary_->epoch && m.directory == peer->directory) {
              OnAck(peer, m.durable_index, m.durable_root);
            }
          },
          [&](const Refusal& m) { OnRefusal(from, m); },
          [&](const Fetch& m) { OnFetch(from, m); },
      },
      received.message);
}

void Replica::OnTick() {
  if (!stopped_.ok()) return;
  LearnPositions().IgnoreError();  // an append tries again, and gets the error
  if (resume_) Resume();
  ReviewRunningAhead();
  if (asking_) {
    Ask();
  } else if (is_primary()) {
    TickPrimary();
  }
  hard_.commit_index = commit_index_;
  if (!recovering_ && hard_ != hard_written_ &&
      now_.mono_ms - hard_written_ms_ >= kHardStateLazyMs) {
    hard_written_ms_ = now_.mono_ms;
    PersistHard({});
  }
}

// ---- Writes ------------------------------------------------------------------------------------

std::optional<HardState> Replica::WithUnwrittenCommit() const {
  if (!stopped_.ok() || !pending_.empty() || commit_index_ <= hard_written_.commit_index) return {};
  HardState hard = hard_written_;
  hard.commit_index = commit_index_;
  return hard;
}

void Replica::PersistHard(PendingWrite then) { PersistWrite(LogWrite{}, std::move(then)); }

void Replica::PersistWrite(LogWrite write, PendingWrite then) {
  write.log = options_.log;
  hard_.commit_index = commit_index_;
  if (hard_ != hard_written_) {
    write.hard = hard_;
    hard_written_ = hard_;
  }
  then.promised_epoch = hard_.promised_epoch;
  pending_.push_back(std::move(then));
  actions_.push_back(Persist{std::move(write)});
}

void Replica::OnPersisted(const Persisted& event) {
  if (!stopped_.ok()) return;
  CHECK(!pending_.empty());
  if (!event.status.ok()) return Stop(event.status);
  PendingWrite done = std::move(pending_.front());
  pending_.pop_front();
  if (done.reloads) recovering_ = false;  // Reload has been called
  durable_promise_ = done.promised_epoch;
  if (done.last_index != 0) {
    CHECK(done.last_index > durable_index_ && done.last_index <= last_index_);
    const uint64_t before = std::exchange(durable_index_, done.last_index);
    durable_root_ = done.root;
    if (is_primary()) {
      // The epoch's first record has just become durable. No heartbeat could leave before that.
      if (before < primary_->start && durable_index_ >= primary_->start) {
        for (auto& [name, peer] : primary_->peers) SendHeartbeat(&peer);
      }
      TrimTail();
      AdvanceCommit();
    } else if (done.ack_epoch != 0 && done.ack_epoch == hard_.promised_epoch &&
               done.ack_epoch == following_.epoch) {
      // A promise to a higher epoch since then forbids the acknowledgement.
      DropLastAck(&actions_);
      SendTo(following_.primary, MakeAck());
    }
  }
  if (done.reply && done.reply->fence) {
    // A promise is answered with what this node holds now that the promise is durable.
    done.reply->fence->commit_index = commit_index_;
    done.reply->fence->held = MakeWitness();
  }
  if (done.reply) actions_.push_back(*std::move(done.reply));
  if (done.again) Step(*std::move(done.again), now_);
  // Messages that arrived during the truncation were dropped: ask for the records again.
  if (done.reloads && following_.epoch != 0 && following_.epoch == hard_.promised_epoch) {
    SendTo(following_.primary, MakePosition(0));
  }
}

// A failed write says nothing about what is on the disk: this replica ends here, and the process
// restarts from what is durable.
void Replica::Stop(const Status& why) {
  stopped_ = why.Prepend(Msg("log {} is closed for writing", {options_.log}));
  for (PendingWrite& write : pending_) {
    if (write.reply) AnswerIfFailed(write.reply->ticket, stopped_);
    const auto* order = write.again ? std::get_if<PromoteRequest>(&*write.again) : nullptr;
    if (order != nullptr) AnswerIfFailed(order->ticket, stopped_);
  }
  pending_.clear();
  FailWaiters(stopped_);
}

void Replica::SendTo(const std::string& peer, Message message) {
  actions_.push_back(Send{peer, std::move(message)});
}

void Replica::AnswerIfFailed(Ticket ticket, Status status) {
  if (ticket == 0 || status.ok()) return;
  actions_.push_back(Reply{.ticket = ticket, .status = std::move(status)});
}

// ---- Records -----------------------------------------------------------------------------------

// Takes one frame into memory: index, positions, control. The caller has checked it and has added
// it to the tree.
void Replica::ApplyRecord(std::string_view frame, const RecordView& record) {
  CHECK(record.index == last_index_ + 1 && frontier_.size() >= record.index);
  last_index_ = record.index;
  last_time_us_ = record.time_us;
  ++met_records_;
  met_bytes_ += frame.size();
  if (!record.source.empty()) {
    positions_[std::string(record.source)] = {record.position, record.index};
  }
  if (IsControl(record.kind)) {
    control_ = *DecodeControl(record.payload);
    control_index_ = record.index;
    if (log_uuid_.empty()) log_uuid_ = control_.log_uuid;
    history_.Append(EntryOf(record.epoch, record.index, control_));
  }
  if (record.batch_end) {
    last_batch_end_ = record.index;
    batch_ends_.push_back(record.index);
  }
}

// Only appends need the positions, so a mirror works while its index is being made. A position in
// memory is never older than the stored one. After a truncation, Reload replaces all of them.
Status Replica::LearnPositions() {
  if (knows_positions_) return {};
  RETURN_IF_ERROR(store_->CheckIndexed(options_.log));
  ASSIGN_OR_RETURN(Recovered stored, store_->Recover(options_.log));
  if (!stored.knows_positions) {
    return {Code::kUnavailable, Msg("the index is made again"), Msg("retry in a moment")};
  }
  positions_.merge(stored.positions);
  knows_positions_ = true;
  return {};
}

// Moves the commit index to the last end of a batch at or below `limit`.
void Replica::SetCommit(uint64_t limit) {
  while (!batch_ends_.empty() && batch_ends_.front() <= limit) {
    commit_index_ = batch_ends_.front();
    batch_ends_.pop_front();
  }
}

// The Merkle root of our first `index` records, if it is available now.
std::optional<Digest> Replica::OwnRoot(uint64_t index) const {
  if (index > last_index_) return std::nullopt;
  if (index == 0) return merkle::EmptyRoot();
  if (index == durable_index_) return durable_root_;
  if (index == last_index_) return frontier_.Root();
  if (const SharedBatch next = primary_ ? FindInTail(index + 1) : nullptr) return next->prev_root;
  if (primary_ && index + 1 == primary_->turn.first_index) return primary_->turn.prev_root;
  if (index > durable_index_) return std::nullopt;
  const Result<Digest> root = store_->RootAt(options_.log, index);
  return root.ok() ? std::optional(*root) : std::nullopt;
}

Witness Replica::MakeWitness() const {
  return {.name = options_.self,
          .directory = directory_,
          .durable_index = durable_index_,
          .seen_epoch = hard_.seen_epoch,
          .history = history_,
          .control = control_,
          .alarm = hard_.alarm};
}

// ---- Status ------------------------------------------------------------------------------------

// Whether this peer may have been silent since `time_ms`. -1 means "never".
bool Replica::IsRecent(const std::string& peer, int64_t time_ms, Now now) const {
  const auto linked = links_.find(peer);
  const int64_t late_ms = linked == links_.end() ? 0 : linked->second.late_ms;
  return time_ms >= 0 && now.mono_ms - time_ms <= options_.silence_ms + late_ms;
}

// When this peer was last heard. While its next messages wait behind its own bytes, these count.
int64_t Replica::HeardMs(const std::string& peer, int64_t contact_ms, Now now) const {
  const auto linked = links_.find(peer);
  if (linked == links_.end() || IsRecent(peer, contact_ms, now)) return contact_ms;
  const LinkBusy& busy = linked->second.busy;
  // Only a peer that was not silent yet when the queue began is excused by it.
  const bool waits = IsRecent(peer, contact_ms, {.mono_ms = busy.queued_ms});
  return waits ? std::max(contact_ms, busy.heard_ms) : contact_ms;
}

bool Replica::Hears(const std::string& peer, int64_t contact_ms, Now now) const {
  return IsRecent(peer, HeardMs(peer, contact_ms, now), now);
}

ReplicaStatus Replica::status(Now now) const {
  auto ago = [&](int64_t since) { return since < 0 ? int64_t{-1} : now.mono_ms - since; };
  ReplicaStatus s;
  s.directory = directory_;
  s.role = is_primary() ? Role::kPrimary : Role::kMirror;
  s.state = is_primary() || asking_ ? PrimaryState(now) : MirrorState(now);
  s.epoch = is_primary() ? hard_.promised_epoch : std::max(following_.epoch, history_.LastEpoch());
  s.primary = is_primary() || asking_ ? options_.self : following_.primary;
  s.primary_address = is_primary() ? options_.address : following_.address;
  s.last_index = last_index_;
  s.durable_index = durable_index_;
  s.commit_index = commit_index_;
  s.runs_ahead = is_primary() && primary_->runs_ahead;
  s.ahead_to = local_index();
  s.durable_root = durable_root_;
  s.primary_last_index = is_primary() ? last_index_ : following_.last_index;
  const int64_t heard_ms = HeardMs(following_.primary, following_.contact_ms, now);
  s.primary_contact_ms_ago = is_primary() ? 0 : ago(heard_ms);
  s.news_wait = !is_primary() && heard_ms != following_.contact_ms;
  s.in_sync_ms_ago = is_primary() ? 0 : ago(following_.in_sync_ms);
  s.control = control_;
  s.control_index = control_index_;
  s.history = history_;
  s.hard = hard_;
  s.source_names = positions_.size();
  s.paused = is_primary() && now.mono_ms < primary_->paused_until_ms;
  s.trouble = !stopped_.ok() ? stopped_.ToString() : trouble_;
  if (s.trouble.empty()) s.trouble = hard_.alarm;
  if (s.trouble.empty() && !space_.refused.empty()) {
    s.trouble = Msg("{}: new records are refused", {space_.refused}).English();
    s.trouble_cause = Cause::kNoSpace;
  }
  if (!primary_) return s;
  for (const auto& [name, peer] : primary_->peers) {
    const Member* member = control_.config.Find(name);
    const std::string& refuses = peer.no_space.empty() ? peer.no_contents : peer.no_space;
    const bool only_full = peer.trouble.empty() && !refuses.empty();
    s.peers.push_back({.name = name,
                       .address = member ? member->address : "",
                       .member = Counts(peer),
                       .connected = peer.connected,
                       .durable_index = peer.progress.match(),
                       .commit_index = peer.commit,
                       .in_sync_ms_ago = ago(peer.progress.in_sync_ms()),
                       .contact_ms_ago = ago(HeardMs(name, peer.contact_ms, now)),
                       .lag_bytes = LagBytes(peer.progress.match()),
                       .trouble = only_full ? refuses : peer.trouble,
                       .trouble_cause = only_full ? Cause::kNoSpace : peer.trouble_cause});
  }
  return s;
}

}  // namespace kembar

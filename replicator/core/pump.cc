// SPDX-License-Identifier: Apache-2.0
#include "replicator/core/pump.h"

#include <algorithm>

#include "replicator/base/check.h"

namespace kembar {
namespace {

// Ticks of different logs are grouped for this time, and longer if there are many logs.
constexpr int64_t kTickPauseMs = 10;
constexpr size_t kLogsForOneMoreMs = 20;
constexpr int64_t kTickSpread = 37;  // has no factor in common with usual intervals

}  // namespace

PeerRead ReadForPeer(const Store& store, const std::string& log, ReadAndSend order) {
  PeerRead result{.done = {.peer = std::move(order.peer), .session = order.session},
                  .entries = std::move(order.header)};
  Result<FrameBatch> read = store.Read(log, order.first_index, order.last_index, order.bytes_max);
  result.done.status = read.status();
  if (!read.ok()) return result;
  result.done.last_index = read->last_index();
  result.done.bytes = read->bytes;
  result.entries.batch = std::make_shared<const FrameBatch>(*std::move(read));
  return result;
}

Pump::Pump(ReplicaOptions replica, const Store* store, PumpOwner* owner, bool check_invariants)
    : options_(std::move(replica)),
      store_(store),
      owner_(owner),
      check_invariants_(check_invariants),
      tick_ms_(std::max<int64_t>(1, options_.heartbeat_ms / 2)) {}

// ---- Logs --------------------------------------------------------------------------------------

Result<std::unique_ptr<Pump::Slot>> Pump::MakeSlot(const std::string& log, Now now) const {
  ASSIGN_OR_RETURN(const std::vector<std::string> removed, store_->Removed());
  if (removing_.contains(log) || std::find(removed.begin(), removed.end(), log) != removed.end()) {
    return Status(Code::kUnavailable, Msg("log {} is being removed from this node", {log}),
                  Msg("try again in a moment"));
  }
  Result<Recovered> recovered = store_->Recover(log);
  if (!recovered.ok()) return recovered.status().Prepend(Msg("recover log {}", {log}));
  ReplicaOptions options = options_;
  options.log = log;
  std::unique_ptr<Slot> slot(new Slot{
      .log = log, .replica = Replica(std::move(options), store_, *std::move(recovered), now)});
  for (const std::string& peer : connected_) slot->replica.Step(Connected{peer}, now);
  for (const auto& [peer, protocol] : protocols_)
    slot->replica.Step(PeerProtocol{peer, protocol}, now);
  slot->replica.Step(SpaceOf(log), now);
  return slot;
}

void Pump::Add(std::unique_ptr<Slot> slot, Now now) {
  // Logs that are opened together should not tick together.
  const int64_t turn = static_cast<int64_t>(slots_.size()) * kTickSpread % tick_ms_;
  slot->tick = ticks_.emplace(now.mono_ms + tick_ms_ - turn, slot.get());
  slot->shown = {slot->replica.commit_index(), slot->replica.local_index()};
  owner_->OnCommit(slot->log, slot->shown.first, slot->shown.second);
  slots_.emplace(slot->log, std::move(slot));
}

Status Pump::Open(const std::string& log, Now now) {
  if (slots_.contains(log)) return {};
  ASSIGN_OR_RETURN(std::unique_ptr<Slot> slot, MakeSlot(log, now));
  Add(std::move(slot), now);
  return {};
}

Status Pump::Create(const std::string& log, CreateLog order, Now now) {
  CHECK(!slots_.contains(log));
  ASSIGN_OR_RETURN(std::unique_ptr<Slot> slot, MakeSlot(log, now));
  Slot* const made = slot.get();
  made->replica.Step(std::move(order), now);
  // The replica has refused, and its last action is the reply that says why.
  if (!made->replica.is_primary()) return std::get<Reply>(made->replica.Flush(now).back()).status;
  Add(std::move(slot), now);
  Touch(made);
  return {};
}

Status Pump::Remove(const std::string& log, const RemoveLog& order, Now now) {
  const auto found = slots_.find(log);
  if (found == slots_.end()) return {Code::kNotFound, Msg("this node does not hold log {}", {log})};
  Slot* const slot = found->second.get();
  CHECK(!slot->touched);
  RETURN_IF_ERROR(slot->replica.CheckRemove(order, now));
  ticks_.erase(slot->tick);
  slots_.erase(found);
  turns_.Forget(log);
  removing_[log] = order.ticket;
  owner_->OnWrites({LogWrite{.log = log, .remove = true}});
  return {};
}

const Replica* Pump::Find(const std::string& log) const {
  auto it = slots_.find(log);
  return it == slots_.end() ? nullptr : &it->second->replica;
}

// ---- Events ------------------------------------------------------------------------------------

void Pump::Touch(Slot* slot) {
  if (check_invariants_) slot->invariants.Check(slot->replica);
  if (slot->touched) return;
  slot->touched = true;
  touched_.push_back(slot);
}

void Pump::StepSlot(Slot* slot, Event event, Now now) {
  slot->replica.Step(std::move(event), now);
  Touch(slot);
}

void Pump::Step(const std::string& log, Event event, Now now) {
  auto it = slots_.find(log);
  if (it == slots_.end()) return;
  const Replica& replica = it->second->replica;
  const auto* const received = std::get_if<Received>(&event);
  const auto* const entries = received ? std::get_if<Entries>(&received->message) : nullptr;
  if (entries != nullptr && !replica.IsStranger(received->peer) &&
      !turns_.Admits(log, *entries, replica.last_index(), now.mono_ms)) {
    return;
  }
  StepSlot(it->second.get(), std::move(event), now);
}

void Pump::Written(std::vector<WriteResult> results, Now now) {
  for (WriteResult& result : results) {
    if (const auto removed = removing_.extract(result.log)) {
      owner_->OnReply(result.log, {.ticket = removed.mapped(), .status = std::move(result.status)});
      continue;
    }
    Slot* slot = slots_.at(result.log).get();
    CHECK(!slot->unwritten.empty());
    unwritten_bytes_ -= slot->unwritten.front();
    slot->unwritten.pop_front();
    if (result.recovered) slot->replica.Reload(*std::move(result.recovered));
    StepSlot(slot, Persisted{std::move(result.status)}, now);
  }
}

void Pump::SetConnected(const std::string& peer, bool connected, Now now) {
  connected_.erase(peer);
  if (connected) connected_.insert(peer);
  for (auto& [log, slot] : slots_) {
    StepSlot(slot.get(), connected ? Event(Connected{peer}) : Event(Disconnected{peer}), now);
  }
}

void Pump::NoteProtocol(const PeerProtocol& seen, Now now) {
  if (std::exchange(protocols_[seen.peer], seen.protocol) == seen.protocol) return;
  for (auto& [log, slot] : slots_) StepSlot(slot.get(), seen, now);
}

void Pump::NoteLinkBusy(const LinkBusy& busy, Now now) {
  for (auto& [log, slot] : slots_) {
    if (!slot->replica.IsStranger(busy.peer)) StepSlot(slot.get(), busy, now);
  }
}

const DiskSpace& Pump::SpaceOf(const std::string& log) const {
  const auto found = refused_.find(log);
  return found == refused_.end() ? all_refused_ : found->second;
}

void Pump::SetRefused(DiskSpace all, std::map<std::string, DiskSpace> logs, Now now) {
  all_refused_ = std::move(all);
  refused_ = std::move(logs);
  for (auto& [log, slot] : slots_) StepSlot(slot.get(), SpaceOf(log), now);
}

int64_t Pump::next_tick_ms() const {
  if (ticks_.empty()) return INT64_MAX;
  const auto more_ms = static_cast<int64_t>(slots_.size() / kLogsForOneMoreMs);
  return std::max(ticks_.begin()->first, ticked_ms_ + std::min(kTickPauseMs + more_ms, tick_ms_));
}

void Pump::Tick(Now now) {
  if (now.mono_ms < next_tick_ms()) return;
  ticked_ms_ = now.mono_ms;
  while (!ticks_.empty() && ticks_.begin()->first <= now.mono_ms) {
    Slot* const due = ticks_.begin()->second;
    MoveTick(due, INT64_MAX);  // Finish decides when the next one comes
    StepSlot(due, kembar::Tick{}, now);
  }
}

std::vector<LogWrite> Pump::LastWrites() const {
  std::vector<LogWrite> writes;
  for (const auto& [log, slot] : slots_) {
    std::optional<HardState> hard = slot->replica.WithUnwrittenCommit();
    if (hard) writes.push_back({.log = log, .hard = std::move(hard)});
  }
  return writes;
}

void Pump::MoveTick(Slot* slot, int64_t when_ms) {
  auto tick = ticks_.extract(slot->tick);
  tick.key() = when_ms;
  slot->tick = ticks_.insert(std::move(tick));
}

// ---- The end of a turn -------------------------------------------------------------------------

// The writes of all logs leave in one call, so that they can share a sync (group commit).
void Pump::Finish(Now now) {
  std::vector<LogWrite> writes;
  for (Slot* slot : std::exchange(touched_, {})) {
    Actions actions = slot->replica.Flush(now);
    if (check_invariants_) slot->invariants.Check(slot->replica);
    slot->touched = false;
    const std::pair reached(slot->replica.commit_index(), slot->replica.local_index());
    if (std::exchange(slot->shown, reached) != reached)
      owner_->OnCommit(slot->log, reached.first, reached.second);
    for (Action& action : actions) {
      if (auto* persist = std::get_if<Persist>(&action)) {
        const SharedBatch& batch = persist->write.batch;
        unwritten_bytes_ += slot->unwritten.emplace_back(batch ? batch->bytes : 0);
        writes.push_back(std::move(persist->write));
      } else if (auto* send = std::get_if<Send>(&action)) {
        if (auto* const own = std::get_if<Position>(&send->message)) turns_.Amend(slot->log, own);
        owner_->OnSend(slot->log, std::move(*send));
      } else if (auto* read = std::get_if<ReadAndSend>(&action)) {
        owner_->OnRead(slot->log, std::move(*read));
      } else {
        owner_->OnReply(slot->log, std::get<Reply>(action));
      }
    }
    // The slot has just ticked, or it was resting. Its tick can only become earlier here, so a busy
    // log cannot put off its own heartbeat.
    if (slot->tick->first > now.mono_ms + tick_ms_) {
      const int64_t pause_ms = slot->replica.Rests(now) ? options_.rest_ms() : tick_ms_;
      MoveTick(slot, std::min(slot->tick->first, now.mono_ms + pause_ms));
    }
  }
  turns_.Tick(unwritten_bytes_, now.mono_ms);
  if (!writes.empty()) owner_->OnWrites(std::move(writes));
}

}  // namespace kembar

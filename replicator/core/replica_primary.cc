// SPDX-License-Identifier: Apache-2.0
// replica_primary.cc — the primary's half: appends, the batch of a turn, commit.
#include <algorithm>
#include <utility>

#include "replicator/core/replica.h"

namespace kembar {

// ---- Appends -----------------------------------------------------------------------------------

Status Replica::CheckPrimary() const {
  RETURN_IF_ERROR(stopped_);
  if (asking_) {
    std::string mirrors;
    for (const Member& member : control_.config.members) {
      if (member.name != options_.self) mirrors += (mirrors.empty() ? "" : ", ") + member.name;
    }
    return {Code::kUnavailable,
            Msg("primary {} waits for the promise of {} to epoch {}",
                {options_.self, mirrors, EpochText(asking_->order.epoch)}),
            Msg("retry in a moment; bring the mirror back if it is away")};
  }
  if (is_primary()) return {};
  return {
      Code::kNotPrimary,
      Msg("node {} is not the primary of log {}{}",
          {options_.self, options_.log,
           following_.primary.empty() ? Msg() : Msg("; the primary is {}", {following_.primary})})};
}

Status Replica::CheckAppend(const AppendRequest& request) const {
  RETURN_IF_ERROR(CheckPrimary());
  if (now_.mono_ms < primary_->paused_until_ms) {
    return {Code::kUnavailable, Msg("appends are paused for a switchover"),
            Msg("retry in a moment")};
  }
  if (Contradicted()) {
    return {
        Code::kPrecondition,
        Msg("log {} has diverged (split brain), and each side holds records that the other lacks: "
            "appends are refused until an operator chooses one",
            {options_.log}),
        Msg("see kembarctl status; then kembarctl repair, or kembarctl failover --accept-loss")};
  }
  if (request.epoch != 0 && request.epoch != primary_->epoch) {
    return {Code::kGap, Msg("the log is in epoch {}, not in {}",
                            {EpochText(primary_->epoch), EpochText(request.epoch)})};
  }
  RETURN_IF_ERROR(CheckSpace(request));
  if (primary_->waiting_bytes >= options_.pending_bytes_max) {
    return {Code::kUnavailable,
            Msg("{} MiB are waiting for a mirror already", {primary_->waiting_bytes >> 20}),
            Msg("retry with the same position when the mirror is back")};
  }
  if (request.drafts.empty() || request.source.empty() || request.position == 0) {
    return {Code::kInvalid, Msg("an append needs a source, a position above 0 and a draft")};
  }
  if (positions_.size() >= options_.sources_max && !positions_.contains(request.source)) {
    return {Code::kFull,
            Msg("log {} has {} {source|sources} already, and takes no new one",
                {options_.log, positions_.size()}),
            Msg("append as a source that the log knows, or raise limits.sources_per_log at {}",
                {options_.self})};
  }
  return {};
}

Status Replica::OnAppend(AppendRequest* request) {
  if (is_primary()) RETURN_IF_ERROR(LearnPositions());
  RETURN_IF_ERROR(CheckAppend(*request));
  const auto known = positions_.find(request->source);
  const auto [last_position, last] =
      known == positions_.end() ? std::pair<uint64_t, uint64_t>() : known->second;
  if (request->position <= last_position) {
    // The source has used this position or a later one. Answer when all that is committed.
    const auto repeated = std::make_shared<const AppendRequest>(std::move(*request));
    WaitForCommit(last, {repeated->ticket, repeated, 0, repeated->sight});
    return {};
  }
  if (request->after_position && *request->after_position != last_position) {
    return {Code::kGap,
            Msg("source {} is at position {} here, not at {}",
                {request->source, last_position, *request->after_position}),
            Msg("send everything after that position again")};
  }
  CountSpace(*request);
  size_t bytes = 0;
  std::vector<Record> records;
  records.reserve(request->drafts.size());
  for (size_t i = 0; i < request->drafts.size(); ++i) {
    Draft& draft = request->drafts[i];
    bytes += draft.payload.size();
    records.push_back({.kind = draft.kind,
                       .batch_end = i + 1 == request->drafts.size(),
                       .source = request->source,
                       .position = request->position,
                       .package = std::move(draft.package),
                       .item = std::move(draft.item),
                       .title = std::move(draft.title),
                       .value = std::move(draft.value),
                       .unit = std::move(draft.unit),
                       .documents = std::move(draft.documents),
                       .payload = std::move(draft.payload)});
  }
  AddRecords(std::move(records));
  primary_->waiting_bytes += bytes;
  WaitForCommit(last_index_, {.ticket = request->ticket, .bytes = bytes, .sight = request->sight});
  if (primary_->turn.bytes >= options_.batch_bytes_max) CloseTurn();
  return {};
}

void Replica::AddRecords(std::vector<Record> records) {
  FrameBatch& turn = primary_->turn;
  if (turn.frames.empty()) turn = {.first_index = last_index_ + 1, .prev_root = frontier_.Root()};
  for (Record& record : records) {
    record.index = turn.last_index() + 1;
    record.epoch = primary_->epoch;
    // The clock may have been set back, or be behind that of the primary before.
    record.time_us = std::max(now_.wall_us, last_time_us_);
    if (record.time_us != now_.wall_us) record.clock_us = now_.wall_us;
    turn.bytes += turn.frames.emplace_back(EncodeRecord(record)).size();
  }
  const std::span<const std::string> added = std::span(turn.frames).last(records.size());
  frontier_.AppendFrames(added, &primary_->turn_nodes);
  for (const std::string& frame : added) ApplyRecord(frame, *ViewRecord(frame));
}

// All records since the last call become one batch, written and shipped as one.
void Replica::CloseTurn() {
  if (primary_->turn.frames.empty()) return;
  primary_->turn.root = frontier_.Root();
  const auto batch = std::make_shared<const FrameBatch>(std::exchange(primary_->turn, {}));
  primary_->tail_bytes += batch->bytes;
  primary_->tail.push_back(batch);
  PersistWrite(LogWrite{.batch = batch, .nodes = std::exchange(primary_->turn_nodes, {})},
               {.last_index = last_index_, .root = batch->root});
}

void Replica::WaitForCommit(uint64_t index, Waiter waiter) {
  const bool is_local = waiter.sight == Sight::kLocal;
  Waiters* const waiters = is_local ? &primary_->local_waiters : &primary_->waiters;
  waiters->emplace(index, std::move(waiter));
  AnswerUpTo(is_local ? local_index() : commit_index_, waiters);
}

uint64_t Replica::DurableIndexOf(Ticket ticket) const {
  if (!primary_) return 0;
  for (const Waiters* waiters : {&primary_->waiters, &primary_->local_waiters}) {
    for (const auto& [index, waiter] : *waiters) {
      if (index > durable_index_) break;
      if (waiter.ticket == ticket) return index;
    }
  }
  return 0;
}

void Replica::AnswerUpTo(uint64_t reached, Waiters* waiters) {
  while (!waiters->empty() && waiters->begin()->first <= reached) {
    const auto& [index, waiter] = *waiters->begin();
    uint32_t sites = 1;
    for (const auto& [name, peer] : primary_->peers) {
      if (Counts(peer) && peer.progress.match() >= index) ++sites;
    }
    actions_.push_back(Reply{.ticket = waiter.ticket,
                             .index = waiter.repeated ? 0 : index,
                             .epoch = primary_->epoch,
                             .repeated = waiter.repeated,
                             .sites = sites,
                             .uncommitted = index > commit_index_});
    primary_->waiting_bytes -= waiter.bytes;
    waiters->erase(waiters->begin());
  }
}

void Replica::FailWaiters(const Status& why) {
  if (!primary_) return;
  for (Waiters* waiters : {&primary_->waiters, &primary_->local_waiters}) {
    for (const auto& [index, waiter] : std::exchange(*waiters, {}))
      AnswerIfFailed(waiter.ticket, why);
  }
  primary_->waiting_bytes = 0;
}

// ---- Commit ------------------------------------------------------------------------------------

// Whether this mirror's acknowledgements count: the epoch names it, with this data directory.
bool Replica::Counts(const Peer& peer) const {
  const Member* member = FindNode(control_.config.members, peer.name);
  return member != nullptr && member->directory == peer.directory && peer.directory != 0;
}

// Whether another node has committed records that differ from ours.
bool Replica::Contradicted() const {
  return std::ranges::any_of(primary_->peers,
                             [](const auto& entry) { return entry.second.contradicts; });
}

// How far the log is durable here and on as many mirrors as the epoch demands.
uint64_t Replica::HeldByQuorum() const {
  const uint32_t required = control_.config.RequiredMirrors();
  if (required == 0) return durable_index_;
  std::vector<uint64_t> matches;
  for (const auto& [name, peer] : primary_->peers) {
    if (Counts(peer)) matches.push_back(peer.progress.match());
  }
  if (matches.size() < required) return 0;
  std::ranges::sort(matches, std::greater<>());
  return std::min(durable_index_, matches[required - 1]);
}

void Replica::AdvanceCommit() {
  // Records of earlier epochs are committed only through one of this epoch (Raft, section 5.4.2).
  const uint64_t limit = HeldByQuorum();
  if (limit >= primary_->start) SetCommit(limit);
  AnswerUpTo(commit_index_, &primary_->waiters);
  AdvanceLocalIndex();
}

bool Replica::InSync(const Peer& peer, Now now) const {
  return peer.connected && IsRecent(peer.name, peer.progress.in_sync_ms(), now);
}

bool Replica::Rests(Now now) const {
  if (asking_ || resume_ || hard_ != hard_written_ || hard_.commit_index != commit_index_) {
    return false;
  }
  if (!is_primary()) return true;
  const auto in_sync = [&](const auto& entry) { return InSync(entry.second, now); };
  return primary_->announced_commit == last_index_ && std::ranges::all_of(primary_->peers, in_sync);
}

uint32_t Replica::MirrorsInSync(Now now) const {
  uint32_t count = 0;
  for (const auto& [name, peer] : primary_->peers) {
    if (Counts(peer) && InSync(peer, now)) ++count;
  }
  return count;
}

LogState Replica::PrimaryState(Now now) const {
  if (!stopped_.ok()) return LogState::kStalled;
  if (asking_) {
    if (now.mono_ms - asking_->since_ms > options_.silence_ms) return LogState::kStalled;
    if (!is_primary()) return LogState::kCatchingUp;
  }
  if (Contradicted()) return LogState::kStalled;
  const Config& config = control_.config;
  const uint32_t wanted = std::max(1U, config.MirrorsOfQuorum());
  if (config.members.size() == 1) return LogState::kSolo;
  uint32_t answering = 0;
  for (const auto& [name, peer] : primary_->peers) {
    const bool diverged = peer.progress.state() == Progress::State::kDiverged;
    if (Counts(peer) && peer.connected && Hears(peer.name, peer.contact_ms, now) && !diverged)
      ++answering;
  }
  if (MirrorsInSync(now) >= wanted) return LogState::kProtected;
  if (answering >= wanted) return LogState::kCatchingUp;
  return config.RequiredMirrors() == 0 ? LogState::kSolo : LogState::kStalled;
}

}  // namespace kembar

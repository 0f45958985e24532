// SPDX-License-Identifier: Apache-2.0
// replica_primary.cc — the primary's half: appends, the batch of a turn, commit.
#include <algorithm>
#include <utility>

#include "replicator/base/check.h"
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
            "primary " + options_.self + " waits for the promise of " + mirrors + " to epoch " +
                EpochText(asking_->order.epoch),
            "retry in a moment; bring the mirror back if it is away"};
  }
  if (is_primary()) return {};
  return {Code::kNotPrimary,
          "node " + options_.self + " is not the primary of log " + options_.log +
              (following_.primary.empty() ? "" : "; the primary is " + following_.primary)};
}

Status Replica::CheckAppend(const AppendRequest& request, Now now) const {
  RETURN_IF_ERROR(CheckPrimary());
  if (now.mono_ms < primary_->paused_until_ms) {
    return {Code::kUnavailable, "appends are paused for a switchover", "retry in a moment"};
  }
  if (Contradicted()) {
    return {Code::kPrecondition,
            "two histories of log " + options_.log + " have met, and each holds records that the " +
                "other lacks: appends are refused until an operator chooses one",
            "see kembarctl status; then kembarctl repair, or kembarctl failover --accept-loss"};
  }
  if (!no_room_.empty()) {
    return {Code::kFull, "node " + options_.self + " takes nothing more: " + no_room_,
            "free some space there; appends are then accepted again"};
  }
  if (primary_->waiting_bytes >= options_.pending_bytes_max) {
    return {Code::kUnavailable,
            std::to_string(primary_->waiting_bytes >> 20) + " MiB are waiting for a mirror already",
            "retry with the same position when the mirror is back"};
  }
  if (request.drafts.empty() || request.source.empty() || request.position == 0) {
    return {Code::kInvalid, "an append needs a source, a position above 0 and a draft"};
  }
  if (positions_.size() >= options_.sources_max && !positions_.contains(request.source)) {
    return {Code::kFull,
            "log " + options_.log + " has " + std::to_string(positions_.size()) +
                " sources already, and takes no new one",
            "append as a source that the log knows, or raise limits.sources_per_log at " +
                options_.self};
  }
  return {};
}

void Replica::OnAppend(AppendRequest request, Now now, Actions* out) {
  if (Status status = CheckAppend(request, now); !status.ok()) {
    Answer(request.ticket, std::move(status), out);
    return;
  }
  const auto known = positions_.find(request.source);
  const auto [last_position, last] =
      known == positions_.end() ? std::pair<uint64_t, uint64_t>() : known->second;
  if (request.position <= last_position) {
    // The source has used this position or a later one. Answer when all that is committed.
    const Ticket ticket = request.ticket;
    auto repeated = std::make_shared<const AppendRequest>(std::move(request));
    return WaitForCommit(last, {.ticket = ticket, .repeated = std::move(repeated)}, out);
  }
  if (request.after_position && *request.after_position != last_position) {
    Answer(request.ticket,
           Status(Code::kGap,
                  "source " + request.source + " is at position " + std::to_string(last_position) +
                      " here, not at " + std::to_string(*request.after_position),
                  "send everything after that position again"),
           out);
    return;
  }
  size_t bytes = 0;
  for (size_t i = 0; i < request.drafts.size(); ++i) {
    Draft& draft = request.drafts[i];
    bytes += draft.payload.size();
    AddRecord(Record{.kind = draft.kind,
                     .batch_end = i + 1 == request.drafts.size(),
                     .source = request.source,
                     .position = request.position,
                     .package = std::move(draft.package),
                     .item = std::move(draft.item),
                     .title = std::move(draft.title),
                     .value = std::move(draft.value),
                     .unit = std::move(draft.unit),
                     .documents = std::move(draft.documents),
                     .payload = std::move(draft.payload)},
              now);
  }
  primary_->waiting_bytes += bytes;
  WaitForCommit(last_index_,
                {.ticket = request.ticket, .answer_index = last_index_, .bytes = bytes}, out);
  if (primary_->turn_bytes >= options_.batch_bytes_max) CloseTurn(out);
}

void Replica::AddRecord(Record record, Now now) {
  record.index = last_index_ + 1;
  record.epoch = primary_->epoch;
  // The clock may have been set back, or be behind that of the primary before.
  record.time_us = std::max(now.wall_us, last_time_us_);
  if (record.time_us != now.wall_us) record.clock_us = now.wall_us;
  std::string frame = EncodeRecord(record);
  if (primary_->turn_frames.empty()) primary_->turn_prev_root = frontier_.Root();
  frontier_.Append(merkle::HashLeaf(frame), &primary_->turn_nodes);
  const Result<RecordView> view = ViewRecord(frame);
  CHECK(view.ok());
  ApplyRecord(frame, *view);
  primary_->turn_bytes += frame.size();
  primary_->turn_frames.push_back(std::move(frame));
}

// All records since the last call become one batch, written and shipped as one.
void Replica::CloseTurn(Actions* out) {
  if (primary_->turn_frames.empty()) return;
  auto batch = std::make_shared<FrameBatch>();
  batch->first_index = last_index_ + 1 - primary_->turn_frames.size();
  batch->frames = std::move(primary_->turn_frames);
  batch->bytes = primary_->turn_bytes;
  batch->prev_root = primary_->turn_prev_root;
  batch->root = frontier_.Root();
  primary_->turn_frames.clear();
  primary_->turn_bytes = 0;
  primary_->tail_bytes += batch->bytes;
  primary_->tail.push_back(batch);
  PendingWrite then{.last_index = last_index_, .root = batch->root};
  PersistWrite(LogWrite{.batch = std::move(batch), .nodes = std::move(primary_->turn_nodes)},
               std::move(then), out);
  primary_->turn_nodes.clear();
}

void Replica::WaitForCommit(uint64_t index, Waiter waiter, Actions* out) {
  primary_->waiters.emplace(index, waiter);
  if (index <= commit_index_) AnswerCommitted(out);
}

void Replica::AnswerCommitted(Actions* out) {
  while (!primary_->waiters.empty() && primary_->waiters.begin()->first <= commit_index_) {
    const auto& [index, waiter] = *primary_->waiters.begin();
    uint32_t sites = 1;
    for (const auto& [name, peer] : primary_->peers) {
      if (Counts(name, peer) && peer.progress.match() >= index) ++sites;
    }
    out->push_back(Reply{.ticket = waiter.ticket,
                         .index = waiter.answer_index,
                         .epoch = primary_->epoch,
                         .repeated = waiter.repeated,
                         .sites = sites});
    primary_->waiting_bytes -= waiter.bytes;
    primary_->waiters.erase(primary_->waiters.begin());
  }
}

void Replica::FailWaiters(const Status& why, Actions* out) {
  if (!primary_) return;
  for (const auto& [index, waiter] : primary_->waiters) Answer(waiter.ticket, why, out);
  primary_->waiters.clear();
  primary_->waiting_bytes = 0;
}

// ---- Commit ------------------------------------------------------------------------------------

// Whether this mirror's acknowledgements count: the epoch names it, with this data directory.
bool Replica::Counts(const std::string& name, const Peer& peer) const {
  const auto& members = control_.config.members;
  return std::any_of(members.begin(), members.end(), [&](const Member& member) {
    return member.name == name && member.directory == peer.directory && peer.directory != 0;
  });
}

// Whether another node has committed records that differ from ours.
bool Replica::Contradicted() const {
  return std::any_of(primary_->peers.begin(), primary_->peers.end(),
                     [](const auto& entry) { return entry.second.contradicts; });
}

// How far the log is durable here and on as many mirrors as the epoch demands.
uint64_t Replica::HeldByQuorum() const {
  const uint32_t required = control_.config.RequiredMirrors();
  if (required == 0) return durable_index_;
  std::vector<uint64_t> matches;
  for (const auto& [name, peer] : primary_->peers) {
    if (Counts(name, peer)) matches.push_back(peer.progress.match());
  }
  if (matches.size() < required) return 0;
  std::nth_element(matches.begin(), matches.begin() + (required - 1), matches.end(),
                   std::greater<>());
  return std::min(durable_index_, matches[required - 1]);
}

void Replica::AdvanceCommit(Actions* out) {
  // Records of earlier epochs are committed only through one of this epoch (Raft, section 5.4.2).
  const uint64_t limit = HeldByQuorum();
  if (limit < primary_->start) return;
  SetCommit(limit);
  AnswerCommitted(out);
}

bool Replica::IsLevel(const Peer& peer, Now now) const {
  const int64_t level_ms = peer.progress.level_ms();
  return peer.connected && level_ms >= 0 && now.mono_ms - level_ms <= options_.silence_ms;
}

bool Replica::Rests(Now now) const {
  if (asking_ || resume_ || hard_ != hard_written_ || hard_.commit_index != commit_index_) {
    return false;
  }
  return !is_primary() ||
         (primary_->told_commit == last_index_ &&
          std::all_of(primary_->peers.begin(), primary_->peers.end(),
                      [&](const auto& peer) { return IsLevel(peer.second, now); }));
}

uint32_t Replica::LevelMirrors(Now now) const {
  uint32_t count = 0;
  for (const auto& [name, peer] : primary_->peers) {
    if (Counts(name, peer) && IsLevel(peer, now)) ++count;
  }
  return count;
}

uint32_t Replica::ConnectedMirrors(Now now) const {
  uint32_t count = 0;
  for (const auto& [name, peer] : primary_->peers) {
    if (Counts(name, peer) && peer.connected && peer.contact_ms >= 0 &&
        peer.progress.state() != Progress::State::kDiverged &&
        now.mono_ms - peer.contact_ms <= options_.silence_ms) {
      ++count;
    }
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
  if (LevelMirrors(now) >= wanted) return LogState::kProtected;
  if (ConnectedMirrors(now) >= wanted) return LogState::kCatchingUp;
  return config.RequiredMirrors() == 0 ? LogState::kSolo : LogState::kStalled;
}

}  // namespace kembar

// SPDX-License-Identifier: Apache-2.0
// replica_epoch.cc — the beginning and end of an epoch. Every change of the configuration begins a
// new epoch, whose first record holds all of it. So a configuration in the log is in force.
#include <algorithm>
#include <utility>

#include "replicator/base/check.h"
#include "replicator/core/replica.h"

namespace kembar {
namespace {

constexpr int64_t kUnfinishedMs = 10'000;  // a failover that is under way ends sooner

}  // namespace

// The caller has made sure that nobody else can have been promised this epoch.
void Replica::BeginEpoch(PromoteRequest order) {
  CHECK(order.epoch > history_.LastEpoch() && last_batch_end_ == last_index_ && !recovering_);
  CHECK(!asking_);
  resume_ = false;
  following_ = {};
  trouble_.clear();
  hard_.promised_epoch = hard_.seen_epoch = order.epoch;
  hard_.promised_to = options_.self;
  hard_.alarm.clear();  // from now on, the mirrors must follow this log
  hard_.alarm_index = 0;
  if (primary_) {
    CloseTurn();
    for (auto& [name, peer] : primary_->peers) {
      // A removed node gets no further message, so it learns now which records are committed.
      if (order.state.config.Find(name) == nullptr) SendHeartbeat(&peer);
      peer.progress.BecomeProbing(At());
    }
  } else {
    primary_ = Primary{};
    frees_to_ = last_index_ + 1;  // any earlier record may free space
    primary_->enough_mirrors_ms = primary_->last_heartbeat_ms = now_.mono_ms;
  }
  primary_->epoch = order.epoch;
  ControlState& state = order.state;
  if (!log_uuid_.empty()) state.log_uuid = log_uuid_;
  state.primary = options_.self;
  state.unknown = control_.unknown;  // an operator's order does not carry these keys
  for (Member& member : state.config.members) {
    if (member.name == options_.self) member.directory = directory_;
  }
  AddRecords({{.kind = RecordKind::kEpochStart, .item = "epoch", .payload = EncodeControl(state)}});
  primary_->start = last_index_;
  CloseTurn();
  pending_.back().reply = Reply{.ticket = order.ticket, .index = last_index_, .epoch = order.epoch};
  SyncPeers();
}

// This node stops being primary, or stops asking to be. The caller names the successor by setting
// the promise or following_. Uncommitted records stay: the next primary's log decides about them.
void Replica::Yield(const Msg& why) {
  const Status status(
      Code::kUnavailable, why,
      Msg("retry with the same position; clients find the new primary automatically"));
  if (asking_) AnswerIfFailed(asking_->order.ticket, status);
  asking_.reset();
  ahead_to_ = 0;
  if (!primary_) return;
  CloseTurn();
  FailWaiters(status);
  primary_.reset();
}

// The peers are the members, and the left-out nodes, which may come back.
void Replica::SyncPeers() {
  const Config& config = control_.config;
  std::erase_if(primary_->peers,
                [&](const auto& entry) { return config.Find(entry.first) == nullptr; });
  for (const Member& node : config.Nodes()) {
    if (node.name == options_.self) continue;
    Progress progress(options_.heartbeat_ms, options_.resend_ms, At());
    primary_->peers.try_emplace(node.name, Peer{.name = node.name,
                                                .connected = links_.contains(node.name),
                                                .directory = node.directory,
                                                .progress = std::move(progress)});
  }
}

// ---- What a primary changes by itself ----------------------------------------------------------

PromoteRequest Replica::NextOwnEpoch(std::string reason, std::string actor) const {
  PromoteRequest order{.epoch = hard_.promised_epoch + 1, .state = control_};
  order.state.lossy = false;
  order.state.assurance.clear();
  order.state.known.clear();
  order.state.approved_by.clear();
  order.state.order.reset();
  order.state.actor = std::move(actor);
  order.state.reason = std::move(reason);
  return order;
}

// The judgement on this primary's next epoch, if these mirrors promise it.
QuorumJudgement Replica::JudgeOwn(const std::set<std::string>& promised) const {
  std::vector<Witness> witnesses = {MakeWitness()};
  for (const auto& [name, peer] : primary_->peers) {
    // Guests are passed as witnesses without a promise. Enough gives them no vote, but a member
    // that answers from a new data directory proves that its old one is gone.
    if (Counts(peer) && !promised.contains(name)) continue;
    witnesses.push_back({.name = name,
                         .directory = peer.directory,
                         .durable_index = peer.progress.match(),
                         .history = history_,
                         .control = control_});
  }
  return Enough(witnesses, options_.self, /*own=*/true);
}

// Begins this primary's next epoch with another configuration, at once or after the mirrors have
// promised it. When this fails, nothing has changed.
Status Replica::Change(PromoteRequest order) {
  if (!BegunBy(order.epoch, directory_)) {  // the epoch's count has overflowed
    return {Code::kPrecondition, Msg("nothing has changed: this primary has begun too many epochs"),
            Msg("take a new epoch number: kembarctl failover --to {}", {options_.self})};
  }
  const bool as_before =
      order.state.config == control_.config && SamePrimary(order.epoch, primary_->epoch);
  // No promise is needed if the primary and the configuration stay, or if this node is enough.
  if (as_before || JudgeOwn({}).doubts.empty()) {
    BeginEpoch(std::move(order));
    return {};
  }
  std::set<std::string> ready;  // they hold this epoch's first record, and answer
  for (const auto& [name, peer] : primary_->peers) {
    const bool answers = peer.connected && IsRecent(name, peer.contact_ms, now_);
    if (answers && peer.progress.match() >= primary_->start) ready.insert(name);
  }
  if (const QuorumJudgement verdict = JudgeOwn(ready); !verdict.doubts.empty()) {
    return {
        Code::kPrecondition, Msg("nothing has changed: {}", {verdict.doubts.front()}),
        Msg("bring the missing site back; if it is lost: kembarctl failover --to {} --without NAME",
            {options_.self})};
  }
  AskFor(std::move(order), options_.silence_ms);
  return {};
}

// A guest has given its promise to a failover that never ended. This primary takes a higher epoch
// number, if the members agree. (If a member gave such a promise, the failover may have succeeded.
// Then an operator must decide.)
void Replica::Outbid(Peer* peer, const Refusal& refusal) {
  const uint64_t promised = refusal.promised_epoch;
  if (asking_) return;
  if (HasForgotten(promised, primary_->epoch)) {  // the same epoch must not begin twice
    PromoteRequest order = NextOwnEpoch(peer->name + " knows of a later epoch of this primary");
    order.epoch = std::max(order.epoch, promised + 1);
    return Change(std::move(order)).IgnoreError();
  }
  if (Counts(*peer) || promised < primary_->epoch ||
      EpochNumber(promised) >= HighestEpochNumber(now_.wall_us)) {
    return;
  }
  if (peer->fenced_ms < 0) peer->fenced_ms = now_.mono_ms;
  if (now_.mono_ms - peer->fenced_ms < kUnfinishedMs) return;
  peer->fenced_ms = -1;
  PromoteRequest order = NextOwnEpoch(peer->name + " was promised to a failover that did not end");
  order.epoch = MakeEpoch(EpochNumber(promised) + 1, directory_);
  const Status status = Change(std::move(order));
  if (!status.ok()) peer->trouble += "; " + status.message();
}

// A node that copies the log counts as soon as it holds everything. In max-availability the primary
// goes on alone when its mirrors stay away.
void Replica::ReviewMembership() {
  // A switchover is waiting for the log to become idle.
  if (now_.mono_ms < primary_->paused_until_ms || durable_index_ < primary_->start) return;
  for (auto& [name, peer] : primary_->peers) {
    if (Counts(peer) || !InSync(peer, now_)) continue;
    PromoteRequest order = NextOwnEpoch(name + " holds everything");
    Config& config = order.state.config;
    Member member = *config.Find(name);
    member.directory = peer.directory;
    for (auto* group : {&config.members, &config.left_out}) {
      std::erase_if(*group, [&](const Member& other) { return other.name == member.name; });
    }
    config.members.push_back(std::move(member));
    const Status status = Change(std::move(order));
    if (status.ok()) return;
    peer.SetTrouble(
        Msg("{} holds everything and cannot count yet: {}", {name, status.what()}).English());
  }
  const uint32_t wanted = control_.config.MirrorsOfQuorum();
  if (control_.config.mode != Mode::kMaxAvailability || wanted == 0) return;
  if (MirrorsInSync(now_) >= wanted) primary_->enough_mirrors_ms = now_.mono_ms;
  const int64_t alone_ms = now_.mono_ms - primary_->enough_mirrors_ms;
  if (alone_ms < control_.config.solo_after_ms) return;
  PromoteRequest order = NextOwnEpoch("no mirror for " + std::to_string(alone_ms) + " ms");
  order.state.assurance = "max-availability lets the primary go on alone";
  Config& config = order.state.config;
  for (Member& member : std::exchange(config.members, {})) {
    (member.name == options_.self ? config.members : config.left_out).push_back(std::move(member));
  }
  Change(std::move(order)).IgnoreError();  // tried again with the next tick
}

void Replica::TickPrimary() {
  ReviewMembership();
  if (asking_) return;
  CloseTurn();
  if (now_.mono_ms - primary_->last_heartbeat_ms < options_.heartbeat_ms) return;
  primary_->last_heartbeat_ms = now_.mono_ms;
  primary_->announced_commit = commit_index_;
  for (auto& [name, peer] : primary_->peers) SendHeartbeat(&peer);
}

}  // namespace kembar

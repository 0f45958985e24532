// SPDX-License-Identifier: Apache-2.0
// replica_admin.cc — an operator's orders: create, fence, promote, pause, change, note.
#include <algorithm>
#include <utility>

#include "replicator/core/replica.h"

namespace kembar {

Status Replica::OnCreate(CreateLog* order) {
  RETURN_IF_ERROR(stopped_);
  const std::string log = "log " + options_.log;
  if (last_index_ != 0 || hard_.promised_epoch != 0) {
    return {Code::kExists, Msg("{}: exists on this node already", {log}),
            Msg("see: kembarctl status")};
  }
  if (order->state.log_uuid.empty() || !order->state.config.HasMember(options_.self)) {
    return {Code::kInvalid, Msg("{}: the members must include {}", {log, options_.self}),
            Msg("create the log on the node that is to be its primary")};
  }
  BeginEpoch({order->ticket, MakeEpoch(1, directory_), std::move(order->state)});
  return {};
}

// Phase 1 of flexible Paxos: the promise. It is answered when it is durable, and so is everything
// that was taken in before it.
Status Replica::OnFence(const FenceRequest& order) {
  RETURN_IF_ERROR(stopped_);
  Reply reply{.ticket = order.ticket};
  reply.fence = {hard_.promised_epoch, hard_.promised_to, commit_index_, MakeWitness()};
  // Epoch 0 only asks what this node holds, and promises nothing.
  if (order.epoch == 0) {
    actions_.push_back(std::move(reply));
    return {};
  }
  const Msg epoch = Msg("epoch {}", {EpochText(order.epoch)});
  // An operator may propose only the first epoch of a primary (count 0); the later ones are that
  // primary's own. An epoch contains its primary's data directory, which the candidate checks.
  const bool foreign = order.candidate == options_.self && !BegunBy(order.epoch, directory_);
  if (EpochCount(order.epoch) != 0 || order.candidate.empty() || foreign) {
    return {Code::kInvalid, Msg("{} of {} cannot begin now", {epoch, order.candidate})};
  }
  if (!FenceMayRaise(order.epoch, now_.wall_us)) {
    return {Code::kInvalid, Msg("{} is too high for now", {epoch}),
            Msg("somebody has used up the numbers: take his rights away, check the clock of {}, "
                "and try again in five minutes",
                {options_.self})};
  }
  const bool same = order.epoch == hard_.promised_epoch && order.candidate == hard_.promised_to;
  if (order.epoch < hard_.promised_epoch || (order.epoch == hard_.promised_epoch && !same)) {
    reply.status = {Code::kFenced,
                    Msg("node {} has {}", {options_.self, Msg::Finished(PromiseText())})};
    actions_.push_back(std::move(reply));
    return {};
  }
  if (!same) {
    Yield(Msg("fenced for {} of {}", {epoch, order.candidate}));
    hard_.promised_epoch = order.epoch;
    hard_.promised_to = order.candidate;
  }
  // The answer names this promise, even if a later one is being written by then. OnPersisted adds
  // what this node holds.
  reply.epoch = order.epoch;
  reply.fence = FenceAnswer{.promised_epoch = order.epoch, .promised_to = order.candidate};
  PersistHard({.reply = std::move(reply)});
  return {};
}

std::string Replica::PromiseText() const {
  return Msg("promised epoch {} to {}", {EpochText(hard_.promised_epoch), hard_.promised_to})
      .English();
}

Status Replica::CheckPromote(const PromoteRequest& order) const {
  RETURN_IF_ERROR(stopped_);
  const std::string who = "node " + options_.self;
  if (hard_.promised_epoch != order.epoch || hard_.promised_to != options_.self) {
    return {Code::kFenced, Msg("{} has {}", {who, Msg::Finished(PromiseText())})};
  }
  if (order.epoch <= history_.LastEpoch()) {
    return {Code::kFenced,
            Msg("{} was primary in epoch {} already, before it restarted",
                {who, EpochText(order.epoch)}),
            Msg("fail over again: an epoch begins only once")};
  }
  if (log_uuid_.empty()) {
    return {Code::kPrecondition, Msg("{} holds nothing of log {}", {who, options_.log}),
            Msg("fail over to a site that holds the log")};
  }
  // Two logs contradict each other. Only an operator can say which one is the truth.
  if (!hard_.alarm.empty() && !order.state.lossy) {
    return {Code::kPrecondition, Msg("{} is stopped: {}", {who, Msg::Finished(hard_.alarm)}),
            Msg("fail over to another site, or keep this site's log with --accept-loss")};
  }
  if (!order.state.config.HasMember(options_.self)) {
    return {Code::kInvalid, Msg("the members must include {}", {options_.self})};
  }
  if (asking_) return {Code::kFenced, Msg("{} is asking its mirrors for this epoch itself", {who})};
  if (recovering_) {
    return {Code::kUnavailable, Msg("{} is cutting a divergent tail off", {who}), Msg("try again")};
  }
  return {};
}

void Replica::OnPromote(PromoteRequest order) {
  if (is_primary() && order.epoch == primary_->epoch) {  // the tool asks again
    actions_.push_back(
        Reply{.ticket = order.ticket, .index = primary_->start, .epoch = order.epoch});
    return;
  }
  const Status allowed = CheckPromote(order);
  if (!allowed.ok()) return AnswerIfFailed(order.ticket, allowed);
  if (last_batch_end_ < last_index_) {
    // An incomplete batch was never acknowledged, and must not be committed in the new epoch.
    if (durable_index_ < last_index_) return PersistHard({.again = std::move(order)});
    return Truncate(last_batch_end_, "incomplete batch, set aside at promotion",
                    {.again = std::move(order)});
  }
  BeginEpoch(std::move(order));
}

Status Replica::OnPause(const PauseAppends& order) {
  if (order.for_ms == 0) {
    if (primary_) primary_->paused_until_ms = 0;
  } else {
    RETURN_IF_ERROR(CheckPrimary());
    primary_->paused_until_ms = now_.mono_ms + order.for_ms;
    CloseTurn();
  }
  actions_.push_back(Reply{.ticket = order.ticket});
  return {};
}

// A member that the order names stays a member. Other nodes must copy the log first.
Status Replica::OnChangeConfig(ChangeConfig* order) {
  RETURN_IF_ERROR(CheckPrimary());
  PromoteRequest next = NextOwnEpoch(order->reason, order->actor);
  next.ticket = order->ticket;
  Config& config = next.state.config;
  config = std::move(order->config);
  for (Member& member : std::exchange(config.members, {})) {
    const Member* counts = FindNode(control_.config.members, member.name);
    if (counts != nullptr) member.directory = counts->directory;
    (counts != nullptr ? config.members : config.left_out).push_back(std::move(member));
  }
  if (config.HasMember(options_.self)) return Change(std::move(next));
  return {Code::kInvalid, Msg("node {} is the primary and cannot be removed", {options_.self}),
          Msg("switch over first: kembarctl switchover --to NAME")};
}

Status Replica::OnNote(AppendNote* order) {
  RETURN_IF_ERROR(CheckPrimary());
  AddRecords({{.kind = RecordKind::kNote, .item = "note", .payload = std::move(order->text)}});
  WaitForCommit(last_index_, {.ticket = order->ticket});
  return {};
}

// No other node may depend on this one for the log any more. All its records must be known to be
// committed: otherwise the copy, which has committed records only, lacks some of them.
Status Replica::CheckRemove(const RemoveLog& order, Now now) const {
  RETURN_IF_ERROR(stopped_);
  const std::string& self = options_.self;
  if (is_primary() && control_.config.Nodes().size() > 1) {
    return {
        Code::kPrecondition,
        Msg("{} is the primary of log {} for other nodes", {self, options_.log}),
        Msg("kembarctl switchover --to NAME, or remove the others: kembarctl member remove NAME")};
  }
  if (!is_primary() && HearsPrimary(now)) {  // it may have just stopped, so a retry helps
    return {Code::kUnavailable,
            Msg("{} still sends log {} to {}", {following_.primary, options_.log, self}),
            Msg("at {}: kembarctl member remove {}", {following_.primary, self})};
  }
  if (asking_ || recovering_ || !pending_.empty() || durable_index_ < last_index_) {
    return {Code::kUnavailable, Msg("{} is still writing", {self}), Msg("try again")};
  }
  if (commit_index_ < durable_index_) {
    return {
        Code::kPrecondition,
        Msg("nobody has confirmed the records from {} to {} of log {}",
            {commit_index_ + 1, durable_index_, options_.log}),
        Msg("if its primary is lost, first make this site the primary: kembarctl failover --to {}",
            {self})};
  }
  if (order.records == durable_index_ && order.root == durable_root_) return {};
  return {Code::kPrecondition,
          Msg("the copy has {} {record|records} and is not equal to log {} here, which has {}",
              {order.records, options_.log, durable_index_}),
          Msg("export it again, into an empty directory")};
}

// If the first differing record is known, the records before it stay. The normal rejoin then proves
// by roots that they are equal, or raises the alarm again. Committed records may be removed too,
// because the operator has decided that the primary's log is the right one.
Status Replica::OnRepair(const RepairRequest& order) {
  RETURN_IF_ERROR(stopped_);
  const std::string who = "node " + options_.self;
  if (is_primary()) {
    return {Code::kPrecondition,
            Msg("{} is the primary of log {}: only a mirror can be repaired", {who, options_.log}),
            Msg("to keep another site's log instead: kembarctl failover --to NAME --accept-loss")};
  }
  if (hard_.alarm.empty()) {
    return {Code::kPrecondition,
            Msg("{} has no alarm in log {}: there is nothing to repair", {who, options_.log}),
            Msg("for a damaged disk, see \"A disk with errors\" in the runbook")};
  }
  if (!HearsPrimary(now_) || following_.epoch != hard_.promised_epoch) {
    return {Code::kUnavailable, Msg("{} hears no primary of log {}", {who, options_.log}),
            Msg("bring the primary back, or fail over, and repair then")};
  }
  if (recovering_ || durable_index_ < last_index_) {
    return {Code::kUnavailable, Msg("{} is still writing", {who}), Msg("try again")};
  }
  const uint64_t after = hard_.alarm_index == 0 ? 0 : std::min(hard_.alarm_index - 1, last_index_);
  const std::string origin = "repair to the log of " + following_.primary + " epoch " +
                             EpochText(following_.epoch) + " by " + order.actor +
                             (order.reason.empty() ? "" : ": " + order.reason) + " (" +
                             hard_.alarm + ")";
  hard_.alarm.clear();
  hard_.alarm_index = 0;
  Reply reply{.ticket = order.ticket,
              .index = after + 1,
              .epoch = following_.epoch,
              .quarantined = last_index_ - after};
  if (after == last_index_) {
    PersistHard({.reply = std::move(reply)});
  } else {
    Truncate(after, origin, {.reply = std::move(reply)});
  }
  return {};
}

}  // namespace kembar

// SPDX-License-Identifier: Apache-2.0
// replica_admin.cc — an operator's orders: create, fence, promote, pause, change, note.
#include <algorithm>
#include <utility>

#include "replicator/core/replica.h"

namespace kembar {

void Replica::OnCreate(CreateLog order, Now now, Actions* out) {
  auto refuse = [&](Code code, const std::string& text, const std::string& hint) {
    Answer(order.ticket, Status(code, "log " + options_.log + ": " + text, hint), out);
  };
  if (!stopped_.ok()) return Answer(order.ticket, stopped_, out);
  if (last_index_ != 0 || hard_.promised_epoch != 0) {
    return refuse(Code::kExists, "exists on this node already", "see: kembarctl status");
  }
  const Config& config = order.state.config;
  if (order.state.log_uuid.empty() || !config.HasMember(options_.self)) {
    return refuse(Code::kInvalid, "the members must include " + options_.self,
                  "create the log on the node that is to be its primary");
  }
  BeginEpoch({order.ticket, MakeEpoch(1, directory_), std::move(order.state)}, now, out);
}

// Phase 1 of flexible Paxos: the promise. It is answered when it is durable, and so is everything
// that was taken in before it.
void Replica::OnFence(const FenceRequest& order, Now now, Actions* out) {
  if (!stopped_.ok()) return Answer(order.ticket, stopped_, out);
  const FenceAnswer held{hard_.promised_epoch, hard_.promised_to, commit_index_, MakeWitness()};
  if (order.epoch == 0) {
    out->push_back(Reply{.ticket = order.ticket, .fence = held});
    return;
  }
  const bool foreign = order.candidate == options_.self && !BegunBy(order.epoch, directory_);
  if (EpochCount(order.epoch) != 0 || order.candidate.empty() || foreign) {
    return Answer(order.ticket,
                  Status(Code::kInvalid, "epoch " + EpochText(order.epoch) + " of " +
                                             order.candidate + " cannot begin now"),
                  out);
  }
  if (!FenceMayRaise(order.epoch, now.wall_us)) {
    return Answer(order.ticket,
                  Status(Code::kInvalid, "epoch " + EpochText(order.epoch) + " is too high for now",
                         "somebody has used up the numbers: take his rights away, check the clock "
                         "of " +
                             options_.self + ", and try again in five minutes"),
                  out);
  }
  const bool same = order.epoch == hard_.promised_epoch && order.candidate == hard_.promised_to;
  if (order.epoch < hard_.promised_epoch || (order.epoch == hard_.promised_epoch && !same)) {
    Reply reply{.ticket = order.ticket,
                .status = Status(Code::kFenced, "node " + options_.self + " has promised epoch " +
                                                    EpochText(hard_.promised_epoch) + " to " +
                                                    hard_.promised_to)};
    reply.fence = held;
    out->push_back(std::move(reply));
    return;
  }
  if (!same) {
    Yield(Status(Code::kUnavailable,
                 "fenced for epoch " + EpochText(order.epoch) + " of " + order.candidate,
                 "retry with the same position; clients find the new primary by themselves"),
          out);
    hard_.promised_epoch = order.epoch;
    hard_.promised_to = order.candidate;
  }
  PersistHard({.fence_ticket = order.ticket}, out);
}

Status Replica::CheckPromote(const PromoteRequest& order) const {
  RETURN_IF_ERROR(stopped_);
  const std::string who = "node " + options_.self;
  if (hard_.promised_epoch != order.epoch || hard_.promised_to != options_.self) {
    return {Code::kFenced, who + " has promised epoch " + EpochText(hard_.promised_epoch) + " to " +
                               hard_.promised_to};
  }
  if (order.epoch <= history_.LastEpoch()) {
    return {
        Code::kFenced,
        who + " was primary in epoch " + EpochText(order.epoch) + " already, before it restarted",
        "fail over again: an epoch begins only once"};
  }
  if (log_uuid_.empty()) {
    return {Code::kPrecondition, who + " holds nothing of log " + options_.log,
            "fail over to a node that holds the log"};
  }
  // Two logs contradict each other. Only an operator can say which one is the truth.
  if (!hard_.alarm.empty() && !order.state.lossy) {
    return {Code::kPrecondition, who + " is stopped: " + hard_.alarm,
            "fail over to another node, or keep this node's log with --accept-loss"};
  }
  if (!order.state.config.HasMember(options_.self)) {
    return {Code::kInvalid, "the members must include " + options_.self};
  }
  if (asking_) return {Code::kFenced, who + " is asking its mirrors for this epoch itself"};
  if (recovering_) {
    return {Code::kUnavailable, who + " is cutting a divergent tail off", "try again"};
  }
  return {};
}

void Replica::OnPromote(PromoteRequest order, Now now, Actions* out) {
  if (is_primary() && order.epoch == primary_->epoch) {  // the tool asks again
    out->push_back(
        Reply{.ticket = order.ticket, .index = primary_->start, .epoch = primary_->epoch});
    return;
  }
  if (Status status = CheckPromote(order); !status.ok()) {
    Answer(order.ticket, std::move(status), out);
    return;
  }
  if (last_batch_end_ < last_index_) {
    // An incomplete batch was never acknowledged, and must not be committed in the new epoch.
    if (durable_index_ < last_index_) {
      PersistHard({.again = std::move(order)}, out);
    } else {
      Truncate(last_batch_end_, "incomplete batch, set aside at promotion", std::move(order), now,
               out);
    }
    return;
  }
  BeginEpoch(std::move(order), now, out);
}

void Replica::OnPause(const PauseAppends& order, Now now, Actions* out) {
  if (Status status = CheckPrimary(); !status.ok()) return Answer(order.ticket, status, out);
  primary_->paused_until_ms = now.mono_ms + order.for_ms;
  CloseTurn(out);
  out->push_back(Reply{.ticket = order.ticket, .index = last_index_, .epoch = primary_->epoch});
}

// A member that the order names stays a member. Other nodes must copy the log first.
void Replica::OnChangeConfig(ChangeConfig order, Now now, Actions* out) {
  if (Status status = CheckPrimary(); !status.ok()) return Answer(order.ticket, status, out);
  PromoteRequest next = NextOwnEpoch(order.actor, order.reason);
  next.ticket = order.ticket;
  Config& config = next.state.config;
  config = std::move(order.config);
  std::vector<Member> named = std::exchange(config.members, {});
  for (Member& member : named) {
    const auto& members = control_.config.members;
    const auto counts = std::find_if(members.begin(), members.end(),
                                     [&](const Member& m) { return m.name == member.name; });
    if (counts != members.end()) member.directory = counts->directory;
    (counts != members.end() ? config.members : config.left_out).push_back(std::move(member));
  }
  Status status;
  if (config.HasMember(options_.self)) {
    status = Change(std::move(next), now, out);
  } else {
    status = {Code::kInvalid, "node " + options_.self + " is the primary and cannot be removed",
              "switch over first: kembarctl switchover --to NAME"};
  }
  if (!status.ok()) Answer(order.ticket, std::move(status), out);
}

void Replica::OnNote(AppendNote order, Now now, Actions* out) {
  if (Status status = CheckPrimary(); !status.ok()) return Answer(order.ticket, status, out);
  AddRecord(Record{.kind = RecordKind::kNote, .item = "note", .payload = std::move(order.text)},
            now);
  WaitForCommit(last_index_, {.ticket = order.ticket, .answer_index = last_index_}, out);
}

bool Replica::HearsPrimary(Now now) const {
  return following_.epoch != 0 && following_.contact_ms >= 0 &&
         now.mono_ms - following_.contact_ms <= options_.silence_ms;
}

// No other node may depend on this one for the log any more. All its records must be known to be
// committed: otherwise the copy, which has committed records only, lacks some of them.
Status Replica::CheckRemove(const RemoveLog& order, Now now) const {
  RETURN_IF_ERROR(stopped_);
  const std::string& self = options_.self;
  const Config& config = control_.config;
  if (is_primary() && config.members.size() + config.left_out.size() > 1) {
    return {Code::kPrecondition,
            self + " is the primary of log " + options_.log + " for other nodes",
            "kembarctl switchover --to NAME, or remove the others: kembarctl member remove NAME"};
  }
  if (!is_primary() && HearsPrimary(now)) {  // or did until a moment ago: worth another try
    return {Code::kUnavailable,
            following_.primary + " still sends log " + options_.log + " to " + self,
            "at " + following_.primary + ": kembarctl member remove " + self};
  }
  if (asking_ || recovering_ || !pending_.empty() || durable_index_ < last_index_) {
    return {Code::kUnavailable, self + " is still writing", "try again"};
  }
  if (commit_index_ < durable_index_) {
    return {Code::kPrecondition,
            "nobody has confirmed the records from " + std::to_string(commit_index_ + 1) + " to " +
                std::to_string(durable_index_) + " of log " + options_.log,
            "if its primary is lost, first make this node the primary: kembarctl failover --to " +
                self};
  }
  if (order.records == durable_index_ && order.root == durable_root_) return {};
  return {Code::kPrecondition,
          "the copy has " + std::to_string(order.records) + " records and is not equal to log " +
              options_.log + " here, which has " + std::to_string(durable_index_),
          "export it again, into an empty directory"};
}

Status Replica::CheckRepair(Now now) const {
  RETURN_IF_ERROR(stopped_);
  const std::string who = "node " + options_.self;
  if (is_primary()) {
    return {Code::kPrecondition,
            who + " is the primary of log " + options_.log + ": only a mirror can be repaired",
            "to keep another node's log instead: kembarctl failover --to NAME --accept-loss"};
  }
  if (hard_.alarm.empty()) {
    return {Code::kPrecondition,
            who + " has no alarm in log " + options_.log + ": there is nothing to repair",
            "for a damaged disk, restart the node with kembard --config FILE --rebuild"};
  }
  if (!HearsPrimary(now) || following_.epoch != hard_.promised_epoch) {
    return {Code::kUnavailable, who + " hears no primary of log " + options_.log,
            "bring the primary back, or fail over, and repair then"};
  }
  if (recovering_ || durable_index_ < last_index_) {
    return {Code::kUnavailable, who + " is still writing", "try again"};
  }
  return {};
}

// If the first differing record is known, the records before it stay. The normal rejoin then proves
// by roots that they are equal, or raises the alarm again. Committed records may be removed too,
// because the operator has decided that the primary's log is the right one.
void Replica::OnRepair(const RepairRequest& order, Now now, Actions* out) {
  if (Status status = CheckRepair(now); !status.ok()) {
    return Answer(order.ticket, std::move(status), out);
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
              .quarantined = last_index_ - after,
              .primary = following_.primary};
  if (after == last_index_) return PersistHard({.reply = std::move(reply)}, out);
  Truncate(after, origin, std::nullopt, now, out);
  pending_.back().reply = std::move(reply);
}

}  // namespace kembar

// SPDX-License-Identifier: Apache-2.0
// replica_asking.cc — a primary asks its mirrors for promises before it begins its own next epoch:
// after a restart, and when the configuration changes. It asks with a heartbeat that carries the
// epoch, and the position that comes back is the promise.
#include <algorithm>
#include <utility>

#include "replicator/core/replica.h"

namespace kembar {

// A restarted primary continues in a new epoch. Its mirrors may hold records that it sent and then
// lost with its unsynced writes, so it must not use the old epoch's indices again. Its own promise
// is enough, because nothing was acknowledged without it. If another node was promised a later
// epoch meanwhile, the mirrors refuse this one. If the primary needs a mirror to acknowledge, it
// asks first, and fetches the records that only the mirror holds: its own disk may have lied about
// a sync, or be an old copy.
void Replica::Resume() {
  resume_ = false;
  const uint64_t last = history_.LastEpoch();
  PromoteRequest order =
      NextOwnEpoch("node " + options_.self + " restarted and goes on as primary");
  // It resumes only if it began the log's last epoch with this data directory, has promised no
  // other primary's epoch since, and has no alarm. The count may also have overflowed.
  if (last_index_ == 0 || !BegunBy(last, directory_) || !SamePrimary(last, order.epoch) ||
      !hard_.alarm.empty()) {
    return;
  }
  const Config& config = control_.config;
  if (MayRunAhead()) ahead_to_ = last_batch_end_;  // callers may have seen all of it
  AskFor(std::move(order),
         config.mode == Mode::kMaxAvailability ? config.solo_after_ms : INT64_MAX / 2);
}

void Replica::AskFor(PromoteRequest order, int64_t for_ms) {
  if (is_primary()) CloseTurn();
  hard_.promised_epoch = hard_.seen_epoch = order.epoch;
  asking_ = Asking{
      .order = std::move(order), .since_ms = now_.mono_ms, .until_ms = now_.mono_ms + for_ms};
  BeginIfPromised();  // it may need no promise
  if (asking_) PersistHard({.again = Tick{}});
}

void Replica::Ask() {
  if (now_.mono_ms >= asking_->until_ms) {
    AnswerIfFailed(
        asking_->order.ticket,
        {Code::kUnavailable, Msg("nothing has changed: a mirror did not respond in time"),
         Msg("try again")});
    asking_.reset();
    PromoteRequest order = NextOwnEpoch("no promise came in time; it goes on as before");
    order.epoch = hard_.promised_epoch;
    return OnPromote(std::move(order));
  }
  if (durable_promise_ != asking_->order.epoch) return;
  for (const Member& node : control_.config.Nodes()) {
    if (!links_.contains(node.name)) continue;
    SendTo(node.name, MakeHeartbeat(asking_->order.epoch, durable_index_));
  }
}

void Replica::OnPromise(const std::string& from, const Position& position) {
  const Config& config = control_.config;
  if (!config.HasMember(from) || position.epoch != asking_->order.epoch || position.busy) return;
  const Member* const member = config.Find(from);
  // A new disk does not know what the old one promised. But if the log has only two nodes, a new
  // disk proves that no other disk is left that could have continued alone. A node that was left
  // out may have become a member meanwhile.
  const bool gone = !is_primary() && config.Nodes().size() == 2;
  if (member->directory != 0 && member->directory != position.directory && !gone) return;
  if (!is_primary() && position.durable_index > last_index_) {
    if (position.probe_index != last_index_) return;  // the answer to an older question
    if (position.probe_match) return SendTo(from, Fetch{position.epoch, last_index_ + 1});
    // The two logs differ. The mirror will report that to the primary.
  }
  asking_->promised.insert(from);
  BeginIfPromised();
}

void Replica::OnRefusedPromise(const std::string& from, const Refusal& refusal) {
  const uint64_t promised = refusal.promised_epoch;
  if (is_primary() || !control_.config.HasMember(from)) return;
  if (refusal.why == Refusal::Why::kDiverged) {
    // It has promised, and has an alarm. Operators can repair that only while there is a primary.
    asking_->promised.insert(from);
    BeginIfPromised();
  } else if (HasForgotten(promised, asking_->order.epoch - 1)) {
    RaiseAsked(promised);
  }
}

// Asks for the epoch after `epoch`, which this node began earlier, but its disk has forgotten.
void Replica::RaiseAsked(uint64_t epoch) {
  // The count has overflowed, so the next epoch is not this node's. An operator must fail over.
  if (EpochCount(epoch + 1) == 0) return asking_.reset();
  asking_->order.epoch = hard_.promised_epoch = hard_.seen_epoch = epoch + 1;
  asking_->promised.clear();
  PersistHard({.again = Tick{}});
}

void Replica::BeginIfPromised() {
  if (history_.LastEpoch() >= asking_->order.epoch) return RaiseAsked(history_.LastEpoch());
  if (!is_primary()) asking_->order.state.config = control_.config;  // it may have been fetched
  // After a restart, the promises are enough if no other node can have been promoted without one of
  // these mirrors. A promotion needs half of the members, and all but k of them.
  const size_t needed =
      std::min<size_t>(control_.config.RequiredMirrors(), control_.config.members.size() / 2);
  const bool enough = is_primary() ? JudgeOwn(asking_->promised).doubts.empty()
                                   : asking_->promised.size() >= needed;
  if (!enough) return;
  PromoteRequest order = std::move(asking_->order);
  asking_.reset();
  OnPromote(std::move(order));
}

// A primary that has restarted and lacks records asks for them.
void Replica::OnFetch(const std::string& from, const Fetch& fetch) {
  const bool promised = fetch.epoch == durable_promise_ && fetch.epoch == hard_.promised_epoch &&
                        from == hard_.promised_to;
  if (!promised || recovering_ || fetch.first_index == 0 || fetch.first_index > durable_index_) {
    return;
  }
  actions_.push_back(ReadAndSend{.peer = from,
                                 .first_index = fetch.first_index,
                                 .last_index = durable_index_,
                                 .bytes_max = options_.read_bytes,
                                 .header = {.epoch = fetch.epoch,
                                            .primary = from,
                                            .log_uuid = log_uuid_,
                                            .commit_index = commit_index_,
                                            .catch_up = true}});
}

}  // namespace kembar

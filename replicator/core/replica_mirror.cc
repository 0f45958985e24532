// SPDX-License-Identifier: Apache-2.0
// replica_mirror.cc — the mirror's side: whom to follow, which records to accept, when to truncate.
//
// A mirror never repairs, skips or truncates by guess. It answers records that do not continue its
// log with its position. A record that contradicts a committed one stops the log with an alarm.
#include <algorithm>
#include <span>
#include <utility>

#include "replicator/base/check.h"
#include "replicator/core/replica.h"

namespace kembar {
namespace {

// Returns the frames of `batch` behind the end of `held`. They are copied only if some are left
// out.
SharedBatch Behind(const merkle::Frontier& held, const SharedBatch& batch) {
  const Digest root = held.Root();
  if (batch->first_index == held.size() + 1 && batch->prev_root == root) return batch;
  FrameBatch rest{.first_index = held.size() + 1, .prev_root = root, .root = batch->root};
  rest.lost_edge = batch->lost_edge;
  const auto skip = static_cast<ptrdiff_t>(rest.first_index - batch->first_index);
  rest.frames.assign(batch->frames.begin() + skip, batch->frames.end());
  for (const std::string& frame : rest.frames) rest.bytes += frame.size();
  return std::make_shared<const FrameBatch>(std::move(rest));
}

// The tree's edge after a gap that begins at the end of `held`. The nodes of that edge which cover
// only records before the gap must be those of `held`.
Result<merkle::Frontier> FrontierAfterGap(const merkle::Frontier& held, const FrameBatch& gap) {
  const Status other(Code::kDiverged, Msg("the gap does not continue this log"));
  size_t at = 0;
  const auto read = [&](uint8_t level, uint64_t offset) -> Result<Digest> {
    if (at == gap.lost_edge.size()) return other;
    const bool is_older = (offset + 1) << level <= held.size();
    if (is_older && gap.lost_edge[at] != held.edge()[at]) return other;
    return gap.lost_edge[at++];
  };
  ASSIGN_OR_RETURN(merkle::Frontier after, merkle::LoadFrontier(gap.last_index(), read));
  if (at != gap.lost_edge.size() || after.Root() != gap.root) return other;
  return after;
}

// A gap has only control records, and a log begins with one.
bool ControlsMayFollow(uint64_t index, std::span<const RecordView> records, uint64_t epoch,
                       int64_t time_us, uint64_t epoch_max) {
  for (const RecordView& record : records) {
    if (record.index != 0) {
      if (record.index != index || !IsControl(record.kind) || record.epoch > epoch_max ||
          !MayFollow(record, epoch, time_us)) {
        return false;
      }
      epoch = record.epoch;
      time_us = record.time_us;
    }
    if (epoch == 0) return false;
    ++index;
  }
  return true;
}

}  // namespace

bool Replica::IsStranger(const std::string& node) const {
  return last_index_ != 0 && control_.config.Find(node) == nullptr && hard_.promised_to != node;
}

void Replica::Refuse(const std::string& peer, Refusal::Why why, std::string text, uint64_t index) {
  SendTo(peer, Refusal{why, hard_.promised_epoch, hard_.promised_to, index, std::move(text)});
}

// A sender is trusted only if it belongs to this log, names itself as the primary, and states an
// epoch that is not too high.
bool Replica::Believes(const std::string& from, const Sender& sender) {
  if (from != sender.primary) return false;
  std::string why;
  if (IsStranger(from)) {
    why = Msg("node {} does not know {} as a node of this log", {options_.self, from}).English();
  } else if (!PeerMayRaise(sender.epoch, hard_.promised_epoch, now_.wall_us)) {
    why = Msg("epoch {} is too high for now, by the clock of {}",
              {EpochText(sender.epoch), options_.self})
              .English();
  } else {
    return true;
  }
  SendTo(from, Refusal{Refusal::Why::kFenced, 0, "", 0, why});
  return false;
}

// Decides whether this node follows the sender's epoch, and follows it. False: the message needs
// nothing more (it was refused, or waits until a promise is durable).
bool Replica::Follow(const std::string& from, const Sender& sender, const Message& message) {
  if (!Believes(from, sender)) return false;
  if (!log_uuid_.empty() && sender.log_uuid != log_uuid_) {
    trouble_ = Msg("node {} has another log by this name (recreated?): identity {}, ours is {}",
                   {from, sender.log_uuid, log_uuid_})
                   .English();
    Refuse(from, Refusal::Why::kOtherLog,
           Msg("this node holds another log by this name: identity {}", {log_uuid_}).English());
    return false;
  }
  const bool known = sender.epoch == hard_.promised_epoch && sender.primary == hard_.promised_to;
  if (sender.epoch < hard_.promised_epoch || (sender.epoch == hard_.promised_epoch && !known)) {
    Refuse(from, Refusal::Why::kFenced, PromiseText());
    return false;
  }
  if (!known) Yield(Msg("node {} became primary with epoch {}", {from, EpochText(sender.epoch)}));
  if (!known || hard_.seen_epoch < sender.epoch) {
    hard_.promised_epoch = sender.epoch;
    hard_.promised_to = sender.primary;
    hard_.seen_epoch = sender.epoch;
    // Nothing is said to a new primary before the promise to it is durable.
    PersistHard({.again = Received{from, message}});
    return false;
  }
  if (durable_promise_ != sender.epoch) return false;  // the next heartbeat repeats it
  if (following_.epoch != sender.epoch) {
    following_ = {.epoch = sender.epoch, .primary = sender.primary};
    trouble_.clear();
  }
  following_.contact_ms = now_.mono_ms;
  return true;
}

void Replica::OnHeartbeat(const std::string& from, const Heartbeat& heartbeat) {
  const Sender sender{heartbeat.epoch, heartbeat.primary, heartbeat.log_uuid};
  if (!Follow(from, sender, heartbeat)) return;
  following_.address = heartbeat.primary_address;
  following_.last_index = std::max(following_.last_index, heartbeat.last_index);
  if (!hard_.alarm.empty()) {
    return Refuse(from, Refusal::Why::kDiverged, hard_.alarm, hard_.alarm_index);
  }
  bool match = false;
  if (!recovering_) {
    match = heartbeat.probe_index <= durable_index_ &&
            OwnRoot(heartbeat.probe_index) == heartbeat.probe_root;
    uint64_t& verified = following_.verified_index;
    if (match) verified = std::max(verified, heartbeat.probe_index);
    SetCommit(std::min({heartbeat.commit_index, verified, durable_index_}));
    // A node that asks for a promise may have an old disk, and lack records that others hold.
    const bool asks = heartbeat.seq == 0;
    if (!asks && verified >= heartbeat.last_index && durable_index_ >= heartbeat.last_index) {
      following_.in_sync_ms = now_.mono_ms;
    }
  }
  Position position = MakePosition(heartbeat.seq);
  position.probe_index = recovering_ ? 0 : heartbeat.probe_index;
  // A root that the disk has lost says nothing about a difference.
  if (!match && position.probe_index <= durable_index_ && !OwnRoot(position.probe_index)) {
    position.probe_index = 0;
  }
  position.probe_match = match;
  // An equal root shows that it is the same log, and the identity is a third of an idle answer.
  if (match && heartbeat.probe_index != 0 && heartbeat.seq != 0) position.log_uuid.clear();
  SendTo(from, std::move(position));
}

Position Replica::MakePosition(uint64_t seq) const {
  // With the first record of the primary's epoch, our history is the primary's, and is not sent.
  const bool begun = history_.LastEpoch() == following_.epoch;
  return {.epoch = following_.epoch,
          .seq = seq,
          .directory = directory_,
          .log_uuid = log_uuid_,
          .history = begun ? EpochHistory() : history_,
          .received_index = last_index_,
          .durable_index = durable_index_,
          .durable_root = durable_root_,
          .commit_index = commit_index_,
          .busy = recovering_,
          .no_space = NoSpaceReason(),
          .no_contents = space_.contents_refused};
}

Ack Replica::MakeAck() const {
  return {following_.epoch, directory_, durable_index_, durable_root_};
}

void Replica::OnEntries(const std::string& from, const Entries& entries) {
  CHECK(entries.batch != nullptr && !entries.batch->frames.empty());
  if (asking_ && !is_primary()) {  // this restarted primary has fetched these records
    const bool next = entries.epoch == asking_->order.epoch && control_.config.HasMember(from) &&
                      entries.batch->first_index == last_index_ + 1;
    const size_t writes = pending_.size();
    if (next) AppendEntries(from, entries);
    if (pending_.size() > writes) pending_.back().again = Tick{};  // to ask whether there are more
    return;
  }
  const Sender sender{entries.epoch, entries.primary, entries.log_uuid};
  if (!Follow(from, sender, entries)) return;
  if (recovering_ || !hard_.alarm.empty()) return;  // the next heartbeat's answer says so
  if (!TakeSpace(entries)) return Refuse(from, Refusal::Why::kStopped, space_.refused);
  const FrameBatch& batch = *entries.batch;
  const uint64_t prev = batch.first_index - 1;
  const uint64_t last = batch.last_index();
  following_.last_index = std::max(following_.last_index, last);
  if (prev > last_index_) return SendTo(from, MakePosition(0));
  // The primary sends its history only until we have acknowledged the first record of its epoch.
  // Without one, our whole log is a prefix of the primary's.
  const bool begun = entries.history.entries().empty();
  const uint64_t common =
      begun ? last_index_
            : EpochHistory::CommonIndex(history_, last_index_, entries.history, UINT64_MAX);
  if (common < last_index_) {
    // Our tail after `common` is not in the primary's log. It goes to quarantine.
    if (prev != common || common > durable_index_ || OwnRoot(common) != batch.prev_root) {
      return SendTo(from, MakePosition(0));
    }
    const std::string primary =
        Msg("{} epoch {}", {entries.primary, EpochText(entries.epoch)}).English();
    const uint64_t kept = MayBeAcknowledged(entries.history.UnprovenAfter(common));
    if (common < kept) {
      return RaiseAlarm(Msg("primary {} lacks committed records {} to {}; refused to cut them off",
                            {primary, common + 1, kept})
                            .English(),
                        common + 1);
    }
    return Truncate(common, "replaced by " + primary, {.again = Received{from, entries}});
  }
  if (last > last_index_) return AppendEntries(from, entries);
  // All these records are here already. They are a repetition if the roots agree.
  if (last > durable_index_) return;  // they are acknowledged when they become durable
  if (OwnRoot(last) != batch.root) return SendTo(from, MakePosition(0));
  following_.verified_index = std::max(following_.verified_index, last);
  SendTo(from, MakeAck());
}

// Takes in the frames beyond our end, if with them our root becomes the primary's: that one
// comparison proves that everything before is equal too.
void Replica::AppendEntries(const std::string& from, const Entries& entries) {
  const FrameBatch& batch = *entries.batch;
  if (!batch.lost_edge.empty()) return AppendLost(from, entries);
  SharedBatch fresh = Behind(frontier_, entries.batch);
  std::vector<RecordView> records;
  records.reserve(fresh->frames.size());
  merkle::Frontier after = frontier_;
  std::vector<merkle::Node> nodes;
  nodes.reserve(2 * fresh->frames.size());
  after.AppendFrames(fresh->frames, &nodes);
  uint64_t epoch = history_.LastEpoch();
  int64_t time_us = last_time_us_;
  for (const std::string& frame : fresh->frames) {
    const uint64_t index = frontier_.size() + records.size() + 1;
    Result<RecordView> record = ViewRecord(frame);
    if (!record.ok() || record->index != index || record->epoch > entries.epoch ||
        !MayFollow(*record, epoch, time_us)) {
      trouble_ = Msg("node {} sent a malformed record {}; not taken", {from, index}).English();
      return;
    }
    epoch = record->epoch;
    time_us = record->time_us;
    records.push_back(*std::move(record));
  }
  if (after.Root() != batch.root) {
    // Either the frames are damaged or what we hold differs: the primary finds out which by our
    // root. (A restarted primary that fetches asks again by itself.)
    if (!asking_) SendTo(from, MakePosition(0));
    return;
  }
  trouble_.clear();
  frontier_ = std::move(after);
  for (size_t i = 0; i < records.size(); ++i) ApplyRecord(fresh->frames[i], records[i]);
  following_.verified_index = last_index_;
  SetCommit(std::min(entries.commit_index, durable_index_));
  PendingWrite then{.last_index = last_index_,
                    .root = fresh->root,
                    .ack_epoch = following_.epoch,
                    .claim = entries.claim};
  PersistWrite(LogWrite{.batch = std::move(fresh), .nodes = std::move(nodes)}, std::move(then));
}

// The sender's disk has lost these records. This node leaves a gap for them, so that it can take
// the records after them. Its repairer fills the gap if any node has them.
void Replica::AppendLost(const std::string& from, const Entries& entries) {
  // This node may hold the first of these records, and keeps them.
  const SharedBatch rest = Behind(frontier_, entries.batch);
  const FrameBatch& batch = *rest;
  Result<merkle::Frontier> after = FrontierAfterGap(frontier_, batch);
  const std::optional<Digest> before = OwnRoot(entries.batch->first_index - 1);
  if (!after.ok() || (before && *before != entries.batch->prev_root)) {
    if (!asking_) SendTo(from, MakePosition(0));
    return;
  }
  const Result<std::vector<RecordView>> records = ViewRecords(batch);
  if (!records.ok() || !ControlsMayFollow(batch.first_index, *records, history_.LastEpoch(),
                                          last_time_us_, entries.epoch)) {
    trouble_ =
        Msg("node {} sent a malformed gap at record {}; not taken", {from, batch.first_index})
            .English();
    return;
  }
  trouble_.clear();
  frontier_ = *std::move(after);
  for (size_t i = 0; i < records->size(); ++i) {
    if ((*records)[i].index == 0) {
      ++last_index_;
    } else {
      ApplyRecord(batch.frames[i], (*records)[i]);
    }
  }
  last_batch_end_ = last_index_;  // as after a restart: see RocksStore::RecoverEnd
  following_.verified_index = last_index_;
  PersistWrite(LogWrite{.batch = rest},
               {.last_index = last_index_, .root = batch.root, .ack_epoch = following_.epoch});
}

void Replica::Truncate(uint64_t after, const std::string& origin, PendingWrite then) {
  CHECK(after < last_index_ && after <= durable_index_);
  Truncation cut;
  cut.after = after;
  cut.origin =
      Msg("{} epoch {}, {}", {options_.self, EpochText(history_.EpochOf(last_index_)), origin})
          .English();
  cut.time_us = now_.wall_us;
  if (const uint64_t kept = MayBeAcknowledged(false); kept > after) cut.acknowledged_to = kept;
  commit_index_ = std::min(commit_index_, after);
  recovering_ = true;
  then.reloads = true;
  PersistWrite(LogWrite{.truncate = std::move(cut)}, std::move(then));
}

// A primary that needs no mirror has acknowledged everything that it holds. Any other primary may
// have done so too, and forgotten it in a restart: its commit index is a lower bound. That matters
// if the log that replaces ours is `unproven`, such as after an operator's assurance. Only an
// order that is given at this node (OnRepair) removes such records.
uint64_t Replica::MayBeAcknowledged(bool unproven) const {
  const bool was_primary = BegunBy(history_.LastEpoch(), directory_);
  const bool alone = control_.config.RequiredMirrors() == 0;
  return was_primary && (alone || unproven) ? last_batch_end_ : commit_index_;
}

void Replica::RaiseAlarm(const std::string& text, uint64_t first_differing) {
  hard_.alarm = text;
  hard_.alarm_index = first_differing;
  PersistHard({});
}

bool Replica::HearsPrimary(Now now) const {
  return following_.epoch != 0 && Hears(following_.primary, following_.contact_ms, now);
}

LogState Replica::MirrorState(Now now) const {
  if (!stopped_.ok() || !hard_.alarm.empty()) return LogState::kStalled;
  if (!HearsPrimary(now) || following_.epoch < hard_.promised_epoch) return LogState::kNoPrimary;
  if (!IsRecent(following_.primary, following_.in_sync_ms, now) || recovering_)
    return LogState::kCatchingUp;
  const Config& config = control_.config;
  if (config.members.size() == 1 || !config.HasMember(options_.self)) return LogState::kSolo;
  const bool counts = config.Find(options_.self)->directory == directory_;
  return counts ? LogState::kProtected : LogState::kCatchingUp;
}

}  // namespace kembar

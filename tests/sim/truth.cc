// SPDX-License-Identifier: Apache-2.0
// truth.cc — the disks, and what nodes may say given what is on them. See truth.h.
#include "tests/sim/truth.h"

#include <algorithm>

#include "tests/sim/words.h"

namespace kembar::sim {
const Truth::Disk& Truth::DiskOf(const std::string& node) const {
  static const Disk empty;
  auto found = disks_.find(node);
  return found == disks_.end() ? empty : found->second;
}

// ---- Records -----------------------------------------------------------------------------------

Truth::Vertex Truth::Learn(const std::string& node, Vertex before, const std::string& frame,
                           const Digest& leaf) {
  auto [at, is_new] = after_.try_emplace({before, leaf}, static_cast<Vertex>(records_.size()));
  const Vertex vertex = at->second;
  if (!is_new) return vertex;
  Result<Record> record = DecodeRecord(frame);
  if (!record.ok()) Fail("a malformed record became durable: " + record.status().ToString());
  RecordInfo info{.before = before,
                  .index = record->index,
                  .epoch = record->epoch,
                  .time_us = record->time_us,
                  .begins = record->kind == RecordKind::kEpochStart,
                  .batch_end = record->batch_end,
                  .package = record->package,
                  .source = record->source,
                  .position = record->position};
  RecordInfo& parent = records_[before];
  if (info.index != parent.index + 1) Fail("record " + N(info.index) + " at a wrong place");
  if (info.time_us < parent.time_us) Fail("time runs backwards at record " + N(info.index));
  if (info.begins) {
    records_.push_back(std::move(info));
    LearnStart(node, vertex, *record);
    return vertex;
  }
  // Raft's log matching: one epoch, one index, one content.
  if (info.epoch != parent.epoch || parent.next != 0) {
    Fail("P3: two different records " + N(info.index) + " of epoch " + EpochText(info.epoch));
  }
  parent.next = vertex;
  info.payload = std::move(record->payload);
  records_.push_back(std::move(info));
  return vertex;
}

void Truth::LearnStart(const std::string& node, Vertex vertex, const Record& record) {
  Result<ControlState> control = DecodeControl(record.payload);
  if (!control.ok()) Fail("a malformed control record became durable");
  if (refused_.contains(control->actor)) {
    Fail("P5: the change by " + control->actor + " was refused, and is in force nevertheless");
  }
  std::erase_if(forgetful_, [this](const std::string& name) { return HoldsAllCommitted(name); });
  // An old disk that lacks no record may still lack a promise, and give this lower one.
  const auto breaks_its_promise = [&record](const auto& entry) {
    const Disk& disk = entry.second;
    return disk.old && disk.hard.promised_epoch == record.epoch &&
           record.epoch < disk.former_promise;
  };
  const bool parts = control->lossy || !control->assurance.empty() || !forgetful_.empty() ||
                     std::ranges::any_of(disks_, breaks_its_promise);
  records_[vertex].parts = parts && !honest_;
  records_[vertex].members = control->config.members;
  if (control->lossy && honest_) Fail("a loss was accepted in a run without any");
  if (!control->assurance.empty()) assured_.push_back(vertex);
  const auto [first, is_new] = begun_.try_emplace(record.epoch, vertex);
  // A primary whose old disk has forgotten the end of its solo goes on alone once more.
  if (!is_new) records_[vertex].parts = true;
  if (!is_new && (honest_ || (forgetful_.empty() && !DiskOf(node).old))) {
    Fail("P2: epoch " + EpochText(record.epoch) + " begins twice, now on " + node);
  }
}

// ---- Disks -------------------------------------------------------------------------------------

void Truth::OnSynced(const std::string& node, const LogWrite& write, const Store& store) {
  Disk& disk = disks_[node];
  if (write.truncate) Truncate(node, &disk, *write.truncate, store);
  if (write.batch) {
    size_t at = 0;
    for (const merkle::Node& tree_node : write.nodes) {
      if (tree_node.level != 0) continue;
      const Vertex before = disk.log.empty() ? 0 : disk.log.back();
      disk.log.push_back(Learn(node, before, write.batch->frames[at++], tree_node.hash));
    }
    std::optional<Digest>& root = records_[disk.log.back()].root;
    if (root && *root != write.batch->root) {
      Fail("P3: two different roots at " + N(disk.log.size()) + " of one log");
    }
    root = write.batch->root;
  }
  if (write.hard) {
    CheckHardGrows(node, disk.hard, *write.hard);
    disk.hard = *write.hard;
  }
}

// What is cut off must be readable in quarantine at once (it is the same Write).
void Truth::Truncate(const std::string& node, Disk* disk, const Truncation& cut,
                     const Store& store) {
  uint64_t index = cut.after + 1;
  while (index <= disk->log.size()) {
    Result<std::vector<std::string>> frames =
        store.QuarantinedFrames(log_, disk->quarantines + 1, index, SIZE_MAX);
    if (!frames.ok()) Fail("P4: " + node + " cut record " + N(index) + " off without quarantine");
    for (const std::string& frame : *frames) {
      if (index > disk->log.size()) break;
      const Vertex vertex = disk->log[index - 1];
      const auto quarantined = after_.find({records_[vertex].before, merkle::HashLeaf(frame)});
      const bool same = quarantined != after_.end() && quarantined->second == vertex;
      if (!same && !disk->corrupt) {
        Fail("P4: quarantine of " + node + " differs at record " + N(index));
      }
      ++index;
    }
  }
  const bool repair = cut.origin.find("repair to") != std::string::npos;
  const bool committed = cut.after < disk->log.size() && records_[disk->log[cut.after]].committed;
  // A mirror with an old disk may have been promoted (docs/internals/protocol.md, "What no protocol
  // can prevent"). Its former primary can notice that only up to the commit index on its own disk.
  const bool knows = honest_ || forgetful_.empty() || disk->hard.commit_index > cut.after;
  const bool own = knows && records_[disk->acknowledged].index > cut.after &&
                   IsOn(disk->log, disk->acknowledged);
  if (!repair && (own || cut.acknowledged_to > cut.after || (honest_ && committed))) {
    Fail("P4: " + node + " cuts committed records off after " + N(cut.after) +
         ", and nobody has chosen");
  }
  if (!honest_) {  // a primary that was replaced with a loss may still hear that they were held
    disk->lost = disk->log;
    disk->lost_us = time_->now_us();
  }
  quarantined_ += disk->log.size() - cut.after;
  ++disk->quarantines;
  disk->log.resize(cut.after);
}

void Truth::OnClockSet(const std::string& node, int64_t wall_us) {
  clocks_us_[node] = std::max(clocks_us_[node], wall_us);
}

void Truth::CheckHardGrows(const std::string& node, const HardState& before,
                           const HardState& after) const {
  const bool same = after.promised_epoch == before.promised_epoch;
  if (after.promised_epoch < before.promised_epoch ||
      (same && before.promised_epoch != 0 && after.promised_to != before.promised_to)) {
    Fail("P2: " + node + " goes back on its promise of epoch " + EpochText(before.promised_epoch) +
         " to " + before.promised_to + ", now " + EpochText(after.promised_epoch) + " to " +
         after.promised_to);
  }
  // The limit grows from 2026 on. Only a clock that was set ahead gets that far.
  const int64_t wall_us = clocks_us_.contains(node) ? clocks_us_.at(node) + time_->now_us() : 0;
  if (!FenceMayRaise(after.promised_epoch, wall_us)) {
    Fail("P2: " + node + " promises epoch " + EpochText(after.promised_epoch) +
         ", which is too high");
  }
  if (after.seen_epoch < before.seen_epoch) {
    Fail("P2: " + node + " forgets that it has seen epoch " + EpochText(before.seen_epoch));
  }
}

void Truth::OnRestart(const std::string& node, const Recovered& recovered) {
  Disk& disk = disks_[node];
  disk.commit = 0;
  disk.waits_since_us = time_->now_us();
  if (recovered.last_index != disk.log.size()) {
    Fail("store of " + node + " recovered " + N(recovered.last_index) + " records, synced were " +
         N(disk.log.size()));
  }
  if (!(recovered.hard == disk.hard)) Fail("store of " + node + " lost its hard state");
}

// Two disks of a node may be gone before the acknowledgements of the first have arrived.
void Truth::Lose(const std::string& node, Disk now) {
  Disk& disk = disks_[node];
  const bool held_more = disk.log.empty() || IsOn(disk.lost, disk.log.back());
  now.lost = std::move(held_more ? disk.lost : disk.log);
  now.lost_us = INT64_MAX;
  now.former_promise = std::max(disk.former_promise, disk.hard.promised_epoch);
  disk = std::move(now);
}

void Truth::OnWiped(const std::string& node) { Lose(node, Disk{}); }

void Truth::OnSaved(const std::string& node) { saved_[node] = DiskOf(node); }

void Truth::OnRestored(const std::string& node) {
  Lose(node, saved_.at(node));
  disks_[node].old = true;
  forgetful_.insert(node);
}

// ---- What nodes say ----------------------------------------------------------------------------

void Truth::OnSend(const std::string& node, const Message& message) {
  Disk& disk = disks_[node];
  disk.lost_us = std::min(disk.lost_us, time_->now_us());
  auto check_epoch = [&](uint64_t epoch, const std::string& primary, const char* what) {
    const bool same = epoch == disk.answered_epoch;
    if (epoch < disk.answered_epoch || (same && !primary.empty() && primary != disk.answered_to)) {
      Fail("P2: " + node + " sends " + what + " for epoch " + EpochText(epoch) +
           " after its promise of " + EpochText(disk.answered_epoch) + " to " + disk.answered_to);
    }
    if (disk.hard.promised_epoch < epoch) {
      Fail("P2: " + node + " sends " + what + " for epoch " + EpochText(epoch) +
           ", but its promise on disk is " + EpochText(disk.hard.promised_epoch));
    }
  };
  auto check_durable = [&](uint64_t durable, const Digest& root, const char* what) {
    if (durable > disk.log.size()) {
      Fail("P1: " + node + " says in " + what + " that " + N(durable) +
           " is durable; on its disk are " + N(disk.log.size()));
    }
    if (durable == 0) return;
    const std::optional<Digest>& known = records_[disk.log[durable - 1]].root;
    if (known && *known != root) Fail("P3: " + node + " states a wrong root at " + N(durable));
  };
  std::visit(Overloaded{
                 [&](const Ack& m) {
                   check_epoch(m.epoch, "", "an ack");
                   check_durable(m.durable_index, m.durable_root, "an ack");
                 },
                 [&](const Position& m) {
                   check_epoch(m.epoch, "", "a position");
                   if (!m.busy) check_durable(m.durable_index, m.durable_root, "a position");
                 },
                 [&](const Entries& m) {
                   if (m.epoch < disk.answered_epoch) {
                     return;  // from a read that was under way; no mirror takes it for more
                   }
                   check_epoch(m.epoch, m.primary, "entries");
                 },
                 [&](const Heartbeat& m) { check_epoch(m.epoch, m.primary, "a heartbeat"); },
                 [&](const auto&) {},
             },
             message);
}

void Truth::OnFenceAnswered(const std::string& node, uint64_t epoch, const std::string& candidate) {
  Disk& disk = disks_[node];
  const bool kept = disk.hard.promised_epoch > epoch ||
                    (disk.hard.promised_epoch == epoch && disk.hard.promised_to == candidate);
  if (!kept) {
    Fail("P2: " + node + " answers the fence of epoch " + EpochText(epoch) + " for " + candidate +
         ", but on its disk is " + EpochText(disk.hard.promised_epoch) + " to " +
         disk.hard.promised_to);
  }
  if (epoch > disk.answered_epoch) {
    disk.answered_epoch = epoch;
    disk.answered_to = candidate;
  } else if (epoch == disk.answered_epoch && candidate != disk.answered_to) {
    Fail("P2: " + node + " promises epoch " + EpochText(epoch) + " to two candidates");
  }
  if (!disk.log.empty()) promised_[{epoch, node}] = disk.log.back();
}

void Truth::OnStatus(const std::string& node, const ReplicaStatus& status) {
  auto require = [&](bool holds, const std::string& what) {
    if (!holds) Fail("P5: status of " + node + ": " + what);
  };
  const Disk& disk = DiskOf(node);
  const bool leads = status.role == Role::kPrimary;
  require(status.durable_index <= status.last_index, "more durable than there is");
  require(status.commit_index <= status.last_index, "more committed than there is");
  require(status.hard.promised_epoch >= disk.answered_epoch, "an answered promise is forgotten");
  require(status.hard.promised_epoch >= status.hard.seen_epoch, "seen more than promised");
  require(!leads || status.primary == node, "a primary that is another");
  require(!leads || status.epoch == status.hard.promised_epoch,
          "a primary of an epoch that it has not promised to itself");
  // A former primary cannot know that an assurance was true, so it keeps what it has written
  // (docs/internals/protocol.md, "Two histories that meet").
  const uint64_t kept = status.hard.alarm_index;
  // Only an epoch that replaces these very records excuses that.
  const auto replaces = [&](Vertex start) {
    const RecordInfo& first = records_[start];
    return first.index >= kept && !IsOn(disk.log, start) &&
           first.epoch > records_[disk.log[kept - 1]].epoch &&
           first.epoch <= status.hard.seen_epoch;
  };
  const bool doubts = kept != 0 && kept <= disk.log.size() &&
                      std::ranges::any_of(assured_, replaces) &&
                      !records_[disk.log[kept - 1]].committed &&
                      BegunBy(records_[disk.log.back()].epoch, status.directory);
  require(!honest_ || doubts || status.hard.alarm.empty(),
          "an alarm without cause: " + status.hard.alarm);
  CheckProtected(node, status);
}

void Truth::CheckStore(const std::string& node, const Store& store) const {
  const std::vector<Vertex>& log = DiskOf(node).log;
  uint64_t index = 1;
  while (index <= log.size()) {
    Result<FrameBatch> batch = store.Read(log_, index, log.size(), SIZE_MAX);
    if (!batch.ok()) Fail("store of " + node + ": " + batch.status().ToString());
    for (const std::string& frame : batch->frames) {
      const Vertex vertex = log[index - 1];
      const auto read = after_.find({records_[vertex].before, merkle::HashLeaf(frame)});
      if (read == after_.end() || read->second != vertex) {
        Fail("store of " + node + " differs from what was synced at record " + N(index));
      }
      ++index;
    }
    const std::optional<Digest>& root = records_[log.back()].root;
    if (root && *root != batch->root) Fail("P3: the store of " + node + " has another root");
  }
}

}  // namespace kembar::sim

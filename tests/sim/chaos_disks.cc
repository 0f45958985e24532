// SPDX-License-Identifier: Apache-2.0
// chaos_disks.cc — disks that are replaced by an empty or an old one, that had forgotten the last
// writes, or that corrupt data. One disk at a time, and only while other disks hold everything:
// this is what the protocol claims to survive.
#include <algorithm>

#include "replicator/core/damage.h"
#include "replicator/log/items.h"
#include "tests/sim/chaos_impl.h"

namespace kembar::sim {

void Chaos::DisturbDisk(const std::string& name) {
  Node& node = world_.node(name);
  if (random_.PerMille(faults_.wipe)) {
    if (random_.Percent(50)) return DieWhileCatchingUp(random_.Pick(options_.logs), name);
    if (MayReplace(name)) return Replace(name, /*by_old_one=*/false);
  }
  if (faults_.old_disk > 0 && random_.Percent(5)) node.SaveDisk();
  if (random_.PerMille(faults_.old_disk) && node.has_saved() && MayForget(name)) {
    return Replace(name, /*by_old_one=*/true);
  }
  if (random_.PerMille(faults_.lying_disk)) ForgetLastWrites(name);
  if (random_.PerMille(faults_.corruption) && MayReplace(name)) CorruptRecord(name);
  if (random_.PerMille(faults_.documents) && MayReplace(name)) {
    damaged_ = name;
    node.LoseDocuments(world_.now_us() + Duration());
  }
  if (random_.PerMille(faults_.slow_disk)) {
    node.set_slow_disk(true);
    world_.After(Duration(), [&node] { node.set_slow_disk(false); });
  }
  if (random_.PerMille(faults_.disk_full)) {
    node.PostDiskFull(true);
    world_.After(Duration(), [&node] { node.PostDiskFull(false); });
  }
  if (random_.PerMille(faults_.write_error)) {
    node.store().FailWrites(Status(Code::kIo, Msg("injected: fsync failed")));
  }
}

// ---- What may be done to a disk ----------------------------------------------------------------

// The node follows the reigning primary, counts, and holds everything.
bool Chaos::IsLevel(const std::string& log, const std::string& name) {
  const std::string reigning = world_.ReigningNode(log);
  if (reigning.empty() || !world_.node(name).up()) return false;
  const ReplicaStatus top = world_.node(reigning).status(log);
  const ReplicaStatus status = world_.node(name).status(log);
  const auto& members = top.control.config.members;
  const bool counts = std::any_of(members.begin(), members.end(), [&](const Member& member) {
    return member.name == name && member.directory == status.directory;
  });
  return counts && status.hard.promised_epoch == top.epoch &&
         status.durable_index >= top.commit_index && top.commit_index >= top.control_index &&
         status.hard.alarm.empty();
}

void Chaos::CheckDisks() {
  bool whole = !corrupt_ && !damaged_.empty() && world_.node(damaged_).has_documents();
  for (const std::string& log : options_.logs) {
    std::erase_if(world_.avoided(log), [&](const std::string& name) { return IsLevel(log, name); });
    whole = whole && IsLevel(log, damaged_);
  }
  if (whole) damaged_.clear();
}

// Where a primary may acknowledge alone, nobody can prove that a lost disk held nothing more. So an
// honest run replaces one only while another node reigns, and people give no orders until the new
// disk holds everything (docs/reference/limits.md).
bool Chaos::AwaitsDisk() const { return options_.honest && !damaged_.empty() && !AlwaysWaits(); }

bool Chaos::MayReplace(const std::string& name) {
  if (!damaged_.empty()) return false;
  if (options_.honest && !AlwaysWaits() && IsBusy()) return false;
  return std::all_of(options_.logs.begin(), options_.logs.end(), [&](const std::string& log) {
    if (!world_.truth(log).MaySpare(name)) return false;
    const std::string reigning = world_.ReigningNode(log);
    return !options_.honest || AlwaysWaits() || (!reigning.empty() && reigning != name);
  });
}

// One primary reigns, and all other nodes have followed it.
bool Chaos::IsQuiet(const std::string& log, const std::string& except) {
  return std::all_of(options_.nodes.begin(), options_.nodes.end(), [&](const std::string& name) {
    return name == except || (IsLevel(log, name) && !world_.node(name).paused());
  });
}

// No program can know at once that a disk has forgotten something. In an honest run it happens only
// where the protocol notices in time: to a mirror while a primary reigns, and to a primary whose
// only mirror it must ask before it goes on.
bool Chaos::MayForget(const std::string& name) {
  if (!MayReplace(name)) return false;
  if (!options_.honest) return true;
  const bool asks = AlwaysWaits() && options_.nodes.size() == 2;
  const Node& node = world_.node(name);
  if (node.saved_alone() || (!AlwaysWaits() && node.saved_reigns()))
    return false;  // it would go on alone
  return !IsBusy() &&
         std::all_of(options_.logs.begin(), options_.logs.end(), [&](const std::string& log) {
           return IsQuiet(log, name) && (asks || world_.ReigningNode(log) != name);
         });
}

// ---- What happens to it ------------------------------------------------------------------------

void Chaos::Replace(const std::string& name, bool by_old_one) {
  ++crashes_;
  ++(by_old_one ? restores_ : wipes_);
  damaged_ = name;
  corrupt_ = false;
  Node& node = world_.node(name);
  node.Crash(0);
  if (by_old_one) {
    node.RestoreDisk();
    for (const std::string& log : options_.logs) {
      if (options_.honest) world_.avoided(log).insert(name);
    }
  } else {
    node.Wipe();
    node.LoseDocuments(world_.now_us() + Duration());
  }
  RestartLater(name);
}

// The disk says that it has written what it has not, and the power goes.
void Chaos::ForgetLastWrites(const std::string& name) {
  Node& node = world_.node(name);
  node.SaveDisk();
  world_.After(random_.Between(0, kSecond), [this, &node, name] {
    if (!disturbing_ || !node.up() || !node.has_saved() || !MayForget(name)) return;
    Replace(name, /*by_old_one=*/true);
    node.Start();
  });
}

// A bit of a stored record flips. Somebody notices (`kembarctl verify`) and replaces the disk.
void Chaos::CorruptRecord(const std::string& name) {
  const std::string& log = random_.Pick(options_.logs);
  // Other disks hold what is committed. What only this disk holds could never be copied again.
  const uint64_t committed = world_.node(name).status(log).commit_index;
  if (committed == 0) return;
  const uint64_t index = 1 + random_.Below(committed);
  const Result<Record> record = ReadRecord(world_.node(name).store(), log, index);
  // A node does not start with a damaged control record.
  if (!record.ok() || IsControl(record->kind) || !world_.node(name).CorruptRecord(log, index))
    return;
  if (world_.saying(true)) world_.Say(name + ": record " + N(index) + " rots", true);
  world_.truth(log).OnCorrupt(name);
  damaged_ = name;
  corrupt_ = true;
  ReplaceCorrupt(name, log, index);
}

// Operators who accept losses can make a corrupt node the primary, and cut the good copies off.
bool Chaos::IsLastCopy(const std::string& name, const std::string& log, uint64_t index) {
  if (options_.honest || disturbing_ || world_.ReigningNode(log) != name) return false;
  if (world_.node(name).status(log).durable_index < index) return false;
  return std::ranges::all_of(options_.nodes, [&](const std::string& other) {
    const Node& node = world_.node(other);
    return other == name || (node.up() && node.status(log).durable_index < index);
  });
}

void Chaos::ReplaceCorrupt(const std::string& name, const std::string& corrupt_log,
                           uint64_t index) {
  world_.After(Duration(), [this, name, corrupt_log, index] {
    if (IsLastCopy(name, corrupt_log, index) &&
        !ReadRecord(world_.node(name).store(), corrupt_log, index).ok()) {
      last_copy_ = {name, corrupt_log, index};
      return;
    }
    damaged_.clear();
    // A node that was removed may have gone on alone with an accepted loss. Nobody copies from it.
    const auto removed = [&](const std::string& log) {
      const std::string reigning = world_.ReigningNode(log);
      return !options_.honest && !reigning.empty() &&
             world_.node(reigning).status(log).control.config.Find(name) == nullptr;
    };
    const bool may =
        MayReplace(name) || std::all_of(options_.logs.begin(), options_.logs.end(), removed);
    damaged_ = name;
    if (may) return Replace(name, /*by_old_one=*/false);
    for (const std::string& log : options_.logs) {  // another node should reign first
      if (world_.ReigningNode(log) != name || IsBusy()) continue;
      OperatorOrder order;
      order.name = "op" + std::to_string(++orders_);
      order.log = log;
      order.kind = OperatorOrder::Kind::kSwitchover;
      while (order.to.empty() || order.to == name) order.to = random_.Pick(options_.nodes);
      world_.AddOperator(std::move(order)).Begin();
    }
    ReplaceCorrupt(name, corrupt_log, index);
  });
}

// The record stays corrupt. Nobody may take it, its primary must not call the log protected, and it
// must offer a true gap in its place. Only the stores of corruption.h can hold a gap, so the run
// ends here.
void Chaos::JudgeLastCopy() {
  const auto& [name, log, index] = last_copy_;
  const std::string what = "record " + N(index) + ", whose last copy is rotten at " + name;
  world_.Say("judging " + what, true);
  world_.RunFor(10 * kSecond);
  if (world_.ReigningNode(log) != name) return;
  Node& primary = world_.node(name);
  bool is_repaired = false;  // from the primary's memory
  for (const auto& [other, node] : world_.nodes()) {
    if (other == name || node->status(log).durable_index < index) continue;
    if (!ReadRecord(node->store(), log, index).ok()) Fail("P3: " + other + " has taken " + what);
    is_repaired = true;
  }
  if (!is_repaired && primary.status(log).state == LogState::kProtected)
    Fail("P5: the log is protected without " + what);
  const Result<FrameBatch> gap = ReadPastDamage(primary.store(), log, index, index, SIZE_MAX);
  if (!gap.ok() || gap->lost_edge.empty() || gap->root != *primary.store().RootAt(log, index)) {
    Fail("progress: no gap leads past " + what);
  }
}

// ---- The worst timing --------------------------------------------------------------------------

// A mirror has a new disk and catches up. The primary dies before the mirror holds everything.
void Chaos::DieWhileCatchingUp(const std::string& log, const std::string& mirror) {
  const std::string reigning = world_.ReigningNode(log);
  if (reigning.empty() || reigning == mirror || !MayReplace(mirror)) return;
  Replace(mirror, /*by_old_one=*/false);
  if (random_.Percent(50)) {  // a restarted primary has forgotten what its mirrors acknowledged
    world_.node(reigning).Crash(0);
    world_.node(reigning).Start();
  }
  world_.node(mirror).Start();
  AwaitHalf(log, mirror, reigning, 4'000);
}

void Chaos::AwaitHalf(const std::string& log, const std::string& mirror,
                      const std::string& reigning, int polls) {
  if (!disturbing_ || polls == 0 || world_.truth(log).HoldsAllCommitted(mirror)) return;
  if (world_.truth(log).DurableIndex(mirror) == 0) {
    world_.After(1 * kMs, [this, log, mirror, reigning, polls] {
      AwaitHalf(log, mirror, reigning, polls - 1);
    });
    return;
  }
  if (world_.node(reigning).up()) CrashNode(reigning);
  world_.After(300 * kMs, [this, log, mirror] {
    if (disturbing_) FailOverAlone(log, mirror);
  });
}

}  // namespace kembar::sim

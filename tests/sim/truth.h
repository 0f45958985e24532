// SPDX-License-Identifier: Apache-2.0
// truth.h — what is really so in one log, kept beside the nodes: every record that ever became
// durable, what is on each disk, what was promised, acknowledged and said. What a node does and
// what it says are judged by it at the same step; a breach throws Violation.
//
//   P1  an acknowledged batch is committed, and durable on as many disks as its epoch demands
//   P2  an epoch begins once; a promise that was answered is never broken, also across crashes
//   P3  the committed records are one history. Histories may part only where an epoch stands on
//       somebody's assurance, or where a disk forgot what it had made durable
//   P4  a record leaves a disk only into quarantine, and a committed one only by a repair
//   P5  what a status or an operator's tool says is true: see "Statements"
//   P6  in a history each source's batches stand once, whole, in order, without gaps
//   P7  what a primary acknowledges or shows while it runs ahead is on its disk, which it leaves
//   only
//       by P4. It never runs ahead of a mirror with an older release
//   P8  no other caller is answered or shown beyond the commit index
//
// All records together are a tree: a vertex is a record with everything before it. A log is a path
// from the root.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "replicator/core/replica.h"
#include "tests/memory_store.h"
#include "tests/sim/scheduler.h"
#include "tests/sim/trace.h"

namespace kembar::sim {

inline constexpr char kLog[] = "lpse-1";  // the first log; small runs have no other

// What a source has ever asked to append: one atomic batch per position.
struct SourceBatch {
  uint64_t position = 0;
  std::vector<std::string> payloads;
};
using SourceBatches = std::map<std::string, std::vector<SourceBatch>>;

class Truth {
 public:
  // `submitted_batches` and `time` outlive the truth. `honest`: every assurance that is given in
  // this run is true, nobody accepts a loss, and no disk forgets what only it holds; so nothing is
  // ever lost. `slack_us`: how old a node's knowledge may be while it still calls the log
  // protected.
  Truth(std::string log, const SourceBatches* submitted_batches, const Scheduler* time, bool honest,
        int64_t slack_us)
      : log_(std::move(log)),
        submitted_batches_(submitted_batches),
        time_(time),
        honest_(honest),
        slack_us_(slack_us) {}

  // ---- Disks: told at each sync, restart and exchange ----
  void OnSynced(const std::string& node, const LogWrite& write, const Store& store);
  void OnRestart(const std::string& node, const Recovered& recovered);
  void OnWiped(const std::string& node);
  void OnCorrupt(const std::string& node) { disks_[node].corrupt = true; }
  void OnSaved(const std::string& node);     // an image of the disk was made
  void OnRestored(const std::string& node);  // and put back

  // ---- What nodes do ----
  void OnClockSet(const std::string& node, int64_t wall_us);
  void OnSend(const std::string& node, const Message& message);
  void OnFenceAnswered(const std::string& node, uint64_t epoch, const std::string& candidate);
  void OnCommit(const std::string& node, uint64_t commit, bool primary, const Config& config);
  // `batch` counts from 0 among the source's batches.
  void OnAcknowledged(const std::string& node, uint64_t epoch, const std::string& source,
                      size_t batch, uint64_t index);

  // The same, for a caller with Sight::kLocal who is told that the batch is not committed.
  void OnAcknowledgedAhead(const std::string& node, const std::string& source, size_t batch,
                           uint64_t index) const;
  // How far callers can read. `older` are the nodes with an older release.
  void OnShown(const std::string& node, uint64_t committed, uint64_t local,
               const std::set<std::string>& older) const;

  // ---- Statements ----
  // "protected" and "solo" say that this node has all that was acknowledged before; "protected"
  // also says that another disk holds it, and that new records are acknowledged.
  void OnStatus(const std::string& node, const ReplicaStatus& status);
  // An order with this actor was refused, "nothing has changed".
  void OnRefused(const std::string& actor) { refused_.insert(actor); }
  // "Complete": the first `index` records of `node` hold everything that was acknowledged before
  // `before_us`. "Lost: none" says the same of a new epoch and of all times.
  void OnComplete(const std::string& node, uint64_t index, int64_t before_us) const;
  // `promised`: whose promises the tool has received.
  void OnNothingLost(uint64_t epoch, const std::set<std::string>& promised) const;
  // The last version of some item in the log of `node` as of a record. Index 0: there is no item.
  struct Item {
    std::string package;
    std::string source;  // is the item's name too
    uint64_t index = 0;
  };
  Item LastItem(const std::string& node, uint64_t as_of) const;

  // ---- At the end, or when the world wants to know ----
  // The node's whole store, read back, against what was synced.
  void CheckStore(const std::string& node, const Store& store) const;
  // Every acknowledged batch is on `node`, or went where histories parted.
  void CheckAcknowledged(const std::string& node) const;
  uint64_t DurableIndex(const std::string& node) const { return DiskOf(node).log.size(); }
  // Whether its disk holds all that was ever committed; and whether it may be destroyed, because
  // other disks hold that.
  bool HoldsAllCommitted(const std::string& node) const;
  bool MaySpare(const std::string& node) const;
  size_t acknowledged() const { return acknowledged_.size(); }
  size_t given_up(const std::string& node) const;  // acknowledged batches that `node` does not hold
  size_t quarantined() const { return quarantined_; }

 private:
  using Vertex = uint32_t;  // in records_; 0 is the empty log
  struct RecordInfo {
    Vertex before = 0;
    Vertex next = 0;  // the next record of the same epoch
    uint64_t index = 0;
    uint64_t epoch = 0;
    int64_t time_us = 0;
    bool begins = false;     // the first record of its epoch
    bool parts = false;      // from here on histories may differ
    bool committed = false;  // by a primary
    bool batch_end = true;
    std::string package;
    std::string source;
    uint64_t position = 0;
    std::string payload;
    std::vector<Member> members;  // of the epoch that it begins
    std::optional<Digest> root;  // of the log that ends here
  };
  struct Disk {
    std::vector<Vertex> log;   // log[i] has index i + 1
    std::vector<Vertex> lost;  // what the disk before this one held: acks of it may be on their way
    int64_t lost_us = 0;       // when the new disk first spoke: nobody could know of it before
    HardState hard;
    size_t quarantines = 0;
    bool corrupt = false;         // what is read from it may be damaged
    bool old = false;             // it was put back from a copy
    Vertex acknowledged = 0;      // the last record that this node itself acknowledged to a source
    uint64_t answered_epoch = 0;  // the highest promise that was answered
    std::string answered_to;
    uint64_t former_promise = 0;  // the highest one on the earlier disks of this node
    // As last shown by the running replica.
    uint64_t commit = 0;
    int64_t waits_since_us = 0;  // "protected", but something waits to be committed
    uint64_t waits_at = 0;
  };
  struct SourceState {
    size_t batch = 0;  // the next record of the source is this one
    size_t offset = 0;
  };
  // A committed history: it ends at a committed record that no committed one follows.
  struct History {
    std::map<std::string, SourceState> sources;
    std::string open_source;  // inside a batch of this source
  };
  struct Acknowledged {
    Vertex vertex = 0;
    int64_t at_us = 0;
  };

  Vertex Learn(const std::string& node, Vertex before, const std::string& frame,
               const Digest& leaf);
  void LearnStart(const std::string& node, Vertex vertex, const Record& record);
  void Truncate(const std::string& node, Disk* disk, const Truncation& cut, const Store& store);
  void CheckHardGrows(const std::string& node, const HardState& before,
                      const HardState& after) const;
  void Lose(const std::string& node, Disk now);
  const Disk& DiskOf(const std::string& node) const;
  bool IsOn(const std::vector<Vertex>& log, Vertex vertex) const {
    const uint64_t index = records_[vertex].index;
    return log.size() >= index && log[index - 1] == vertex;
  }

  // history.cc
  void Commit(const std::string& node, Vertex vertex);
  void Extend(History* history, const RecordInfo& record) const;
  Vertex Common(Vertex a, Vertex b) const;
  bool MayPart(Vertex a, Vertex b) const;
  void CheckComplete(const std::string& what, Vertex end, int64_t before_us) const;
  uint32_t HoldersBeside(const std::string& node, Vertex vertex, const Config& config) const;
  void SettleAcknowledged();
  void CheckProtected(const std::string& node, const ReplicaStatus& status);

  const std::string log_;
  const SourceBatches* const submitted_batches_;
  const Scheduler* const time_;
  const bool honest_;
  const int64_t slack_us_;
  std::vector<RecordInfo> records_ = std::vector<RecordInfo>(1);
  std::map<std::pair<Vertex, Digest>, Vertex> after_;  // the tree's edges
  std::map<uint64_t, Vertex> begun_;                   // by epoch
  std::map<std::string, Disk> disks_;
  std::map<std::string, Disk> saved_;
  std::map<std::string, int64_t> clocks_us_;  // the latest time to which each node was set
  std::vector<Vertex> assured_;      // the first records of the epochs that stand on an assurance
  std::set<std::string> forgetful_;  // nodes with an old disk, until they hold everything again
  std::map<Vertex, History> histories_;                                  // by their last record
  std::map<std::pair<std::string, size_t>, Acknowledged> acknowledged_;  // by source and batch
  std::deque<Acknowledged> recent_;                                      // not older than the slack
  std::vector<Vertex> settled_;  // the last of the older ones, of each history
  // What a node held when it promised an epoch.
  std::map<std::pair<uint64_t, std::string>, Vertex> promised_;
  std::set<std::string> refused_;
  size_t quarantined_ = 0;
};

}  // namespace kembar::sim

// SPDX-License-Identifier: Apache-2.0
// store.h — where a node keeps its logs. A store has two parts: the log itself (LogStore), which is
// the truth, and the index of what the log says (ItemIndex), which can be rebuilt from it. Code
// that uses a store names the part that it needs.
//
// There are two implementations: RocksStore (node/store), and MemoryStore (tests/memory_store.h)
// for tests and the simulator. One conformance suite tests both.
//
// Crash contract: a Write is atomic over all its parts and all logs, and it is durable when it
// returns OK. After a crash, each Write that did not return is there wholly or not at all. If a
// Write is there, all Writes before it are there too. After a Write has failed, the store is closed
// for writing: every later Write returns the same error, because nobody knows what a failed fsync
// left behind.
//
// Thread-safety: one thread at a time may call Write. Every other method may be called from any
// thread, also during a Write.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/base/digest.h"
#include "replicator/base/status.h"
#include "replicator/log/control.h"
#include "replicator/log/epoch_history.h"
#include "replicator/log/item_index.h"
#include "replicator/log/merkle.h"
#include "replicator/log/record.h"

namespace kembar {

// What a node must remember about a log beside its records. It is always written as a whole.
struct HardState {
  uint64_t promised_epoch = 0;  // the node follows no epoch below this
  std::string promised_to;      // the one candidate that may be primary in promised_epoch
  // The highest epoch whose primary has spoken to this node, or has asked for its promise.
  uint64_t seen_epoch = 0;
  uint64_t commit_index = 0;  // a lower bound, written along with other changes
  std::string alarm;          // why the log stopped here (divergence), empty if it did not
  uint64_t alarm_index = 0;   // the first record that differs from the primary's; 0: not known
  bool operator==(const HardState&) const = default;
};

// Moves all records after `after` to quarantine. Then removes them, and everything that was derived
// from them: tree nodes, control records and the index.
struct Truncation {
  uint64_t after = 0;
  std::string origin;   // which node and epoch the records came from, and why they were moved
  int64_t time_us = 0;  // when the records were moved, by the wall clock
  uint64_t acknowledged_to = 0;  // records up to here had been committed (a lossy failover)
};

// One log's part of an atomic Write. It takes effect in this order: truncate, append, hard state.
// If `remove` is set, the log is removed, and the Write must contain nothing else for it.
struct LogWrite {
  std::string log;
  std::optional<Truncation> truncate;
  SharedBatch batch;                // null: no records. It must continue the log (CHECKed)
  std::vector<merkle::Node> nodes;  // tree nodes that `batch` completes
  std::optional<HardState> hard;
  bool remove = false;
};

// Everything that a replica needs to continue after a restart.
struct Recovered {
  HardState hard;
  uint64_t last_index = 0;
  int64_t last_time_us = 0;     // the time of the last record; 0 for an empty log
  uint64_t last_batch_end = 0;  // last index whose record ends its batch; 0 for an empty log
  merkle::Frontier frontier;
  EpochHistory history;
  std::string log_uuid;  // empty for an empty log
  ControlState control;  // the state of the last epoch
  uint64_t control_index = 0;
  // For each source its last position and the last index of that batch.
  std::map<std::string, std::pair<uint64_t, uint64_t>> positions;
  bool knows_positions = true;  // false: they are left out, because the index is being made
};

struct QuarantineInfo {
  uint64_t id = 0;  // 1, 2, … per log
  std::string origin;
  int64_t time_us = 0;
  uint64_t first_index = 0;
  uint64_t last_index = 0;
  uint64_t acknowledged_to = 0;
};

// The log itself: records, their Merkle tree, hard state and quarantined records.
class LogStore {
 public:
  virtual ~LogStore() = default;

  virtual Status Write(std::span<const LogWrite> writes) = 0;

  virtual Result<std::vector<std::string>> Logs() const = 0;
  // An unknown log recovers as empty.
  virtual Result<Recovered> Recover(const std::string& log) const = 0;

  // Reads the frames `from` to `to`, and stops after `bytes_max` bytes, but returns at least one
  // frame. Fills in both roots. kNotFound: `from` is beyond the end. kCorrupt names the index.
  virtual Result<FrameBatch> Read(const std::string& log, uint64_t from, uint64_t to,
                                  size_t bytes_max) const = 0;
  // The frames of single records, each checked against its leaf hash. `indices` are ascending.
  // Reads nothing else, so that a million records cost a million reads. `each` returns false to
  // stop. Errors are those of Read.
  using FrameVisitor = std::function<bool(uint64_t index, std::string_view frame)>;
  virtual Status Pick(const std::string& log, std::span<const uint64_t> indices,
                      const FrameVisitor& each) const = 0;
  virtual Result<Digest> RootAt(const std::string& log, uint64_t size) const = 0;
  virtual Result<Digest> TreeNode(const std::string& log, uint8_t level, uint64_t offset) const = 0;
  // Visits what is stored for records `from` to `to`, unchecked: the frame, and the hashes of the
  // tree nodes that the record completes, in the order of merkle::Frontier::Append. `each` returns
  // false to stop. After an error, the unreadable record is the one after the last visited.
  using StoredVisitor = std::function<bool(std::string_view frame, std::string_view hashes)>;
  virtual Status VisitStored(const std::string& log, uint64_t from, uint64_t to,
                             const StoredVisitor& each) const = 0;
  // The control records among `from` to `to`, by their index. They are read from copies, so they
  // are known even if the disk has damaged these records.
  virtual Result<std::map<uint64_t, std::string>> ControlFrames(const std::string& /*log*/,
                                                                uint64_t /*from*/,
                                                                uint64_t /*to*/) const {
    return Status(Code::kUnimplemented, Msg("this store has no copies of control records"));
  }

  virtual Result<std::vector<QuarantineInfo>> Quarantines(const std::string& log) const = 0;
  virtual Result<std::vector<std::string>> QuarantinedFrames(const std::string& log, uint64_t id,
                                                             uint64_t from,
                                                             size_t bytes_max) const = 0;

  // Returns the logs that a Write has removed. The folds may still hold their data, so they must
  // not be created again before FinishRemoval.
  virtual Result<std::vector<std::string>> Removed() const = 0;
  virtual Status FinishRemoval(const std::string& log) = 0;

  // This data directory's identity. It is chosen when the directory is created, and never changes.
  virtual const std::string& node_uuid() const = 0;
};

// Both parts together, as the node opens them. Each Write adds its records to the index as well.
class Store : public LogStore, public ItemIndex {};

}  // namespace kembar

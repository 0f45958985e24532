// SPDX-License-Identifier: Apache-2.0
// memory_store.h — the Store contract in memory. Tests compare RocksStore with it, and the
// simulator uses it as the disk of each node.
//
// It can play a crash. With hold_writes(true), readers see a Write at once, but it counts as
// unsynced until Sync(). Crash(keep) forgets all unsynced Writes except the first `keep`, as the
// crash contract allows. Nothing outlives the process.
//
// Thread-safety: one mutex around everything.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "replicator/log/store.h"

namespace kembar {

class MemoryStore : public Store {
 public:
  explicit MemoryStore(std::string node_uuid);
  ~MemoryStore() override;

  Status Write(std::span<const LogWrite> writes) override;
  Result<std::vector<std::string>> Logs() const override;
  Result<Recovered> Recover(const std::string& log) const override;
  Result<FrameBatch> Read(const std::string& log, uint64_t from, uint64_t to,
                          size_t bytes_max) const override;
  Status Pick(const std::string& log, std::span<const uint64_t> indices,
              const FrameVisitor& each) const override;
  Result<Digest> RootAt(const std::string& log, uint64_t size) const override;
  Result<Digest> TreeNode(const std::string& log, uint8_t level, uint64_t offset) const override;
  Status VisitStored(const std::string& log, uint64_t from, uint64_t to,
                     const StoredVisitor& each) const override;
  Result<std::map<uint64_t, std::string>> ControlFrames(const std::string& log, uint64_t from,
                                                        uint64_t to) const override;
  Result<std::vector<QuarantineInfo>> Quarantines(const std::string& log) const override;
  Result<std::vector<std::string>> QuarantinedFrames(const std::string& log, uint64_t id,
                                                     uint64_t from,
                                                     size_t bytes_max) const override;
  Result<std::vector<std::string>> Removed() const override;
  Status FinishRemoval(const std::string& log) override;
  const std::string& node_uuid() const override { return node_uuid_; }

  Status VisitItems(const std::string& log, const ItemRange& range,
                    const ItemVisitor& each) const override;
  Status VisitPositions(const std::string& log, const PositionVisitor& each) const override;
  Result<uint64_t> FindPosition(const std::string& log, const std::string& source,
                                uint64_t position) const override;
  Result<SourcePosition> LastPosition(const std::string& log, const std::string& source,
                                      uint64_t as_of) const override;
  Status MarkStale() override;

  // For the simulator and tests.
  void hold_writes(bool hold);
  size_t unsynced() const;
  void Sync();                   // all held Writes become durable
  void SyncFirst(size_t count);  // the oldest `count` held Writes become durable
  // Forgets the held Writes beyond the first `keep`. It also ends FailWrites, because a restarted
  // process can write again.
  void Crash(size_t keep);
  void FailWrites(Status error);  // every later Write fails, as after a failed fsync
  void Wipe();                    // a new disk: it is empty and has a new identity
  // The durable state, with the identity. Restoring it later is like putting an old disk back.
  struct Image;
  std::shared_ptr<const Image> Save() const;
  void Restore(const Image& image);  // only after a Crash, when no Write is held
  // Flips a bit of a stored frame, as a bad disk does. Returns false if there is no such record.
  bool CorruptFrame(const std::string& log, uint64_t index);

 private:
  struct Entry;    // one stored frame and what is derived from it
  struct Change;   // one LogWrite, decoded once; now_ and durable_ share its entries
  struct LogData;  // one log
  using LogMap = std::map<std::string, LogData>;

  static Change Prepare(const LogData& data, const LogWrite& write);
  static void Apply(const Change& change, LogMap* logs);
  const LogData& FindLog(const std::string& log) const;
  void SyncHeld(size_t count);

  const std::string first_uuid_;
  mutable std::mutex mutex_;
  std::string node_uuid_;
  size_t wipes_ = 0;
  std::unique_ptr<LogMap> now_;           // what readers see
  std::unique_ptr<LogMap> durable_;       // what a crash falls back to: now_ without held_
  std::deque<std::vector<Change>> held_;  // oldest first
  bool hold_ = false;
  bool stale_ = false;  // the index is rebuilt at the next restart, which is a Crash
  Status failed_;
};

}  // namespace kembar

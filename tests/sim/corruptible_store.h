// SPDX-License-Identifier: Apache-2.0
// corruptible_store.h — a disk of one log whose blocks get corrupted, as RocksStore shows it after
// the rescue of its files: a lost block takes its tree nodes with it, except for the spare ones.
//
// It keeps the true records hidden, and ends the run if anything else is written.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "replicator/core/damage.h"
#include "tests/memory_store.h"

namespace kembar::sim {

class CorruptibleStore final : public MemoryStore {
 public:
  enum class CorruptionKind : uint8_t {
    kBlock,           // the whole block is gone
    kBlockAndSpares,  // the index has lost its spare tree nodes too
    kFrame,           // one frame has a wrong bit, which only its leaf hash reveals
    kNode,            // an inner node of the tree has one
  };
  // `truth` has every frame of the log, and outlives the store. The primary's store adds to it.
  CorruptibleStore(const std::string& uuid, std::string log, std::vector<std::string>* truth)
      : MemoryStore(uuid), log_(std::move(log)), truth_(truth) {}

  Status Write(std::span<const LogWrite> writes) override;
  void RepairRecords(const LogWrite& write);
  Result<FrameBatch> Read(const std::string& log, uint64_t from, uint64_t to,
                          size_t bytes_max) const override;
  Status Pick(const std::string& log, std::span<const uint64_t> indices,
              const FrameVisitor& each) const override;
  Result<Digest> RootAt(const std::string& log, uint64_t size) const override;
  Result<Digest> TreeNode(const std::string& log, uint8_t level, uint64_t offset) const override;
  Status VisitStored(const std::string& log, uint64_t from, uint64_t to,
                     const StoredVisitor& each) const override;

  // The first and the last of the records that this corruption would damage.
  std::pair<uint64_t, uint64_t> Reach(uint64_t index, CorruptionKind corruption) const;
  void Damage(uint64_t index, CorruptionKind corruption);
  uint64_t last() const { return last_; }
  bool Gives(uint64_t index) const { return index <= last_ && !IsUnreadable(index); }
  bool IsDamaged(uint64_t index) const { return IsUnreadable(index) || nodes_.Contains(index); }
  // The records that readers have failed at since the last call.
  std::set<uint64_t> TakeUnreadable() { return std::exchange(met_, {}); }

 private:
  bool IsUnreadable(uint64_t index) const {
    return gone_.Contains(index) || frames_.Contains(index);
  }
  Status Fails(uint64_t index) const;
  void AddBlock(uint64_t first, uint64_t last);
  void AddBlocks(const FrameBatch& batch);
  LogWrite WithTrueFrames(const LogWrite& gap) const;

  const std::string log_;
  std::vector<std::string>* const truth_;
  uint64_t last_ = 0;
  std::set<uint64_t> block_ends_;
  std::set<uint64_t> spares_;  // the records whose highest tree node has a copy
  IndexRanges gone_, frames_, nodes_;
  mutable std::set<uint64_t> met_;
};

}  // namespace kembar::sim

// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/corruptible_store.h"

#include <algorithm>
#include <bit>
#include <iterator>

#include "tests/sim/trace.h"
#include "tests/sim/words.h"

namespace kembar::sim {
namespace {

constexpr uint64_t kRecordsInBlock = 6;

}  // namespace

// ---- Writing -----------------------------------------------------------------------------------

void CorruptibleStore::AddBlock(uint64_t first, uint64_t last) {
  block_ends_.erase(block_ends_.lower_bound(first), block_ends_.upper_bound(last));
  block_ends_.insert({first - 1, last});
  for (uint64_t spare = last; spare >= first; spare &= spare - 1) spares_.insert(spare);
}

void CorruptibleStore::AddBlocks(const FrameBatch& batch) {
  for (uint64_t first = batch.first_index; first <= batch.last_index(); first += kRecordsInBlock) {
    AddBlock(first, std::min(batch.last_index(), first + kRecordsInBlock - 1));
  }
}

LogWrite CorruptibleStore::WithTrueFrames(const LogWrite& gap) const {
  const auto node = [this](uint8_t level, uint64_t offset) {
    return MemoryStore::TreeNode(log_, level, offset);
  };
  merkle::Frontier frontier = *merkle::LoadFrontier(last_, node);
  FrameBatch batch = *gap.batch;
  LogWrite whole = gap;
  for (size_t i = 0; i < batch.frames.size(); ++i) {
    const std::string& frame = truth_->at(last_ + i);
    if (IsControl(ViewRecord(frame)->kind) && batch.frames[i] != frame) {
      Fail("a gap lacks the control record " + N(last_ + i + 1));
    }
    batch.frames[i] = frame;
    frontier.Append(merkle::HashLeaf(frame), &whole.nodes);
  }
  if (frontier.edge() != batch.lost_edge) Fail("a gap was written with a wrong edge of the tree");
  whole.batch = std::make_shared<const FrameBatch>(std::move(batch));
  return whole;
}

Status CorruptibleStore::Write(std::span<const LogWrite> writes) {
  for (const LogWrite& write : writes) {
    if (write.truncate) Fail("records were cut off, although the log has had one primary only");
    const bool is_gap = write.batch && !write.batch->lost_edge.empty();
    const LogWrite whole = is_gap ? WithTrueFrames(write) : write;
    RETURN_IF_ERROR(MemoryStore::Write({&whole, 1}));
    if (!write.batch) continue;
    for (const std::string& frame : whole.batch->frames) {
      if (++last_ > truth_->size()) truth_->push_back(frame);
      if (truth_->at(last_ - 1) != frame) Fail("record " + N(last_) + " differs between nodes");
    }
    is_gap ? AddBlock(write.batch->first_index, last_) : AddBlocks(*write.batch);
    if (is_gap) gone_.Add(write.batch->first_index, last_);
  }
  return {};
}

void CorruptibleStore::RepairRecords(const LogWrite& write) {
  const FrameBatch& batch = *write.batch;
  if (batch.last_index() > last_) Fail("a repair goes beyond the end of the log");
  for (uint64_t index = batch.first_index; index <= batch.last_index(); ++index) {
    if (batch.frames[index - batch.first_index] == truth_->at(index - 1)) continue;
    Fail("record " + N(index) + " was mended with wrong bytes");
  }
  size_t nodes = 0;
  for (uint64_t index = batch.first_index; index <= batch.last_index(); ++index) {
    nodes += 1 + static_cast<size_t>(std::countr_zero(index));
  }
  const auto is_true = [this](const merkle::Node& node) {
    return *MemoryStore::TreeNode(log_, node.level, node.offset) == node.hash;
  };
  if (write.nodes.size() != nodes || !std::ranges::all_of(write.nodes, is_true)) {
    Fail("records were mended with wrong tree nodes");
  }
  for (IndexRanges* damage : {&gone_, &frames_, &nodes_}) {
    damage->Remove(batch.first_index, batch.last_index());
  }
  // What remains of a block that began before these records is written again.
  if (const uint64_t before = batch.first_index - 1; before > 0) {
    AddBlock(Reach(before, CorruptionKind::kBlock).first, before);
  }
  AddBlocks(batch);
}

// ---- Corruption --------------------------------------------------------------------------------

std::pair<uint64_t, uint64_t> CorruptibleStore::Reach(uint64_t index,
                                                      CorruptionKind corruption) const {
  if (corruption == CorruptionKind::kFrame || corruption == CorruptionKind::kNode)
    return {index, index};
  const auto end = block_ends_.lower_bound(index);
  return {*std::prev(end) + 1, *end};
}

void CorruptibleStore::Damage(uint64_t index, CorruptionKind corruption) {
  if (corruption == CorruptionKind::kFrame) return frames_.Add(index, index);
  if (corruption == CorruptionKind::kNode) {
    if (index % 4 == 0) nodes_.Add(index, index);
    return;
  }
  const auto [first, last] = Reach(index, corruption);
  gone_.Add(first, last);
  if (corruption == CorruptionKind::kBlock) return;
  // Without its root, a node cannot start, and needs a new disk.
  const std::set<uint64_t> before = spares_;
  spares_.erase(spares_.lower_bound(first), spares_.upper_bound(last));
  if (!RootAt(log_, last_).ok()) spares_ = before;
}

// ---- Reading -----------------------------------------------------------------------------------

Status CorruptibleStore::Fails(uint64_t index) const {
  met_.insert(index);
  return {Code::kCorrupt, Msg("record {} cannot be read", {N(index)})};
}

Result<FrameBatch> CorruptibleStore::Read(const std::string& log, uint64_t from, uint64_t to,
                                          size_t bytes_max) const {
  ASSIGN_OR_RETURN(FrameBatch batch, MemoryStore::Read(log, from, to, bytes_max));
  RETURN_IF_ERROR(RootAt(log, from - 1).status());
  for (uint64_t index = from; index <= batch.last_index(); ++index) {
    if (IsUnreadable(index)) return Fails(index);
  }
  return batch;
}

Status CorruptibleStore::Pick(const std::string& log, std::span<const uint64_t> indices,
                              const FrameVisitor& each) const {
  for (const uint64_t index : indices) {
    if (index == 0 || index > last_) return MemoryStore::Pick(log, {&index, 1}, each);
    if (IsUnreadable(index)) return Fails(index);
    if (!each(index, truth_->at(index - 1))) break;
  }
  return {};
}

Result<Digest> CorruptibleStore::RootAt(const std::string& log, uint64_t size) const {
  ASSIGN_OR_RETURN(const merkle::Frontier frontier, FrontierAt(*this, log, size));
  return frontier.Root();
}

Result<Digest> CorruptibleStore::TreeNode(const std::string& log, uint8_t level,
                                          uint64_t offset) const {
  const uint64_t index = (offset + 1) << level;
  const bool has_spare = level == std::countr_zero(index) && spares_.contains(index);
  if (gone_.Contains(index) && !has_spare) return Fails(index);
  return MemoryStore::TreeNode(log, level, offset);
}

Status CorruptibleStore::VisitStored(const std::string& log, uint64_t from, uint64_t to,
                                     const StoredVisitor& each) const {
  uint64_t index = from - 1;
  bool is_gone = false;
  const auto visit = [&](std::string_view true_frame, std::string_view true_hashes) {
    is_gone = gone_.Contains(++index);
    if (is_gone) return false;
    std::string frame(true_frame), hashes(true_hashes);
    if (frames_.Contains(index)) frame.back() ^= 1;
    if (nodes_.Contains(index)) hashes[sizeof(Digest)] ^= 1;
    return each(frame, hashes);
  };
  RETURN_IF_ERROR(MemoryStore::VisitStored(log, from, to, visit));
  return is_gone ? Fails(index) : Status();
}

}  // namespace kembar::sim

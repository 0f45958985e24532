// SPDX-License-Identifier: Apache-2.0
#include "node/store/blocks.h"

#include <vector>

#include "node/store/log_scan.h"
#include "replicator/base/check.h"

namespace kembar {

void PutBlocks(const RocksDatabase& db, const std::string& log, const FrameBatch& batch,
               std::span<const merkle::Node> nodes, rocksdb::WriteBatch* changes,
               IndexEntries* entries) {
  auto node = nodes.begin();
  std::string hashes;
  std::vector<const Digest*> highest;  // of each record in the block
  BlockWriter block;
  uint64_t index = batch.first_index - 1;
  for (const std::string& frame : batch.frames) {
    ++index;
    hashes.clear();
    for (size_t level = 0; level < HashesOf(index); ++level, ++node) {
      CHECK_MSG(node != nodes.end() && node->level == level && (node->offset + 1) << level == index,
                "a batch comes with the tree nodes that it completes");
      hashes += AsBytes(node->hash);
    }
    highest.push_back(&(node - 1)->hash);
    block.Add(hashes, frame);
    if (!block.full() && index < batch.last_index()) continue;
    changes->Put(db.family(Family::kLog), keys::LogKey(log, index), block.Take());
    const uint64_t first = index + 1 - highest.size();
    for (uint64_t spare = index; spare >= first; spare &= spare - 1) {
      entries->AddSpare(log, spare, AsBytes(*highest[spare - first]));
    }
    highest.clear();
  }
  CHECK_MSG(node == nodes.end(), "a batch comes with no other tree nodes");
}

Status EndBlockAt(const DatabaseView& view, const std::string& log, uint64_t index,
                  rocksdb::WriteBatch* changes, IndexEntries* entries) {
  LogScan scan(view, log);
  scan.Seek(index);
  if (const Status found = scan.Expect(index); !found.ok()) {
    return found.code() == Code::kCorrupt ? Status() : found;
  }
  if (scan.block_last() == index) return {};
  changes->Put(view.db().family(Family::kLog), keys::LogKey(log, index), scan.BlockToHere());
  const uint64_t first = scan.block_first();
  for (uint64_t spare = index; spare >= first; spare &= spare - 1) {
    scan.Seek(spare);
    entries->AddSpare(log, spare, scan.hashes());
  }
  return {};
}

}  // namespace kembar

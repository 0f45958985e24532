// SPDX-License-Identifier: Apache-2.0
// blocks.h — writes records as blocks of family `log` (log_scan.h). Each function adds the blocks
// to `changes`, and their spare tree nodes to `entries`.
#pragma once

#include <span>
#include <string>

#include "node/store/index.h"
#include "node/store/rocks_database.h"

namespace kembar {

// `nodes` are the tree nodes that `batch` completes (CHECKed).
void PutBlocks(const RocksDatabase& db, const std::string& log, const FrameBatch& batch,
               std::span<const merkle::Node> nodes, rocksdb::WriteBatch* changes,
               IndexEntries* entries);

// Writes the block of record `index` again, without the records after it. Does nothing if the disk
// has lost that block.
Status EndBlockAt(const DatabaseView& view, const std::string& log, uint64_t index,
                  rocksdb::WriteBatch* changes, IndexEntries* entries);

}  // namespace kembar

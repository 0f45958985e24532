// SPDX-License-Identifier: Apache-2.0
// spill_file.h — spills what a comparison of large tables cannot hold in memory. The file is in
// $TMPDIR or /var/tmp. It has no name, so it goes with its process, and it never fills the disk.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "node/service/fd.h"
#include "replicator/base/status.h"

namespace kembar::sql {

// Blocks of bytes, numbered from 0. The first ones stay in memory. So do all that the disk refuses.
class SpillFile {
 public:
  explicit SpillFile(uint64_t memory_bytes) : memory_left_(memory_bytes) {}

  // Returns the number of the block.
  size_t Add(std::string bytes);
  // The view is valid until the next call.
  Result<std::string_view> Read(size_t block);
  // Why the disk takes no more blocks; OK: it does.
  const Status& trouble() const { return trouble_; }

 private:
  struct Block {
    std::string bytes;  // if it is in memory
    uint64_t at = 0;
    size_t size = 0;  // in the file
  };
  Status Write(std::string_view bytes);

  uint64_t memory_left_;
  std::vector<Block> blocks_;
  Fd file_;
  std::string folder_;
  uint64_t file_bytes_ = 0;
  uint64_t checked_bytes_ = 0;  // the disk has space for a file of this size
  std::string read_;
  Status trouble_;
};

// Sorts records into piles, which are then read one after the other.
class SpillPiles {
 public:
  // It holds about `memory_bytes` in memory.
  SpillPiles(size_t count, uint64_t memory_bytes);

  void Add(size_t pile, std::string_view record);
  // Calls `each` with runs of whole records, in the order in which they were added. Once a pile.
  Status Take(size_t pile, const std::function<Status(std::string_view records)>& each);
  const Status& trouble() const { return spill_.trouble(); }

 private:
  struct Pile {
    std::vector<size_t> blocks;
    std::string open;
  };
  const size_t block_bytes_;
  std::vector<Pile> piles_;
  SpillFile spill_{0};
};

}  // namespace kembar::sql

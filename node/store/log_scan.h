// SPDX-License-Identifier: Apache-2.0
// log_scan.h — how records are stored in family `log`, and how they are read.
//
// Records that are written together share blocks, which makes large writes cheap. A block is stored
// under the index of its last record. It holds:
//   - the number of its records, as a varint
//   - for each record, the hashes of the tree nodes that it completes: its own leaf first, then one
//     for each level
//   - the size that the frames have before they are compressed, or 0 if they are not, as a varint
//   - the frames, each preceded by its length as a varint
//
// If a disk loses a block, the tree nodes in it are lost too. Later records need only a few of
// them: those on the tree's right edge at the end of the block. So the index keeps a *spare* copy
// of these. Each is the highest node that its record completes, and is stored under that index.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/store/format.h"
#include "node/store/rocks_database.h"
#include "replicator/log/merkle.h"

namespace kembar {

// A kCorrupt that names log and index.
Status CorruptAt(const std::string& log, uint64_t index, const Msg& what);
// The record in `frame`. kCorrupt, naming log and index, unless it is the one with that index.
Result<RecordView> CheckFrame(const std::string& log, uint64_t index, std::string_view frame);
// The end that is stored under `key`; that of an empty log if there is none.
Result<LogEnd> ReadEnd(const DatabaseView& view, Family family, const std::string& key);

// Builds a block of consecutive records.
class BlockWriter {
 public:
  // `hashes` are those that the record completes.
  void Add(std::string_view hashes, std::string_view frame);
  // Blocks are small, because reading one record costs one block.
  bool full() const { return frames_.size() >= size_t{16} << 10; }
  // Returns the block, and begins the next one.
  std::string Take();

 private:
  uint64_t records_ = 0;
  std::string hashes_;
  std::string frames_;
};
// How many hashes the record with this index completes.
size_t HashesOf(uint64_t index);

// Walks the records of one log, in a DatabaseView that must outlive it. After each move, Expect or
// status says whether it has failed.
class LogScan {
 public:
  // Without frames, it reads only the hashes, and keeps them in the cache: the same nodes of the
  // tree are read again and again.
  LogScan(const DatabaseView& view, const std::string& log, bool with_frames = true);

  // Moves to this record or, if it is missing, to the next one. Short steps forward are cheap.
  void Seek(uint64_t index);
  void SeekToLast();
  bool Valid() const { return at_ < records_.size(); }
  uint64_t index() const { return first_ + at_; }
  uint64_t block_first() const { return first_; }
  uint64_t block_last() const { return first_ + records_.size() - 1; }
  // Both views are valid until the scan moves.
  std::string_view hashes() const { return records_[at_].hashes; }
  std::string_view frame() const { return records_[at_].frame; }
  // Returns the encoded block of this record, without the records after it.
  std::string BlockToHere() const;
  Status status() const { return damaged_.ok() ? scan_.status() : damaged_; }
  // OK if the scan stands at the record with this index. An error names log and index.
  Status Expect(uint64_t wanted) const;
  // Like Expect; it also decodes the record, and checks that it states this index.
  Result<RecordView> Decode(uint64_t wanted) const;
  // Whether the frame gives the leaf hash that is stored with it. The scan must be Valid.
  bool HasItsLeaf();

 private:
  struct Stored {
    std::string_view hashes;
    std::string_view frame;
  };
  void Load();
  Status ReadBlock(uint64_t last, std::string_view block);

  const std::string log_;
  PrefixScan scan_;
  const bool with_frames_;
  std::vector<Stored> records_;  // the records of the current block
  std::string plain_;            // their frames, if these are compressed
  uint64_t first_ = 0;           // the index of the first of them
  size_t at_ = 0;
  uint64_t checked_ = 0;        // the index of the record that HasItsLeaf has seen last
  std::vector<Digest> leaves_;  // computed from the last frames of the current block
  Status damaged_;
};

// Returns a reader of the Merkle tree of a log that ends at `last_index`. It fails with kNotFound
// beyond that end, and kCorrupt for a missing or damaged node. `view` and `log` must outlive it.
// `spare` is asked for the highest node of a record that cannot be read.
using SpareReader = std::function<std::optional<Digest>(uint64_t index)>;
merkle::NodeReader TreeReader(const DatabaseView& view, const std::string& log, uint64_t last_index,
                              SpareReader spare);
// Whether the highest node of record `index` is on the tree's right edge after record `last`.
// That node covers as many records as the lowest set bit of `index` says, and gets a parent when as
// many have followed.
inline bool IsOnEdge(uint64_t index, uint64_t last) {
  return last - index < (index & (~index + 1));
}

}  // namespace kembar

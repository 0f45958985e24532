// SPDX-License-Identifier: Apache-2.0
// damage.h — finds the records that a disk has damaged, and reads past them.
//
// Pure functions over a store.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "replicator/core/pump.h"
#include "replicator/log/store.h"

namespace kembar {

// A longer gap is read in parts. A part goes on to the next known root, up to the second limit.
inline constexpr uint64_t kGapRecordsMax = 4'096;
inline constexpr uint64_t kLostRecordsMax = 65'536;

// A set of record indices, as ranges that do not touch each other.
class IndexRanges {
 public:
  using Map = std::map<uint64_t, uint64_t>;  // the first and the last index of each range

  void Add(uint64_t first, uint64_t last);
  void Remove(uint64_t first, uint64_t last);
  bool Contains(uint64_t index) const { return LastOf(index) != 0; }
  // The end of the range that has this index; 0: none has it.
  uint64_t LastOf(uint64_t index) const;
  // The lowest index above `index`; 0: there is none.
  uint64_t After(uint64_t index) const;
  uint64_t count() const;
  bool empty() const { return ranges_.empty(); }
  const Map& ranges() const { return ranges_; }
  bool operator==(const IndexRanges&) const = default;

 private:
  Map ranges_;
};

// The tree's right edge after `size` records. kCorrupt: the disk has lost one of its nodes.
Result<merkle::Frontier> FrontierAt(const LogStore& store, const std::string& log, uint64_t size);

struct CheckedRecords {
  IndexRanges damaged = {};
  uint64_t next = 0;   // the first record that was not checked
  size_t bytes = 0;    // approximately how much was read
  bool ended = false;  // the log has no record `next`
};
// Checks the records from `from` on, and the tree nodes that are stored with them. It stops after
// record `to` or about `bytes_max`. Damage is no error.
Result<CheckedRecords> CheckRecords(const LogStore& store, const std::string& log, uint64_t from,
                                    uint64_t to, size_t bytes_max);

// What a reader gets who goes past damage: some records, or else some that cannot be read.
struct RecordsOrGap {
  std::vector<std::string> frames = {};
  uint64_t last = 0;
};
// Begins at `from`, and needs no node of the tree except the leaves. Other errors are those of
// Read.
Result<RecordsOrGap> ReadRecordsOrGap(const LogStore& store, const std::string& log, uint64_t from,
                                      uint64_t to, size_t bytes_max);

// Like LogStore::Read, but it ends before a damaged record. If that is the first one, the batch has
// a `lost_edge`. kCorrupt: the roots before or after the damage are lost too.
Result<FrameBatch> ReadPastDamage(const LogStore& store, const std::string& log, uint64_t from,
                                  uint64_t to, size_t bytes_max);

// Like ReadForPeer, but it ends before a damaged record. If that is the first one and `is_lost`
// agrees, the peer is told to leave a gap.
PeerRead ReadForPeerPastDamage(const Store& store, const std::string& log, const ReadAndSend& order,
                               const std::function<bool(uint64_t index)>& is_lost);

// What the index knows about these records, in the order of the log. It reads the whole index.
Result<std::vector<ItemVersion>> ItemsAmong(const ItemIndex& index, const std::string& log,
                                            const IndexRanges& records);

}  // namespace kembar

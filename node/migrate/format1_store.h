// SPDX-License-Identifier: Apache-2.0
// format1_store.h — reads a data directory of format 1, and changes nothing in it.
//
// Its keys have the form of today's (docs/internals/formats.md), but the family `log` holds one
// frame under each key, and chunks belong to no log. A frame of format 1 is:
//   u8 version | u64 index | u64 epoch | i64 time_us | u8 kind | u8 flags | varint position |
//   str source | str package | str item | str title | str value | str unit, if version is 2 |
//   str payload
//
// Thread-safety: none; used by one thread.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/store/rocks_database.h"
#include "replicator/log/store.h"

namespace kembar::format1 {

// In format 1, a change of the configuration within an epoch has its own kind of record.
inline constexpr auto kConfigKind = static_cast<RecordKind>(17);

// Returns the record as format 1 has it: with the epoch, the kind and the items of that format.
Result<Record> DecodeFrame(std::string_view frame);

struct Promises {
  HardState hard;           // its epochs are those of format 1
  uint64_t must_reach = 0;  // the node has acknowledged records up to here, as its primary knows
};

class OldStore {
 public:
  using Visitor = std::function<Status(Record record)>;

  static Result<OldStore> Open(const std::string& dir);

  Result<std::string> NodeName() const;
  Result<int64_t> CreatedUs() const;
  // When each peer's data directory was created.
  Result<std::map<std::string, int64_t>> Peers() const;
  Result<std::vector<std::string>> Logs() const;
  Result<Promises> PromisesOf(const std::string& log) const;

  // Visits all records in order. kCorrupt, at the latest after the last one: they do not give the
  // Merkle root that was stored with them.
  Status VisitLog(const std::string& log, const Visitor& each) const;
  Result<Record> Read(const std::string& log, uint64_t index) const;

  Result<std::vector<QuarantineInfo>> Quarantines(const std::string& log) const;
  Status VisitQuarantine(const std::string& log, const QuarantineInfo& info,
                         const Visitor& each) const;

  // Returns nothing if the chunk is not held here, or is damaged.
  Result<std::optional<std::string>> Chunk(const Digest& digest) const;

 private:
  Result<std::string> NodeValue(const char* name) const;
  Status Damaged(const Msg& what) const;

  std::unique_ptr<RocksDatabase> log_;
  std::unique_ptr<RocksDatabase> chunks_;  // null: the directory has none
};

}  // namespace kembar::format1

// SPDX-License-Identifier: Apache-2.0
// pack_store.h — where the bytes of packs are kept. A pack is a large file with chunks of one log.
// It grows at its end while it is *open*, and never changes after it was *sealed*.
//
// The owner of a PackStore, the store of chunks, chooses the
// names and decides when a pack is sealed or deleted. The owner writes the contents first and the
// index second, and seals a pack only when the index of all its chunks is durable.
//
// Open packs are always on this machine. A store may move sealed packs to *remote* storage.
// kUnavailable from any method means "not now": it is never a sign of damage, and changes nothing.
// tests/unit/node/chunks/pack_store_suite.h has the tests that every implementation must pass.
//
// Thread-safety: every method from any thread. Two calls that change the same pack never overlap,
// and DeleteLog overlaps no call that changes a pack of its log. Read may overlap everything.
#pragma once

#include <compare>
#include <cstdint>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/base/status.h"

namespace kembar {

// The name of a pack. It is never used again, also after the pack or its log was deleted.
struct PackId {
  std::string log;
  uint64_t number = 0;
  auto operator<=>(const PackId&) const = default;
};

struct PackInfo {
  PackId id;
  uint64_t bytes = 0;
  bool sealed = false;
  bool operator==(const PackInfo&) const = default;
};

enum class PackRead : uint8_t {
  kCached,  // a cache may answer
  kFresh,   // the medium itself is read, in order to find damage
};

class PackStore {
 public:
  virtual ~PackStore() = default;

  // Adds the parts to an open pack that has `offset` bytes. Offset 0 creates the pack. The pack is
  // durable when this returns OK. A crash may leave any of the new bytes, also with holes.
  //   kFull, kUnavailable  nothing was added, and the call may be repeated
  //   kCorrupt             there is no open pack of this name and size; nothing was added
  // After any other error nobody knows what is durable, and the owner stops writing.
  virtual Status Append(const PackId& pack, uint64_t offset,
                        std::span<const std::string_view> parts) = 0;

  // Makes an open pack durable as it is, and final. A pack that is sealed or gone is no error.
  virtual Status Seal(const PackId& pack) = 0;

  // Returns fewer bytes only if the pack ends before. kNotFound: there is no such pack. kCorrupt:
  // the medium cannot read these bytes. Only these two errors count as damage.
  virtual Result<std::string> Read(const PackId& pack, uint64_t offset, size_t bytes,
                                   PackRead how) = 0;

  // After OK no list names the pack again, also after a crash. A remote copy may be erased later.
  // A pack that is gone is no error.
  virtual Status Delete(const PackId& pack) = 0;
  // Deletes all packs of a log. Call it again after an error.
  virtual Status DeleteLog(const std::string& log) = 0;

  // The packs on this machine, sorted by name, and their size together. These two do no I/O.
  virtual std::vector<PackInfo> ListLocal() const = 0;
  virtual uint64_t LocalBytes() const = 0;

  // Compares the sizes of up to `most` local packs with their files. It begins after `*after`, and
  // advances that; it is PackId() at the beginning and at the end. Returns the packs that have lost
  // bytes, or are gone, although their owner has not deleted them. Each loss is returned once.
  virtual std::set<PackId> FindShort(PackId* /*after*/, size_t /*most*/) { return {}; }

  // Whether a sealed pack may exist although ListLocal does not name it.
  virtual bool has_remote() const { return false; }
  // The packs in remote storage, in any order. The owner asks only when it has no index.
  virtual Result<std::vector<PackInfo>> ListRemote() { return std::vector<PackInfo>(); }
  // A remote pack has a table of contents (pack_format.h), which is deleted with it. This reads the
  // table of a pack with `pack_bytes`. kPrecondition: the pack is not remote, so it needs none.
  virtual Result<std::string> ReadTable(const PackId& /*pack*/, uint64_t /*pack_bytes*/) {
    return NeedsNoTable();
  }
  // Replaces a table that is missing or damaged. This counts as a change of the pack.
  virtual Status WriteTable(const PackId& /*pack*/, std::string_view /*table*/) {
    return NeedsNoTable();
  }
  // The open packs that should be sealed before they are full, because local space is short. The
  // owner asks before each write and once in a second, so this must be quick.
  virtual std::vector<PackId> WantedSealed() { return {}; }

 protected:
  static Status NeedsNoTable() { return {Code::kPrecondition, Msg("the pack is in no bucket")}; }
};

struct HeldChunks {
  uint64_t chunks = 0;  // how many chunks are held
  uint64_t bytes = 0;   // the size of their contents
};

}  // namespace kembar

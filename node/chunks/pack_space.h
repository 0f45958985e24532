// SPDX-License-Identifier: Apache-2.0
// pack_space.h — decides how the packs of a hub share the space on its local disk.
//
// Open packs may take half of the space, however many logs there are. Beyond that some are sealed
// early: first those that have taken most space for the longest time, so that a busy log still
// fills its packs. The other half is for sealed packs on their way to the bucket.
//
// Pure: the caller passes the time in. Thread-safety: none.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "node/chunks/pack_store.h"

namespace kembar {

struct PackSpaceLimits {
  uint64_t bytes = 0;
  int64_t open_ms = 0;  // a pack is sealed when it has been open for this long
};

// The size at which a pack is sealed, so that several of them fit into this space.
uint64_t PackBytesFor(uint64_t space_bytes);

class PackSpace {
 public:
  PackSpace(PackSpaceLimits limits, const std::vector<PackInfo>& packs, int64_t now_ms);
  void SetLimits(PackSpaceLimits limits);

  // Whether this many more bytes may be written now.
  bool Fits(uint64_t bytes) const;
  // Bytes count from Begin on. End says which pack has got them; null: none.
  void Begin(uint64_t bytes) { writing_ += bytes; }
  void End(uint64_t bytes, const PackId* pack, int64_t now_ms);

  void Seal(const PackId& pack);
  void Remove(const PackId& pack);
  void RemoveLog(const std::string& log);

  std::vector<PackId> ToSeal(int64_t now_ms) const;
  // The first sealed pack after this one, or else the first of all.
  std::optional<PackId> SealedAfter(const PackId& pack) const;

  uint64_t bytes() const { return limits_.bytes; }
  uint64_t used() const { return open_bytes_ + sealed_bytes_ + writing_; }
  uint64_t sealed_bytes() const { return sealed_bytes_; }

 private:
  struct OpenPack {
    uint64_t bytes = 0;
    int64_t since_ms = 0;
  };
  void LowerCeiling();

  PackSpaceLimits limits_;
  std::map<PackId, OpenPack> open_;
  std::map<PackId, uint64_t> sealed_;
  uint64_t open_bytes_ = 0, sealed_bytes_ = 0, writing_ = 0;
  // A node that has just got its bucket has more packs than its space takes. New chunks must not
  // wait until all have left. So until then this bound counts, which falls as they leave.
  uint64_t ceiling_ = 0;
};

}  // namespace kembar

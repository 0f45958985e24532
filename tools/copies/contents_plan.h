// SPDX-License-Identifier: Apache-2.0
// contents_plan.h — decides which chunks of a carried disk a site takes (import_contents.h).
//
// Pure.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "kembar/v1/admin.pb.h"
#include "replicator/base/digest.h"
#include "replicator/schema/document.h"

namespace kembar::copies {

enum class ChunkUse : uint8_t {
  kUnnamed,  // no record names it
  kErased,   // only records of an erasure name it
  kLacking,
  kHeld,
};

// The chunks that the records of a log name.
class NamedContents {
 public:
  // Its chunks count as lacking until NoteHeld.
  void Add(const Document& document, bool erased);
  void NoteHeld(const Digest& digest);

  ChunkUse UseOf(const Digest& digest) const;
  std::vector<Digest> Lacking() const;
  uint64_t lacking_bytes() const { return lacking_bytes_; }

 private:
  struct Chunk {
    ChunkUse use = ChunkUse::kErased;
    uint32_t bytes = 0;
  };
  std::map<Digest, Chunk> chunks_;
  uint64_t lacking_bytes_ = 0;
};

// Whether the initial sync of the uploads is unfinished, or has not begun.
bool AwaitsInitialSyncOfFiles(const v1::LogStatus& log);

// How much a site may take that no record names. A tenth of the log's quota stays free for rows and
// bids. So does a tenth of the disk, up to 10 GiB.
uint64_t SpaceForUnnamed(const v1::StatusResponse& node, const v1::LogStatus& log);

}  // namespace kembar::copies

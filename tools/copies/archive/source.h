// SPDX-License-Identifier: Apache-2.0
// source.h — the log that a run archives, as one node holds it.
//
// Thread-safety: none; used by one thread. No callback waits for the store of objects.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <vector>

#include "replicator/base/digest.h"
#include "replicator/base/status.h"
#include "replicator/log/checkpoint.h"
#include "replicator/log/erasure_orders.h"

namespace kembar::archive {

class ArchiveSource {
 public:
  struct Reach {
    uint64_t committed = 0;
    // The log has no more records than these. Only its primary knows that.
    uint64_t at_most = UINT64_MAX;
  };
  // A committed record, or records that the node has lost.
  struct Entry {
    std::string frame = {};  // empty: the records up to `last_lost` are lost
    uint64_t last_lost = 0;
    std::string edge = {};  // that of the Merkle tree after them
  };

  virtual ~ArchiveSource() = default;

  virtual Result<Reach> Now() = 0;
  // `records` is from 1 to Reach::committed.
  virtual Result<Digest> RootAt(uint64_t records) = 0;
  // Reads the records `from` to `to`, or until `each` returns false.
  virtual Status Read(uint64_t from, uint64_t to, const std::function<bool(Entry)>& each) = 0;
  // Skips the chunks that no site has.
  virtual Status ReadChunks(std::span<const Digest> digests,
                            const std::function<void(const Digest&, std::string)>& each) = 0;
  // For each chunk, the first record up to `to` that names it. 0: none does, or that is not known.
  virtual Result<std::vector<uint64_t>> FirstUses(std::span<const Digest> digests, uint64_t to) = 0;
  virtual Result<ErasedContents> ReadErased() = 0;
  // The public keys and the newest notes. It waits some seconds for a note that covers `records`.
  virtual Result<KeptCheckpoints> Checkpoints(uint64_t records) = 0;
};

}  // namespace kembar::archive

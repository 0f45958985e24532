// SPDX-License-Identifier: Apache-2.0
// log_filler.h — writes the frames of one log and the chunks of its documents into the stores of a
// stopped node, in large groups.
//
// Thread-safety: none.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "node/chunks/blob_store.h"
#include "replicator/log/items.h"
#include "replicator/log/store.h"

namespace kembar::migrate {

inline constexpr size_t kCopyBytes = size_t{4} << 20;  // so many bytes share one fsync

class LogFiller {
 public:
  // Returns the content of a chunk, after it has checked the digest. Nothing: the source lacks it.
  using ChunkReader = std::function<Result<std::optional<std::string>>(const Digest&)>;

  // `held` is the tree of the records that the store has already.
  LogFiller(std::string log, LogStore* records, BlobStore* chunks, ChunkReader read,
            merkle::Frontier held = {});

  // These two gather, and write when enough has come together.
  Status AddFrame(std::string frame);
  Status AddChunks(const std::vector<Digest>& digests);
  // These two make what was gathered durable.
  Status WriteRecords(std::optional<HardState> hard = std::nullopt);
  Status WriteChunks();

 private:
  const std::string log_;
  LogStore* const records_;
  BlobStore* const store_;
  const ChunkReader read_;
  merkle::Frontier tree_;
  // These wait to be written:
  FrameBatch batch_;
  std::vector<merkle::Node> nodes_;
  std::vector<std::pair<Digest, std::string>> chunks_;
  size_t chunk_bytes_ = 0;
};

}  // namespace kembar::migrate

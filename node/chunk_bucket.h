// SPDX-License-Identifier: Apache-2.0
// chunk_bucket.h — implements the section [blobs]: it connects a node's chunk store to its S3
// bucket. With store = "disk" it does nothing.
//
// Thread-safety: Open, Start and Stop by one thread; the other methods from any thread.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "node/chunks/blob_store.h"
#include "node/config/config.h"
#include "replicator/health/alarms/alarms.h"

namespace kembar {

class BucketPacks;
class Engine;

class ChunkBucket {
 public:
  // Opens the store of chunks, which must outlive this object. It needs no answer of the bucket.
  // kPrecondition: the packs are in a bucket, and the configuration says "disk".
  Result<std::unique_ptr<BlobStore>> Open(const NodeConfig& config, BlobStoreOptions options);
  // The same for a command that ends. Its writes wait as long as the bucket frees space for them.
  static Result<std::unique_ptr<BlobStore>> OpenForCommand(const NodeConfig& config);
  // Ends all requests, so that no thread of the node waits for the bucket.
  void Stop();

  void Reload(const BlobsConfig& config);
  std::optional<BucketFacts> Facts() const;
  // Adds all logs to those that take no chunks, if documents wait for the bucket. Then no office
  // sends chunks over its slow link in vain.
  using Refused = std::map<std::string, Status>;
  Refused AddRefused(Refused refused, const Engine& engine) const;

 private:
  BucketPacks* packs_ = nullptr;  // the store owns it; null: there is no bucket
};

// What `kembard --check` says about [blobs]. It leaves the bucket as it was.
Status CheckChunkBucket(const NodeConfig& config);

}  // namespace kembar

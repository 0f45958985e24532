// SPDX-License-Identifier: Apache-2.0
#include "node/chunk_bucket.h"

#include <utility>
#include <vector>

#include "node/chunks/bucket_packs.h"
#include "node/chunks/local_packs.h"
#include "node/engine/engine.h"
#include "node/objects/bucket.h"
#include "node/service/log.h"
#include "replicator/base/escape.h"
#include "replicator/base/msg.h"

namespace kembar {
namespace {

// The node tries again by itself, so a request gives up early, and the alarm comes soon.
constexpr BucketOptions kNodeRequests{
    .connect_ms = 5'000, .stall_ms = 30'000, .attempts = 2, .first_pause_ms = 250};

PackSpaceLimits PackSpaceLimitsOf(const BlobsConfig& config) {
  return {config.local_room_bytes, config.upload_after_s * 1'000};
}

// Sets `*packs` if the store has a bucket. `patient`: it is for a command, which waits for the
// bucket where a node would give up and try again later.
Result<std::unique_ptr<BlobStore>> OpenChunksOf(const NodeConfig& config, BlobStoreOptions options,
                                                bool patient, BucketPacks** packs) {
  if (config.blobs.store == "disk") {
    RETURN_IF_ERROR(CheckNoBucket(config.data));
    return BlobStore::Open(options);
  }
  BucketPacksOptions own{
      .data = config.data, .node = config.name, .space = PackSpaceLimitsOf(config.blobs)};
  if (patient) own.wait_ms = 3'600'000;
  BucketPacks* made = nullptr;
  options.pack_bytes = PackBytesFor(own.space.bytes);
  options.wrap_packs = [&](std::unique_ptr<PackStore> local) -> Result<std::unique_ptr<PackStore>> {
    ASSIGN_OR_RETURN(auto bucket,
                     OpenBucket(config.blobs.bucket, patient ? BucketOptions() : kNodeRequests));
    ASSIGN_OR_RETURN(auto store, BucketPacks::Open(own, std::move(local), std::move(bucket)));
    made = store.get();
    return std::unique_ptr<PackStore>(std::move(store));
  };
  ASSIGN_OR_RETURN(std::unique_ptr<BlobStore> blobs, BlobStore::Open(options));
  made->Start();
  *packs = made;
  return blobs;
}

std::optional<PackId> OldestSealedPack(const std::vector<PackInfo>& packs) {
  std::optional<PackId> oldest;
  for (const PackInfo& pack : packs) {
    if (pack.sealed && (!oldest || pack.id.number < oldest->number)) oldest = pack.id;
  }
  return oldest;
}

// A node that starts without a folder makes a new one, and can then take no other. One that has
// left the bucket has that folder's packs on its disk. A new server has at most packs of its own.
Status CheckNoFolderWaits(const NodeConfig& config, ObjectStore* bucket) {
  ASSIGN_OR_RETURN(const std::string folder, FindFolderOfNode(config.name, bucket));
  if (folder.empty()) return {};
  ASSIGN_OR_RETURN(const auto packs, ListPackFiles(config.data + "/blobs" + kPacksFolder));
  if (const auto pack = OldestSealedPack(packs)) {
    Status found = bucket->Get({PrefixOfFolder(folder) + KeyOfPack(*pack)}, {.size = 1}).status();
    if (found.code() != Code::kNotFound) return found;
  }
  return Status(
             Code::kPrecondition,
             Msg("the bucket has the documents of an earlier server of {}. Take its folder before "
                 "the node starts, or all documents are sent over the network again",
                 {config.name}))
      .Fix("sudo kembard --config " + ShellWord(config.file) + " --take-bucket " +
           ShellWord(folder));
}

}  // namespace

Result<std::unique_ptr<BlobStore>> ChunkBucket::Open(const NodeConfig& config,
                                                     BlobStoreOptions options) {
  ASSIGN_OR_RETURN(auto blobs,
                   OpenChunksOf(config, std::move(options), /*patient=*/false, &packs_));
  return blobs;
}

Result<std::unique_ptr<BlobStore>> ChunkBucket::OpenForCommand(const NodeConfig& config) {
  BucketPacks* packs = nullptr;
  ASSIGN_OR_RETURN(auto blobs,
                   OpenChunksOf(config, {.dir = config.data + "/blobs"}, /*patient=*/true, &packs));
  // What the bucket has already need not be written again.
  if (packs != nullptr) RETURN_IF_ERROR(blobs->EndDoubts([] { return true; }));
  return blobs;
}

void ChunkBucket::Stop() {
  if (packs_ != nullptr) packs_->Stop();
}

void ChunkBucket::Reload(const BlobsConfig& config) {
  if (packs_ != nullptr) packs_->SetSpaceLimits(PackSpaceLimitsOf(config));
}

std::optional<BucketFacts> ChunkBucket::Facts() const {
  if (packs_ == nullptr) return std::nullopt;
  return packs_->Facts();
}

ChunkBucket::Refused ChunkBucket::AddRefused(Refused refused, const Engine& engine) const {
  const std::optional<BucketFacts> facts = Facts();
  if (!facts || !facts->local_full) return refused;
  for (const std::string& log : engine.Logs()) {
    refused.emplace(
        log, Status(Code::kFull, Msg("the local storage is full, and the bucket cannot be used: {}",
                                     {facts->fault})));
  }
  return refused;
}

Status CheckChunkBucket(const NodeConfig& config) {
  if (config.blobs.store == "disk") return CheckNoBucket(config.data);
  ASSIGN_OR_RETURN(const auto bucket, OpenBucket(config.blobs.bucket, kNodeRequests));
  ASSIGN_OR_RETURN(const auto claim, BucketClaim::Open(config.data, config.name, bucket.get()));
  RETURN_IF_ERROR(claim->Check());
  RETURN_IF_ERROR(TryBucket(bucket.get()));
  return claim->made() ? Status() : CheckNoFolderWaits(config, bucket.get());
}

}  // namespace kembar

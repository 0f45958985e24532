// SPDX-License-Identifier: Apache-2.0
#include "node/offline/bucket_jobs.h"

#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <memory>
#include <vector>

#include "node/chunks/blob_store.h"
#include "node/chunks/bucket_packs.h"
#include "node/chunks/local_packs.h"
#include "node/chunks/pack_recovery.h"
#include "node/migrate/migrate.h"
#include "node/migrate/owner.h"
#include "node/objects/bucket.h"
#include "node/repair/repairs.h"
#include "node/service/clock.h"
#include "node/service/data_mount.h"
#include "node/service/files.h"
#include "node/store/rocks_database.h"
#include "node/store/rocks_store.h"

namespace kembar::offline {
namespace {

struct StoppedHub {
  std::unique_ptr<ObjectStore> bucket;
  std::unique_ptr<RocksStore> store;  // while it is open, the node cannot start
};

Result<StoppedHub> OpenStoppedHub(const BucketJob& job) {
  if (job.bucket.endpoint.empty()) {
    return Status(Code::kInvalid, Msg("the configuration names no bucket"),
                  Msg("write endpoint, bucket, access_key and secret_key_file into [blobs]"));
  }
  RETURN_IF_ERROR(CheckMounted(job.data));
  StoppedHub hub;
  ASSIGN_OR_RETURN(hub.bucket, OpenBucket(job.bucket));
  RETURN_IF_ERROR(migrate::BecomeOwnerOf(job.data));
  RETURN_IF_ERROR(migrate::PrepareStart(job.data));
  ASSIGN_OR_RETURN(hub.store,
                   RocksStore::Open({.dir = job.data, .node_name = job.node, .now_us = WallUs()}));
  return hub;
}

Status FetchPack(ObjectStore* bucket, const std::string& key, const std::filesystem::path& file) {
  ASSIGN_OR_RETURN(const std::string bytes, bucket->Get({key}, {}));
  std::error_code error;
  std::filesystem::create_directories(file.parent_path(), error);
  if (error) return FileError(Msg("create {}", {file.parent_path().string()}), error);
  RETURN_IF_ERROR(SyncParentDirectory(file.parent_path()));
  return WriteFile(file, bytes);
}

// A folder is called after the node that has made it. To shut out an earlier server of this node is
// what was ordered. Any other node must have stopped, and one that runs keeps renewing its token.
Status CheckNoOtherNodeUses(const BucketJob& job, const std::string& folder, ObjectStore* bucket) {
  constexpr int64_t kQuietMinutes = 3;
  const std::string maker = folder.substr(folder.find('-') + 1);
  const auto own = BucketClaim::Open(job.data, job.node, bucket);
  if (maker == job.node || (own.ok() && (*own)->made())) return {};  // it takes only its own again
  return bucket->List(kOwners, [&](const ObjectInfo& token) -> Status {
    if (token.name.key != kOwners + folder ||
        WallUs() - token.modified_us > kQuietMinutes * 60'000'000)
      return {};
    return {Code::kPrecondition,
            Msg("the folder {} is that of node {}, and is in use", {folder, maker}),
            Msg("if that node is lost, type the command again in {} minutes", {kQuietMinutes})};
  });
}

// Only a new index of chunks asks the bucket what it holds. But `init` has started the node once.
// Without a bucket, the mark has no effect.
Status HaveBucketListed(const BucketJob& job, ObjectStore* bucket) {
  constexpr size_t kMarkBufferBytes = size_t{4} << 20;
  const std::string dir = job.data + "/blobs";
  const auto own = BucketClaim::Open(job.data, job.node, bucket);
  if ((own.ok() && (*own)->made()) || ::access((dir + "/CURRENT").c_str(), F_OK) != 0) return {};
  ASSIGN_OR_RETURN(const auto db, RocksDatabase::Open(ChunkDatabaseOptions(dir, kMarkBufferBytes)));
  ChunkIndex index(db.get());
  RETURN_IF_ERROR(index.Load(/*rescued=*/false));
  index.Add([&db](rocksdb::WriteBatch* batch) { PackRecovery::MarkUnlisted(*db, batch); });
  return index.Save();
}

}  // namespace

Status TakeBucket(const BucketJob& job, const std::string& folder) {
  ASSIGN_OR_RETURN(const StoppedHub hub, OpenStoppedHub(job));
  RETURN_IF_ERROR(CheckNoOtherNodeUses(job, folder, hub.bucket.get()));
  RETURN_IF_ERROR(HaveBucketListed(job, hub.bucket.get()));
  RETURN_IF_ERROR(BucketClaim::Take(job.data, folder, hub.bucket.get()));
  // The folder may lack packs. Without this file, the scrub reads everything as if it were late.
  RETURN_IF_ERROR(DeleteDurably(job.data + kScrubFile));
  job.print(Msg("The folder {} of {} belongs to this node now.", {folder, hub.bucket->where()}));
  job.print(Msg(
      "Start the node. It finds out what the packs hold, and fetches the rest from other sites."));
  return {};
}

Status LeaveBucket(const BucketJob& job) {
  ASSIGN_OR_RETURN(const StoppedHub hub, OpenStoppedHub(job));
  ASSIGN_OR_RETURN(const auto claim, BucketClaim::Open(job.data, job.node, hub.bucket.get()));
  if (!claim->made()) {
    job.print(Msg("This node has no packs in a bucket."));
    return {};
  }
  RETURN_IF_ERROR(claim->Check());
  ASSIGN_OR_RETURN(std::vector<PackInfo> packs, ListBucketPacks(hub.bucket.get(), *claim));
  const std::string dir = job.data + "/blobs" + kPacksFolder + "/";
  std::erase_if(packs, [&dir](const PackInfo& pack) {
    return ::access((dir + PackPath(pack.id)).c_str(), F_OK) == 0;
  });
  uint64_t bytes = 0;
  for (const PackInfo& pack : packs) bytes += pack.bytes;
  ASSIGN_OR_RETURN(const uint64_t free, FreeBytesAt(job.data));
  if (free < bytes + job.reserve_bytes) {
    return {
        Code::kFull,
        Msg("the packs need {} MiB with the reserve, and only {} MiB are free on the disk with {}",
            {(bytes + job.reserve_bytes) >> 20, free >> 20, job.data}),
        Msg("enlarge the disk, or keep the bucket")};
  }
  job.print(Msg("Fetching {} {pack|packs} with {} MiB.", {packs.size(), bytes >> 20}));
  for (const PackInfo& pack : packs) {
    RETURN_IF_ERROR(
        FetchPack(hub.bucket.get(), claim->prefix() + KeyOfPack(pack.id), dir + PackPath(pack.id)));
  }
  RETURN_IF_ERROR(DeleteDurably(job.data + kBucketFile));
  job.print(Msg(
      "All packs are on the local disk. Write store = \"disk\" into [blobs], and start the node."));
  job.print(
      Msg("When it is safe again, you may delete {}/{}", {hub.bucket->where(), claim->prefix()}));
  return {};
}

}  // namespace kembar::offline

// SPDX-License-Identifier: Apache-2.0
// bucket_packs.h — a store of packs that keeps the sealed ones in a bucket.
//
// A pack is written and synced on the local disk. Once it is sealed, a thread sends it to the
// bucket, and deletes the local file after the bucket has confirmed it. So each byte is durable in
// one of the two places at all times. pack_space.h bounds the local files.
// The pack's table of contents follows it. If that fails, the scrub writes the table later.
//
// An unreachable bucket is not damage. Reads of its packs are kUnavailable then, appends go on
// until the local space is full, and deletions are noted for later. A pack counts as lost only if
// the bucket says so, and also proves to be the right one (bucket_claim.h). An erasure that fails
// is tried again later, and holds up no upload.
//
// Thread-safety: see pack_store.h. The other methods from any thread; Start and Stop by one.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "node/chunks/bucket_claim.h"
#include "node/chunks/pack_space.h"
#include "node/chunks/pack_store.h"
#include "node/objects/objects.h"
#include "node/service/mutex.h"
#include "node/service/workers.h"
#include "replicator/health/alarms/alarms.h"

namespace kembar {

struct BucketPacksOptions {
  std::string data;  // the node's data directory
  std::string node;  // its name
  PackSpaceLimits space;
  int64_t wait_ms = 5'000;    // how long Append waits for space while the bucket works
  int64_t check_ms = 10'000;  // how often the bucket is asked whether it is there
  int64_t retry_ms = 1'000;   // the same, while it is away
  int64_t renew_ms = 60'000;  // how often the claim is renewed
};

// Lists the packs in the folder of this claim. Other objects there are left out.
Result<std::vector<PackInfo>> ListBucketPacks(ObjectStore* bucket, const BucketClaim& claim);

// Does all that a node will do in its bucket, with small objects in a folder of their own, and
// erases them again.
Status TryBucket(ObjectStore* bucket);

class BucketPacks final : public PackStore {
 public:
  // Sends no request, so a node starts while its bucket is away.
  static Result<std::unique_ptr<BucketPacks>> Open(const BucketPacksOptions& options,
                                                   std::unique_ptr<PackStore> local,
                                                   std::unique_ptr<ObjectStore> bucket);
  ~BucketPacks() override { Stop(); }

  // No pack leaves before Start. Stop ends all requests; the local packs stay usable.
  void Start();
  void Stop();
  void SetSpaceLimits(PackSpaceLimits space);
  BucketFacts Facts() const;

  Status Append(const PackId& pack, uint64_t offset,
                std::span<const std::string_view> parts) override;
  Status Seal(const PackId& pack) override;
  Result<std::string> Read(const PackId& pack, uint64_t offset, size_t bytes,
                           PackRead how) override;
  Status Delete(const PackId& pack) override;
  Status DeleteLog(const std::string& log) override;
  std::vector<PackInfo> ListLocal() const override { return local_->ListLocal(); }
  uint64_t LocalBytes() const override { return local_->LocalBytes(); }
  std::set<PackId> FindShort(PackId* after, size_t most) override {
    return local_->FindShort(after, most);
  }
  bool has_remote() const override { return true; }
  Result<std::vector<PackInfo>> ListRemote() override;
  Result<std::string> ReadTable(const PackId& pack, uint64_t pack_bytes) override;
  Status WriteTable(const PackId& pack, std::string_view table) override;
  std::vector<PackId> WantedSealed() override;

 private:
  BucketPacks(const BucketPacksOptions& options, std::unique_ptr<PackStore> local,
              std::unique_ptr<ObjectStore> bucket, std::unique_ptr<BucketClaim> claim);

  Status ReserveSpace(uint64_t bytes);
  Result<std::string> ReadRemote(const PackId& pack, ObjectRange range);
  Status PutTable(const PackId& pack, std::string_view table);
  Status Fault() const REQUIRES(mutex_);
  void Wake() REQUIRES(mutex_);

  // These run on the thread of `thread_`.
  void Work();
  Status CheckClaim();
  Result<bool> Step();  // false: there was nothing to do
  void TryToErase(const std::string& key);
  Status Erase(const std::string& key);
  Status MakeWayForSuccessor(const std::string& key);
  Status Upload(const PackId& pack);
  Status Count();

  const BucketPacksOptions options_;
  const std::unique_ptr<PackStore> local_;
  const std::unique_ptr<ObjectStore> bucket_;
  const std::unique_ptr<BucketClaim> claim_;

  // Only the thread of `thread_` uses these.
  int64_t renew_at_ms_ = 0, count_at_ms_ = 0;
  PackId tried_;                 // the pack whose upload began last
  std::set<PackId> unreadable_;  // the local disk could not read these; each day they are tried
  std::string erasing_;          // the key whose erasure began last
  int64_t erase_at_ms_ = 0, erase_pause_ms_ = 0;
  size_t failed_erasures_ = 0;
  std::map<std::string, Status> not_erased_;  // by key
  bool logged_fault_ = false;                 // the log says that the bucket is away

  Mutex changing_;  // held while local packs are sealed or deleted; it comes before `mutex_`
  mutable Mutex mutex_;
  CondVar work_, freed_;
  PackSpace space_ GUARDED_BY(mutex_);
  bool has_work_ GUARDED_BY(mutex_) = false;
  bool stopping_ GUARDED_BY(mutex_) = false;
  bool refused_ GUARDED_BY(mutex_) = false;  // an Append found no space, and none was freed since
  int64_t check_at_ms_ GUARDED_BY(mutex_) = 0;  // when Work checks the claim next; 0: at once
  Status away_ GUARDED_BY(mutex_);              // of the last check
  Status write_fault_ GUARDED_BY(mutex_);       // of the last turn of Work
  Status read_fault_ GUARDED_BY(mutex_);        // of a read; it counts for a while
  int64_t read_fault_ends_ms_ GUARDED_BY(mutex_) = 0;
  BucketFacts counts_ GUARDED_BY(mutex_);
  EventLoop thread_{"kembar-bucket"};
};

}  // namespace kembar

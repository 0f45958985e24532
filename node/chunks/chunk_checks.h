// SPDX-License-Identifier: Apache-2.0
// chunk_checks.h — reads chunks, checks each against its hash, and sets damaged ones aside.
//
// A chunk that is set aside counts as missing, so that it is fetched again. What could still be
// read of it is kept as evidence, and its pack becomes wasteful, which means due for rewriting.
//
// Thread-safety: every method from any thread. The caller must have no reservation of the index,
// except where a method says so.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "node/chunks/blob_store.h"
#include "node/chunks/chunk_index.h"
#include "node/chunks/pack_format.h"
#include "node/chunks/pack_store.h"
#include "node/service/mutex.h"
#include "node/store/rescue.h"

namespace kembar {

class ChunkChecks {
 public:
  // `damaged` is called for each chunk that is set aside. The pointers must outlive this object.
  ChunkChecks(ChunkIndex* index, PackStore* packs, DatabaseRescue* files,
              BlobStore::OnDamageFn damaged)
      : index_(index), packs_(packs), files_(files), on_damage_(std::move(damaged)) {}

  // Finds out which chunks were set aside, and have not come again.
  Status Load();

  // These five are those of BlobStore.
  Result<std::string> Get(const blob::ChunkId& chunk, PackRead how);
  Result<size_t> CheckSome(std::string* after, size_t bytes_max);
  std::string TakeDamage(const blob::ChunkId& chunk);
  std::set<blob::ChunkId> Damaged() const;
  uint64_t failed_checks() const { return failed_checks_; }

  // The packs that lack bytes which the index covers, as far as the store of packs lists them.
  std::set<PackId> ShortPacks() const;
  // Reads the chunks whose keys have this prefix and that `wanted` accepts. kCancelled: `go_on`
  // returned false. Any other error is the first one that does not concern a single chunk.
  Status CheckEach(const std::string& prefix, const std::function<bool(const HeldChunk&)>& wanted,
                   const std::function<bool()>& go_on);

  // These chunks are held again, or nobody needs them. The caller has reserved them.
  void NoteRepaired(const std::string& log, std::span<const Digest> digests);
  // Whether a chunk of this log was set aside, and has not come again.
  bool Awaits(const std::string& log) const;
  void Forget(const std::string& log);
  uint64_t aside() const { return aside_; }  // how many chunks are kept as evidence

 private:
  // After kCorrupt, `*content` holds what could still be read.
  Status Read(const blob::ChunkId& chunk, PackRead how, std::string* content) const;
  Status SetAside(const blob::ChunkId& chunk, PackRead how, std::string* content);
  // Checks one piece of a pack, and returns where the next one begins.
  Result<uint64_t> CheckPiece(const IndexedPack& pack, uint64_t at) REQUIRES(scrubbing_);
  // Gives a remote pack the table with these entries. False: its sound table names other chunks.
  bool CheckTable(const IndexedPack& pack, const std::vector<pack::Entry>& entries);

  ChunkIndex* const index_;
  PackStore* const packs_;
  DatabaseRescue* const files_;
  const BlobStore::OnDamageFn on_damage_;
  std::atomic<uint64_t> aside_ = 0;
  std::atomic<uint64_t> failed_checks_ = 0;

  Mutex scrubbing_;  // held during CheckSome; taken first
  // The cursor that CheckSome has reached, and the entries of its pack before it.
  std::string scrubbed_to_ GUARDED_BY(scrubbing_);
  std::vector<pack::Entry> scrubbed_ GUARDED_BY(scrubbing_);

  mutable Mutex mutex_;
  std::map<blob::ChunkId, std::string> damages_ GUARDED_BY(mutex_);  // kept until TakeDamage
  std::set<blob::ChunkId> damaged_ GUARDED_BY(mutex_);
};

}  // namespace kembar

// SPDX-License-Identifier: Apache-2.0
// chunk_index.h — the index of a node's chunks and their locations. It also lists the packs. All
// writes to the database of chunks pass through it. docs/internals/formats.md lists the keys.
//
// A change counts at once, but is durable only after the next Save. Changes become durable in their
// order. So a new chunk costs no sync of the database: its pack is durable, and after a crash the
// part of a pack that the index does not cover is read again (pack_recovery.h).
//
// After a failed write the index is closed: Save returns that error from then on.
//
// Thread-safety: every method from any thread. Whoever changes a chunk must have reserved it.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "node/chunks/pack_store.h"
#include "node/service/mutex.h"
#include "node/store/rocks_database.h"
#include "replicator/content/chunk_rule.h"
#include "replicator/content/ledger.h"
#include "replicator/content/message.h"

namespace kembar {

// The format of version 0.1.0 (old_chunks.h).
inline constexpr char kChunksFormatWithoutPacks[] = "2";

// How the database of chunks in `dir` is opened.
RocksDatabaseOptions ChunkDatabaseOptions(const std::string& dir, size_t write_buffer_bytes);

// The key of a chunk in the families kChunkSizes, kChunks and kAside.
std::string ChunkKey(const blob::ChunkId& chunk);
// Family kUnnamed has the mark of each chunk that waits for a record that names it: a lease that
// keeps it from garbage collection. The mark's claim says which uploader has asked for the chunk.
std::string UnnamedPrefix(const std::string& log);
std::string UnnamedKey(const blob::ChunkId& chunk);
std::string ClaimKey(const blob::ChunkId& chunk);  // it follows the UnnamedKey

struct ChunkLocation {
  uint64_t size = 0;
  uint64_t pack = 0;    // 0: see old_chunks.h
  uint64_t offset = 0;  // where the content begins in its pack
  bool operator==(const ChunkLocation&) const = default;
};

struct HeldChunk {
  blob::ChunkId id;
  ChunkLocation location;
};

struct IndexedPack {
  PackId id;
  uint64_t bytes = 0;     // the index has all chunks before this offset
  bool wasteful = false;  // it has bytes that nobody needs, or damage; it will be rewritten
};

class ChunkIndex {
 public:
  // `db` must outlive this object.
  explicit ChunkIndex(RocksDatabase* db) : db_(db) {}
  ~ChunkIndex();  // saves

  // Checks the format, and reads the packs and the counts. A database that is still empty gets its
  // format, together with `first`. `rescued`: the key with the format may be lost.
  Status Load(bool rescued, rocksdb::WriteBatch first = rocksdb::WriteBatch());
  // Stores kChunksFormat, if Load has found the older format or none. Call this before a pack is
  // written or listed.
  Status RaiseFormat();

  // Waits until no other thread has any of these chunks, or their log. They stay reserved while the
  // result lives. A thread has one reservation at most, so no two threads wait for each other.
  using Reservation = std::shared_ptr<void>;
  [[nodiscard]] Reservation Reserve(std::set<blob::ChunkId> chunks);
  [[nodiscard]] Reservation ReserveLog(const std::string& log);
  // Reserves no real chunk. It only keeps ReserveLog, and so the removal of the log, away.
  [[nodiscard]] Reservation KeepLog(const std::string& log) { return Reserve({{log, {}}}); }

  // ---- Chunks ----

  Result<std::optional<ChunkLocation>> Find(const blob::ChunkId& chunk) const;
  // Saves, and then visits the chunks whose keys have this prefix and come after the key `after`,
  // until `visit` returns false.
  Status Scan(const std::string& prefix, const std::string& after,
              const std::function<bool(const HeldChunk&)>& visit);
  // Gives a chunk another location, or none. `before` is what Find has returned. The old content is
  // deleted, or its pack becomes wasteful.
  void Change(const blob::ChunkId& chunk, const std::optional<ChunkLocation>& before,
              const std::optional<ChunkLocation>& after);
  Result<std::optional<ChunkMark>> MarkOf(const blob::ChunkId& chunk) const;
  void SetMark(const blob::ChunkId& chunk, const std::optional<ChunkMark>& mark);
  // Gives a chunk that is stored now its mark. Without `fresh`, nobody has asked for it.
  void MarkUnnamed(const blob::ChunkId& chunk,
                   const std::optional<ChunkMark>& fresh = std::nullopt);
  std::map<std::string, HeldChunks> Counts() const;
  uint64_t old_bytes() const { return old_bytes_; }  // of the chunks that Load has found in no pack

  // ---- Packs ----

  // Notes that all chunks before this offset of the pack have been given to Change.
  void Cover(const PackId& pack, uint64_t bytes);
  // True: the pack is listed, and was not wasteful before.
  bool MarkWasteful(const PackId& pack);
  // Notes that a chunk of this pack was set aside. The pack may hold its last copy.
  void MarkDamaged(const PackId& pack);
  void ForgetPack(const PackId& pack);
  std::optional<IndexedPack> FindPack(const PackId& pack) const;
  // The first pack whose name is not before `from`.
  std::optional<IndexedPack> PackFrom(const PackId& from) const;
  std::vector<IndexedPack> Packs() const;
  std::set<PackId> Wasteful() const;
  std::set<PackId> DamagedPacks() const;

  // ---- Writing ----

  // Adds other changes. `add` runs under a lock, and must only fill the batch.
  void Add(const std::function<void(rocksdb::WriteBatch*)>& add);
  // Makes all changes durable. Threads that call this together share one sync.
  Status Save() EXCLUDES(saving_, mutex_);
  Status SaveIfMany();
  // Deletes all keys of a log, which the caller has reserved.
  Status RemoveLog(const std::string& log);

  // Closes the index because a write has failed, and returns failure().
  Status Close(const Status& why);
  Status failure() const;
  RocksDatabase& db() const { return *db_; }

 private:
  struct Unsaved {
    std::optional<ChunkLocation> location;
    uint64_t save = 0;  // the number of the Save that will write it
  };
  struct UnsavedMark {
    std::optional<ChunkMark> mark;
    uint64_t save = 0;
  };

  Status CheckFormat(bool rescued, rocksdb::WriteBatch first);
  Status ReadAll() REQUIRES(mutex_);
  bool MarkWastefulLocked(const PackId& pack) REQUIRES(mutex_);
  void PutPack(const PackId& pack) REQUIRES(mutex_);
  bool IsFree(const std::set<blob::ChunkId>& chunks) const REQUIRES(reserving_);

  RocksDatabase* const db_;
  std::atomic<uint64_t> old_bytes_ = 0;

  Mutex saving_;  // held during a write; taken before mutex_
  mutable Mutex mutex_;
  rocksdb::WriteBatch batch_ GUARDED_BY(mutex_);
  // A write-back overlay: readers look here before they ask the database. An entry stays until the
  // Save with its number has ended, so a change during a write stays visible.
  std::map<blob::ChunkId, Unsaved> unsaved_ GUARDED_BY(mutex_);
  std::map<blob::ChunkId, UnsavedMark> unsaved_marks_ GUARDED_BY(mutex_);
  uint64_t next_save_ GUARDED_BY(mutex_) = 1;
  Status failed_ GUARDED_BY(mutex_);
  std::map<std::string, HeldChunks> counts_ GUARDED_BY(mutex_);
  std::map<PackId, uint64_t> packs_ GUARDED_BY(mutex_);  // with IndexedPack::bytes
  std::set<PackId> wasteful_ GUARDED_BY(mutex_);
  std::set<PackId> damaged_ GUARDED_BY(mutex_);  // each of them is wasteful too

  mutable Mutex reserving_;
  CondVar released_;
  std::set<blob::ChunkId> reserved_ GUARDED_BY(reserving_);
  std::set<std::string> reserved_logs_ GUARDED_BY(reserving_);
};

}  // namespace kembar

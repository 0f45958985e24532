// SPDX-License-Identifier: Apache-2.0
// pack_recovery.h — adds to the index the chunks that are in packs but not indexed.
//
// After a crash these are the last chunks of the open packs, and Start reads them. If the index was
// lost or damaged, or if somebody has put a pack back, whole packs must be read. That may take
// long, so Run does it while the node works. It finishes one log after the other, the smallest
// first. Of a remote pack it reads only the table of contents, if that is sound.
//
// A chunk that was just read and checked is the best copy. So it replaces the location that the
// index has for it, which may be in a pack that is gone. A table alone replaces no location.
//
// Thread-safety: Start first; then every method from any thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "node/chunks/blob_store.h"
#include "node/chunks/chunk_index.h"
#include "node/chunks/pack_format.h"
#include "node/chunks/pack_store.h"
#include "node/service/mutex.h"

namespace kembar {

class PackRecovery {
 public:
  // `found` is called with chunks that the index lacked. `index` and `packs` must outlive this.
  PackRecovery(ChunkIndex* index, PackStore* packs, BlobStore::OnStoredFn found)
      : index_(index), packs_(packs), found_(std::move(found)) {}

  // Adds the durable mark that the index may not know all remote packs.
  static void MarkUnlisted(const RocksDatabase& db, rocksdb::WriteBatch* batch);
  static Result<bool> IsUnlisted(const RocksDatabase& db);

  // `new_index`: the database has just been created. kInvalid: a pack has another format.
  Status Start(bool new_index);
  // The index has lost entries, and nobody knows which.
  void ReadAllAgain();
  // Chunks of this pack were set aside. Somebody may have repaired or replaced it since.
  void ReadAgain(const PackId& pack);
  // Whether the mark of MarkUnlisted is set.
  bool unlisted() const;
  // Whether the index may lack chunks that a pack has.
  bool pending() const;
  bool pending(const std::string& log) const;
  // While this log is pending: how many of its packs are done, in percent.
  std::optional<uint64_t> PercentRead(const std::string& log) const;
  // Reads what is pending. kCancelled: `go_on` returned false. The next call goes on from there.
  Status Run(const std::function<bool()>& go_on);
  // Call this while the log is reserved for its removal.
  void Forget(const std::string& log);

 private:
  struct Unread {
    uint64_t from = 0;
    uint64_t end = 0;
    bool after_crash = false;  // its new chunks may never get a record
    bool by_table = false;     // its table of contents may stand for it
  };

  Status RecoverOpen(const PackInfo& pack, bool new_index);
  Status List() REQUIRES(running_);
  // Notes the part of a pack that must be read. `wholly`: also what the index covers.
  void Consider(const PackInfo& pack, bool wholly, bool after_crash);
  std::vector<std::string> SmallestFirst();
  Status ReadLog(const std::string& log, const std::function<bool()>& go_on);
  // False: the pack has no table that counts.
  Result<bool> ReadTableOf(const PackId& pack, const Unread& unread);
  Result<bool> IsSound(const PackId& pack, const pack::Entry& entry) const;
  Status ReadPieceOf(const PackId& pack);
  Status Adopt(const PackId& pack, const pack::Piece& piece, const Unread& unread);

  ChunkIndex* const index_;
  PackStore* const packs_;
  const BlobStore::OnStoredFn found_;

  Mutex running_;  // held during Run; taken before mutex_
  mutable Mutex mutex_;
  std::map<PackId, Unread> unread_ GUARDED_BY(mutex_);
  std::map<std::string, uint64_t> totals_ GUARDED_BY(mutex_);  // how many each log had unread
  bool unlisted_ GUARDED_BY(mutex_) = false;                   // the mark is set
  bool listed_ GUARDED_BY(mutex_) = true;   // all packs that must be read are in unread_
  uint64_t losses_ GUARDED_BY(mutex_) = 0;  // calls of ReadAllAgain that List has not served
};

}  // namespace kembar

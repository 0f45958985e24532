// SPDX-License-Identifier: Apache-2.0
// rocks_database.h — one RocksDB database. A node has three: the log, the index of the log, and the
// contents of documents. All their options are chosen here, and RocksDB's errors become a Status.
// rocksdb_assumption_test.cc tests what this file assumes of RocksDB.
//
// Thread-safety: any thread, for all functions and for RocksDatabase and DatabaseView.
#pragma once

#include <rocksdb/cache.h>
#include <rocksdb/db.h>
#include <rocksdb/snapshot.h>
#include <rocksdb/write_batch.h>

#include <atomic>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

#include "node/service/files.h"
#include "node/service/mutex.h"
#include "node/store/open_files.h"
#include "node/store/wal.h"
#include "replicator/base/bytes.h"
#include "replicator/base/cause.h"
#include "replicator/base/status.h"

namespace kembar {

// A cache that several databases can share.
std::shared_ptr<rocksdb::Cache> NewBlockCache(size_t bytes);

// Returns kIo, with a helpful command, if this user may not write to the directory or its contents,
// for example because root has started a repair. A directory that is missing is fine.
Status CheckDirectoryOwner(const std::string& dir);

// Like CheckDirectoryOwner; also kUnavailable when this or another process already uses the
// directory. RocksDB takes the same lock when it opens. This check comes first, so that no files
// are read while somebody writes them.
Status CheckDirectoryFree(const std::string& dir);

// Takes that lock, and holds it while the result lives. Errors are those of CheckDirectoryFree.
Result<std::shared_ptr<void>> LockDirectory(const std::string& dir);

// The error for a database whose format this program can neither open nor migrate.
Status UnknownFormat(const std::string& dir, const std::string& found, const std::string& known);

// The free disk space for `dir`, without the part that is reserved for root.
Result<uint64_t> FreeBytesAt(const std::string& dir);
// The size of all files in `dir`. It is approximate, because files come and go meanwhile.
uint64_t DiskBytesAt(const std::string& dir);

// The table file that an error of RocksDB names, such as "000012.sst"; empty: it names none.
std::string TableNamedIn(std::string_view error);
// Whether RocksDB has met damage: wrong bytes, a missing file, or a sector that cannot be read.
bool IsDamage(const rocksdb::Status& status);

// The column families of all three databases. docs/internals/formats.md lists their keys and
// values.
enum class Family : uint8_t {
  kMeta,  // from here on: in the log's database
  kLog,
  kQuarantine,
  kItems,  // from here on: in the index's database
  kManyItems,
  kNewest,
  kManyNewest,
  kPositions,
  kUnnamed,  // from here on: in the database of documents' contents
  kChunkSizes,
  kChunks,
  kAside,
  kLedger
};
using Families = std::vector<Family>;

enum class DatabaseUse : uint8_t {
  kWrite,
  kRead,    // no file is changed, and no lock is taken
  kPeek,    // as kRead, but the newest writes may be missing; so another process may be writing
  kRescue,  // as kRead, but table files may be missing or damaged
};

struct RocksDatabaseOptions {
  std::string dir;
  Families families;
  Msg damage_hint;                    // the hint of every kCorrupt: what the operator can do
  Cause damage_cause = Cause::kNone;  // of the errors that get this hint
  std::shared_ptr<rocksdb::Cache> cache;
  size_t write_buffer_bytes = 0;  // one budget for all families
  int open_files_max = 1024;
  bool logged = true;  // false: there is no write-ahead log, and only Flush makes writes durable
  rocksdb::Env* env = rocksdb::Env::Default();
  DatabaseUse use = DatabaseUse::kWrite;
  bool salvage = false;  // a damaged write-ahead log is recovered up to the damage
};

class RocksDatabase {
 public:
  // To write, it creates the database if the directory never held one. kUnavailable: it is in use.
  // kCorrupt: a file is missing, or the write-ahead log is damaged.
  static Result<std::unique_ptr<RocksDatabase>> Open(RocksDatabaseOptions options);
  ~RocksDatabase();

  // Checks that `key` has the value `format`; kInvalid if it has another one. A database that is
  // still empty gets this value, together with what `first` writes.
  Status CheckFormat(Family in, const std::string& key, const std::string& format,
                     rocksdb::WriteBatch first = rocksdb::WriteBatch());

  rocksdb::DB* rocks() const { return rocks_.get(); }
  rocksdb::ColumnFamilyHandle* family(Family which) const { return families_.at(which); }
  const std::string& dir() const { return options_.dir; }
  const std::shared_ptr<rocksdb::Cache>& cache() const { return options_.cache; }
  // Converts a status of RocksDB. The message begins with `doing` and the directory.
  Status Map(const rocksdb::Status& status, const Msg& doing) const;
  // The first error of RocksDB's background work, where nobody waits for an answer.
  Status BackgroundError() const;

  // Reads a key at `rocks_snapshot`, or else now. The result has no value if there is no such key.
  Result<std::optional<std::string>> Get(Family in, const std::string& key,
                                         const rocksdb::Snapshot* rocks_snapshot = nullptr) const;
  // Writes the batch atomically. With a write-ahead log, it is durable when this returns.
  Status Write(rocksdb::WriteBatch* batch);
  Status Flush();
  // Frees the disk space of deleted keys that begin with `prefix`.
  Status Compact(Family in, const std::string& prefix);
  // Deletes all keys that begin with `prefix`, and frees their space at once. It is not atomic:
  // after a crash, some keys may be back. So it must be repeated until it has returned OK.
  Status Drop(const Families& families, const std::string& prefix);
  // Approximately how many bytes the keys with this prefix and their values take.
  Result<uint64_t> BytesOf(const Families& families, const std::string& prefix) const;
  // Compares every file with its checksum.
  Status CheckFiles() const;

  // The table files that errors of reading have named since the last call, such as "000012.sst".
  // The empty name stands for damage of which RocksDB did not say where it is.
  std::set<std::string> TakeSuspects();
  // Call this before a block of a table is made blank. It holds for all later openings too.
  Status ExpectBlankBlocks();
  // Checks the write-ahead log and the manifest: see open_files.h.
  Status CheckOpenFiles(const ReadThrottle& throttle) const { return open_files_->Check(throttle); }
  // Makes RocksDB replace these files by new ones.
  Status RenewOpenFiles();
  // No other site can replace family kMeta, so a copy of it is kept in memory. This writes all of
  // it again. Then nothing in its older files counts any more.
  Status RewriteMeta() EXCLUDES(meta_mutex_);
  const std::map<Family, rocksdb::ColumnFamilyHandle*>& families() const { return families_; }

 private:
  struct Errors;
  explicit RocksDatabase(RocksDatabaseOptions options) : options_(std::move(options)) {}
  Status OpenRocks();
  Status CopyMeta() EXCLUDES(meta_mutex_);
  Status WriteAsItIs(rocksdb::WriteBatch* batch);

  const RocksDatabaseOptions options_;
  std::shared_ptr<Errors> errors_;
  WalContinuity continuity_;  // outlives rocks_
  std::shared_ptr<OpenFiles> open_files_;
  std::unique_ptr<rocksdb::Env> env_;  // uses open_files_, and outlives rocks_
  std::atomic<bool> has_blank_blocks_ = false;
  bool copies_meta_ = false;
  Mutex meta_mutex_;  // held during each write, if copies_meta_
  std::map<std::string, std::string> meta_ GUARDED_BY(meta_mutex_);
  std::unique_ptr<rocksdb::DB> rocks_;
  std::vector<rocksdb::ColumnFamilyHandle*> handles_;  // includes families that are not used
  std::map<Family, rocksdb::ColumnFamilyHandle*> families_;
};

// A snapshot of a database. All reads through a DatabaseView see the same state.
class DatabaseView {
 public:
  explicit DatabaseView(const RocksDatabase& db) : db_(db), snapshot_(db.rocks()) {}
  DatabaseView(const DatabaseView&) = delete;

  const RocksDatabase& db() const { return db_; }
  const rocksdb::Snapshot* rocks_snapshot() const { return snapshot_.snapshot(); }
  auto Get(Family in, const std::string& key) const { return db_.Get(in, key, rocks_snapshot()); }

 private:
  const RocksDatabase& db_;
  mutable rocksdb::ManagedSnapshot snapshot_;
};

// Walks the keys of one family that begin with a prefix, in order.
//
//   for (scan.SeekToFirst(); scan.Valid(); scan.Next()) …
//   RETURN_IF_ERROR(scan.status());
class PrefixScan {
 public:
  // It sees the database at `rocks_snapshot`, or else as it is now. `cache`: put the blocks into
  // the cache, because they will be read again.
  PrefixScan(const RocksDatabase& db, Family family, std::string prefix,
             const rocksdb::Snapshot* rocks_snapshot = nullptr, bool cache = false);
  PrefixScan(const DatabaseView& view, Family family, std::string prefix, bool cache = false)
      : PrefixScan(view.db(), family, std::move(prefix), view.rocks_snapshot(), cache) {}

  void SeekToFirst() { Seek(prefix_); }
  void SeekToLast() { iterator_->SeekToLast(); }
  void Seek(const std::string& key) { iterator_->Seek(key); }
  void SeekForPrev(const std::string& key) { iterator_->SeekForPrev(key); }
  // Moves forward to the first key that is not before `target`.
  void SkipTo(const std::string& target);
  void Next() { iterator_->Next(); }
  void Prev() { iterator_->Prev(); }
  bool Valid() const { return iterator_->Valid(); }
  bool failed() const { return !Valid() && !iterator_->status().ok(); }
  std::string_view key() const { return iterator_->key().ToStringView(); }
  // The key without the prefix.
  std::string_view rest() const { return key().substr(prefix_.size()); }
  // The number with which the key ends, as the keys of records and positions do.
  uint64_t Number() const { return ReadBigEndian64(key().substr(key().size() - 8)); }
  std::string_view value() const { return iterator_->value().ToStringView(); }
  Status status() const { return db_.Map(iterator_->status(), Msg("scan")); }

 private:
  const RocksDatabase& db_;
  const std::string prefix_;
  const std::string end_;
  const rocksdb::Slice lower_{prefix_};
  const rocksdb::Slice upper_{end_};
  std::unique_ptr<rocksdb::Iterator> iterator_;
  bool far_ = false;  // the last SkipTo needed a seek
};

}  // namespace kembar

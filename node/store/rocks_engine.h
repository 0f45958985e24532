// SPDX-License-Identifier: Apache-2.0
// rocks_engine.h — the RocksDB database under RocksStore: opens it, chooses its options, and turns
// its errors into Status.
//
// RocksStore owns it. Everything here may be called from any thread. rocksdb_assumption_test.cc
// tests what this file assumes of RocksDB.
#pragma once

#include <rocksdb/cache.h>
#include <rocksdb/db.h>

#include <array>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "node/store/rocks_open.h"
#include "node/store/rocks_store.h"
#include "replicator/base/bytes.h"
#include "replicator/base/status.h"

namespace kembar {

// The families from kItems on belong to the index (index.h), which has a database of its own.
enum class Family : uint8_t {
  kMeta,
  kLog,
  kQuarantine,
  kItems,
  kManyItems,
  kNewest,
  kManyNewest,
  kPositions
};
inline constexpr std::array kFamilies = {
    Family::kMeta,      Family::kLog,    Family::kQuarantine, Family::kItems,
    Family::kManyItems, Family::kNewest, Family::kManyNewest, Family::kPositions};
inline constexpr size_t kFamilyCount = kFamilies.size();
// The families of the index.
inline constexpr std::span kIndexFamilies =
    std::span(kFamilies).subspan(static_cast<size_t>(Family::kItems));

class BackgroundErrors;
class View;

// For a write that is durable when it returns.
rocksdb::WriteOptions Synced();

// For a write to the index, which has no write-ahead log.
rocksdb::WriteOptions Unlogged();

// Deletes all keys that begin with `prefix`, and frees their space at once. It is not atomic: after
// a crash, some keys may be back. So it must be repeated until it has returned OK.
rocksdb::Status DropKeys(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family,
                         const std::string& prefix, const rocksdb::WriteOptions& how = Synced());

class RocksEngine {
 public:
  static Result<std::unique_ptr<RocksEngine>> Open(const RocksOptions& options);

  rocksdb::DB* db(Family f = Family::kLog) const {
    return f >= Family::kItems ? index_->db.get() : rocks_.db.get();
  }
  rocksdb::ColumnFamilyHandle* family(Family f) const { return families_[static_cast<size_t>(f)]; }
  const std::string& dir() const { return dir_; }
  const std::string& node_uuid() const { return node_uuid_; }
  int64_t born_us() const { return born_us_; }
  std::string BackgroundError() const;

  // Must be called before anybody uses the index. Creates one if there is none. kCorrupt: the index
  // must be rebuilt.
  Status OpenIndex(const RocksOptions& options);
  // The index has no write-ahead log. This makes it durable.
  Status FlushIndex() const;
  // Deletes the index. Nobody may use it any more until OpenIndex.
  Status DeleteIndex();
  bool has_index() const { return index_ != nullptr && index_->db != nullptr; }
  std::string index_dir() const { return dir_ + "/index"; }

  // Converts a status of RocksDB. `doing` says what was being done.
  static Status Map(const rocksdb::Status& status, std::string_view doing);

 private:
  explicit RocksEngine(std::string dir) : dir_(std::move(dir)) {}
  Status OpenDatabase(const RocksOptions& options);
  rocksdb::Status TryOpen(const RocksOptions& options, WalState wal);
  Status CheckIdentity(const RocksOptions& options, bool is_new);
  Status CheckFormat(const std::string& format) const;
  Status CheckName(const View& view, const RocksOptions& options);
  Status WriteIdentity(const RocksOptions& options);

  const std::string dir_;
  std::shared_ptr<BackgroundErrors> background_;
  std::shared_ptr<rocksdb::Cache> cache_;
  RocksDatabase rocks_;
  std::unique_ptr<RocksDatabase> index_;
  std::array<rocksdb::ColumnFamilyHandle*, kFamilyCount> families_{};
  std::string node_uuid_;
  int64_t born_us_ = 0;
};

// The database at one moment. Everything that is read through a View is of that moment.
class View {
 public:
  explicit View(const RocksEngine& engine);
  ~View();
  View(const View&) = delete;
  View& operator=(const View&) = delete;

  // No value when there is no such key.
  Result<std::optional<std::string>> Get(Family family, const std::string& key) const;
  const RocksEngine& engine() const { return engine_; }
  rocksdb::ReadOptions read_options(Family family) const;

 private:
  const RocksEngine& engine_;
  const rocksdb::Snapshot* const snapshot_;
  const rocksdb::Snapshot* const index_snapshot_;  // null while there is no index
};

// Walks the keys of one family that begin with a prefix, in order.
//
//   for (PrefixScan scan(view, Family::kLog, prefix); scan.Valid(); scan.Next()) …
//   RETURN_IF_ERROR(scan.status());
class PrefixScan {
 public:
  // `cache`: put the blocks into the cache, because they will be read again.
  PrefixScan(const View& view, Family family, std::string prefix, bool cache = false);

  void SeekToFirst() { Seek(prefix_); }
  void SeekToLast() { iterator_->SeekToLast(); }
  void Seek(const std::string& key) { iterator_->Seek(key); }
  void SeekForPrev(const std::string& key) { iterator_->SeekForPrev(key); }
  // Moves forward to the first key that is not before `target`.
  void SkipTo(const std::string& target);
  void Next() { iterator_->Next(); }
  void Prev() { iterator_->Prev(); }
  bool Valid() const { return iterator_->Valid(); }
  std::string_view key() const { return iterator_->key().ToStringView(); }
  // The key without the prefix.
  std::string_view rest() const { return key().substr(prefix_.size()); }
  // The number with which the key ends, as the keys of records and positions do.
  uint64_t Number() const { return ReadBigEndian64(key().substr(key().size() - 8)); }
  std::string_view value() const { return iterator_->value().ToStringView(); }
  Status status() const;

 private:
  const std::string prefix_;
  const std::string end_;
  rocksdb::Slice lower_;
  rocksdb::Slice upper_;
  std::unique_ptr<rocksdb::Iterator> iterator_;
  bool far_ = false;  // the last SkipTo needed a seek
};

}  // namespace kembar

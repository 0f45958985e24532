// SPDX-License-Identifier: Apache-2.0
// index.h — how RocksStore writes its index: what records add, and what a truncation removes.
//
// The index is a database without a write-ahead log. After a crash, the store reads what is missing
// from the log again. New entries wait in memory until somebody reads the index, or until there are
// many. Many sorted entries are added to the database as one file, which costs a third of what
// single writes cost.
//
// An item has one entry for each version, and one that names the newest. So a reader that needs
// only the newest versions does not have to scan the older ones.
#pragma once

#include <rocksdb/write_batch.h>

#include <map>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "node/service/mutex.h"
#include "node/service/workers.h"
#include "node/store/codec.h"
#include "node/store/rocks_engine.h"
#include "replicator/log/record.h"

namespace kembar {

// Walks the entries of items in order, whichever family holds them.
class ItemScan {
 public:
  // Scans the entries whose keys begin with `prefix`, starting at the first.
  ItemScan(const View& view, Family some, Family many, const std::string& prefix);
  void Seek(const std::string& target);
  void SkipTo(const std::string& target);  // as PrefixScan::SkipTo
  void Next();
  bool Valid() const { return at_->Valid(); }
  std::string_view key() const { return at_->key(); }
  std::string_view value() const { return at_->value(); }
  Status status() const;

 private:
  void Choose();

  PrefixScan some_;
  PrefixScan many_;
  PrefixScan* at_ = nullptr;
};

using IndexEntry = std::pair<std::string_view, std::string_view>;  // key, value

// What records add to the index. Not thread-safe.
struct IndexEntries {
  // `records` must be consecutive, and the last ones of the log.
  void Add(const std::string& log, std::span<const RecordView> records, const LogEnd& end);
  // Adds entries that are newer than the present ones.
  void Add(const IndexEntries& later);

  // Entries are concatenated in a string: key and value, each preceded by its length.
  std::map<size_t, std::string> versions;  // by length of the key; each key only once
  std::string positions;                   // of two with the same key, the later one counts
  std::map<std::string, LogEnd> ends;      // how far the index has come in each log
  size_t bytes = 0;                        // of all, roughly
};

// RocksStore owns it. Every method may be called from any thread. After an error, each call returns
// that error.
class IndexWriter {
 public:
  explicit IndexWriter(const RocksEngine& engine) : engine_(engine) {}

  // Adds the entries of records that are durable in the log. If many entries are waiting, another
  // thread stores them. The caller waits only if that thread does not keep up.
  Status Add(const IndexEntries& entries) EXCLUDES(mutex_);
  // Stores the waiting entries. Every reader of the index must call this first.
  Status Store() EXCLUDES(mutex_);
  // Makes these changes durable. To be called before the log is truncated, so that the index is
  // never ahead of it.
  Status Rewind(rocksdb::WriteBatch* changes) EXCLUDES(mutex_);
  // Drops the waiting entries and the error, before the index is rebuilt.
  void Forget() EXCLUDES(mutex_);

 private:
  Status StoreWaiting() REQUIRES(storing_);
  Status Remember(const Status& status) EXCLUDES(mutex_);
  Status Store(const IndexEntries& entries) const;
  // Puts sorted entries into `batch`, for family `some`. Many become a file of family `many`.
  Status StoreEntries(Family some, Family many, std::span<const IndexEntry> entries,
                      rocksdb::WriteBatch* batch) const;
  Status Write(rocksdb::WriteBatch* batch) const;

  const RocksEngine& engine_;
  Mutex storing_;  // keeps the order of writes to the index; taken before mutex_
  Mutex mutex_;
  IndexEntries waiting_ GUARDED_BY(mutex_);
  Status failed_ GUARDED_BY(mutex_);
  Workers worker_{"kembar-index", 1};
};

// Removes the entries of a whole log.
void RemoveFromIndex(const RocksEngine& engine, const std::string& log,
                     rocksdb::WriteBatch* changes);
// Removes the entries of `record`, for a truncation after record `after`. `versions` is a scan of
// all versions in the log. The index must have stored everything (IndexWriter::Store).
Status RemoveFromIndex(const RocksEngine& engine, const std::string& log, const RecordView& record,
                       uint64_t after, ItemScan* versions, rocksdb::WriteBatch* changes);
// Makes `record` the end of its source's last batch, because the log is truncated after it.
void EndPositionAt(const RocksEngine& engine, const std::string& log, const RecordView& record,
                   rocksdb::WriteBatch* changes);

// The value of Recovered::positions. `last_index` is where the log ends.
Result<std::map<std::string, std::pair<uint64_t, uint64_t>>> LastPositions(const View& view,
                                                                           const std::string& log,
                                                                           uint64_t last_index);

}  // namespace kembar

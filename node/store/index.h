// SPDX-License-Identifier: Apache-2.0
// index.h — the index of RocksStore: what records add to it, and what a truncation removes.
//
// The index is a database without a write-ahead log. After a crash, the store reads what is missing
// from the log again. New entries wait in memory until somebody reads the index, or until there are
// many. Many sorted entries are added to the database as one file, which costs a third of what
// single writes cost.
//
// An item has one entry for each version. While it is not deleted, family `newest` repeats the
// newest one. So a reader of the living items scans neither older versions nor deleted items. For
// an earlier state it also reads the deletions since then, which are listed in the order of the log
// (index_walk.cc). docs/internals/formats.md has the keys.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include "node/service/mutex.h"
#include "node/service/workers.h"
#include "node/store/format.h"
#include "node/store/index_sweeper.h"
#include "node/store/rocks_database.h"

namespace kembar {

// The families "many" hold the entries that were added as files, and are read together with their
// twins. A *statement* is what a record says about its package, such as the title. It is indexed as
// an item whose name begins with kAttributeMark, and stays in `newest` even after a deletion.
inline const Families kIndexFamilies = {Family::kItems, Family::kManyItems, Family::kNewest,
                                        Family::kManyNewest, Family::kPositions};

// What records add to the index. Not thread-safe.
struct IndexEntries {
  // `records` must be consecutive, and the last ones of the log.
  void Add(const std::string& log, std::span<const RecordView> records, const LogEnd& end);
  // Adds a spare tree node (log_scan.h): the last of `hashes`, which this record completes.
  void AddSpare(const std::string& log, uint64_t index, std::string_view hashes);
  // Notes that these records cannot be read, so that the index knows nothing about them.
  void AddGap(const std::string& log, uint64_t first, uint64_t last);
  void NoteFirst(const std::string& log, uint64_t index);

  // Entries are concatenated in a string: key and value, each preceded by its length.
  std::map<size_t, std::string> versions;  // sorted by key length; each key occurs only once
  std::string positions;                   // if a key occurs twice, the later entry counts
  std::map<std::string, LogEnd> ends;      // how far the index has come in each log
  size_t bytes = 0;                        // the approximate size of all entries
  std::map<std::string, uint64_t> firsts;  // the first record of each log that they are about
};

// A log whose index ends before its records do. Its appends add no entries, so that the index grows
// in the order of the log.
struct IndexLag {
  LogEnd applied;           // how far the index has come
  uint64_t last_index = 0;  // the end of the log, when that was noted
};

// RocksStore owns it. Every method may be called from any thread. After an error, each call returns
// that error.
class IndexWriter {
 public:
  explicit IndexWriter(std::unique_ptr<RocksDatabase> db) : db_(std::move(db)) {}
  ~IndexWriter() { Store().IgnoreError(); }  // after an error, the next start reads the log again
  RocksDatabase& db() const { return *db_; }

  // Adds the entries of records that are durable in the log. If many entries are waiting, another
  // thread stores them. The caller waits only if that thread does not keep up.
  Status Add(const IndexEntries& entries) EXCLUDES(mutex_);
  // Stores the waiting entries.
  Status Store() EXCLUDES(mutex_);
  // kUnavailable: the index of this log lags, or has lost entries.
  Status CheckIndexed(const std::string& log) const;
  // Every reader of the index must run inside this. It fails like CheckIndexed. It stores the
  // waiting entries only if some of them are about records of this log up to `as_of`.
  Status Read(const std::string& log, const std::function<Status()>& reader,
              uint64_t as_of = UINT64_MAX) EXCLUDES(mutex_);
  // The same without the waiting entries, for a reader that has asked NewestUnstored before.
  Status ReadStored(const std::string& log, const std::function<Status()>& reader) const;
  // A lag begins only before the first reader comes, or between Lose and Regain.
  void SetLag(const std::string& log, const std::optional<IndexLag>& lag);
  std::optional<IndexLag> LagOf(const std::string& log) const;
  std::map<std::string, IndexLag> Lags() const;
  // The newest version up to `as_of` of the item with this key, among the entries that are not
  // stored yet; 0: there is none.
  Result<uint64_t> NewestUnstored(const std::string& item_key, uint64_t as_of) EXCLUDES(mutex_);
  // The index lacks entries from Lose until Regain. Regain does not count if Lose was called
  // again since `losses()` returned this number.
  void Lose() { ++losses_; }
  uint64_t losses() const { return losses_; }
  bool whole() const { return regained_ == losses_; }
  void Regain(uint64_t losses) { regained_ = losses; }
  // Adds the entries of older records, which it has left out. `gaps` replaces what AddGap noted.
  Status Insert(const std::string& log, std::span<const RecordView> records,
                const std::map<uint64_t, uint64_t>& gaps);
  // These two are durable when they return. They must be called before the log loses its records,
  // so that the index is never ahead of it. Truncate reads these records, up to `last_index`, from
  // `records`, and leaves the index at `end`, unless it lags behind that.
  Status Truncate(const DatabaseView& records, const std::string& log, const LogEnd& end,
                  uint64_t last_index);
  Status Remove(const std::string& log);
  // Makes these changes durable, after the waiting entries.
  Status Change(rocksdb::WriteBatch* changes) EXCLUDES(mutex_);

 private:
  Status StoreWaiting() REQUIRES(storing_);
  Status Remember(const Status& status) EXCLUDES(mutex_);

  const std::unique_ptr<RocksDatabase> db_;
  Mutex storing_;  // keeps the order of writes to the index; taken before mutex_
  Mutex mutex_;
  IndexEntries waiting_ GUARDED_BY(mutex_);
  const IndexEntries* being_stored_ GUARDED_BY(mutex_) = nullptr;
  std::map<std::string, uint64_t> storing_firsts_ GUARDED_BY(mutex_);  // it stays after a failure
  Status failed_ GUARDED_BY(mutex_);
  std::atomic<uint64_t> losses_ = 0, regained_ = 0;
  mutable Mutex lags_mutex_;
  std::map<std::string, IndexLag> lags_ GUARDED_BY(lags_mutex_);
  IndexSweeper sweeper_{db_.get()};
  Workers worker_{"kembar-index", 1};
};

}  // namespace kembar

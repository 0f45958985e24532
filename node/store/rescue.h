// SPDX-License-Identifier: Apache-2.0
// rescue.h — finds the damaged files of one database, and gets rid of them while it runs.
//
// One bad block in a table file stops every iterator and every compaction that comes near it, and
// RocksDB cannot drop a single file. So the bad block is made blank, and the table is compacted
// into a new file. All other blocks survive. What the bad block held is then simply missing, and
// the owner of the database must find out what that is. A mark in the directory reminds it of that,
// also after a crash. The file stays as NAME.damaged until the owner has everything again.
//
// Thread-safety: every method from any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "node/service/mutex.h"
#include "node/store/damaged_files.h"
#include "node/store/rocks_database.h"

namespace kembar {

class DatabaseRescue {
 public:
  // Is asked before entries of a family are given up, and may refuse. `whole_table`: its deletions
  // of ranges are given up too, so that older entries may come back.
  using MayLose = std::function<Status(RocksDatabase* db, Family family, bool whole_table)>;

  // Opens a database. If a damaged table prevents that, it first saves what it can of that table.
  static Result<std::unique_ptr<RocksDatabase>> Open(const RocksDatabaseOptions& options,
                                                     const MayLose& may_lose);
  // `db` must outlive this object.
  DatabaseRescue(RocksDatabase* db, MayLose may_lose);

  // Reads the first file after the one named `after` from the disk, and returns its name. At the
  // end it reads the files that are still written, and returns the empty name. Damage is no error
  // here: it shows in trouble(). kCancelled: `throttle` said so.
  Result<std::string> CheckNext(const std::string& after, const ReadThrottle& throttle);
  // Finds the files that are missing or have lost their end, without reading the others.
  Status CheckSizes();
  // Checks the ends of all blob files. Drops their contents from the kernel's cache.
  void CheckBlobFiles();
  // Rescues the files in which a check, a reader or a compaction has met damage. True: it has
  // rescued at least one.
  bool Run();

  // The damaged files that are not rescued yet, and why; empty: there are none.
  std::string trouble() const;
  // How many damaged files were found since the last call.
  uint64_t TakeFound() { return found_.exchange(0); }
  // The first damage that was found since the last call, even if it is repaired; empty: none.
  std::string TakeFinding();
  // Whether entries were given up, and the owner has not called Surveyed since.
  bool has_lost() const { return has_lost_; }
  Status NoteLoss();
  Status Surveyed();
  const RocksDatabase& db() const { return *db_; }
  // Deletes the copies of damaged files.
  void DropEvidence() const;

 private:
  void Suspect(const std::string& name, const rocksdb::Status& why);
  Status CheckOpenFiles(const ReadThrottle& throttle);
  void CheckSuspects() REQUIRES(running_);
  Status RescueFile(const std::string& name);
  Status RescueTable(const DatabaseFile& table);
  Status RescueClosed(const DatabaseFile& table);
  Status BlankWhatReadersMeet(const DatabaseFile& table);
  // Gives up the block that `error` names, or else the whole table.
  Status GiveUp(const DatabaseFile& table, const rocksdb::Status& error);
  void SaveDamaged() REQUIRES(running_);

  RocksDatabase* const db_;
  const MayLose may_lose_;
  std::atomic<uint64_t> found_ = 0;
  std::atomic<bool> has_lost_;

  Mutex running_;  // held during Run; taken before mutex_
  int64_t retry_at_ms_ GUARDED_BY(running_) = 0;
  int64_t search_at_ms_ GUARDED_BY(running_) = 0;
  std::set<std::string> suspects_ GUARDED_BY(running_);
  std::string saved_ GUARDED_BY(running_);  // the names in the file DAMAGED
  mutable Mutex mutex_;
  std::map<std::string, std::string> damaged_ GUARDED_BY(mutex_);  // for each name, what is wrong
  std::string finding_ GUARDED_BY(mutex_);
  bool fresh_ GUARDED_BY(mutex_) = false;  // one of them was never tried
};

}  // namespace kembar

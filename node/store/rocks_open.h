// SPDX-License-Identifier: Apache-2.0
// rocks_open.h — opens the RocksDB databases of a node, after it has checked that the directory is
// complete and not in use. Also options for all databases.
//
// Thread-safety: functions may be called from any thread, but nobody else may open the same
// directory meanwhile.
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/wal_filter.h>

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

#include "node/store/wal_check.h"
#include "replicator/base/status.h"

namespace kembar {

// Converts an error of the file system. `doing` says what was being done.
Status FileError(const std::string& doing, const std::error_code& error);

// Makes the entry of `dir` in its parent directory durable.
Status SyncParentDirectory(const std::string& dir);

// Returns kIo, with a helpful command, if this user may not write to the directory or its contents,
// for example because root has started a repair. A directory that is missing is fine.
Status CheckDirectoryOwner(const std::string& dir);

// Like CheckDirectoryOwner; also kUnavailable when this or another process already uses the
// directory. RocksDB takes the same lock when it opens. This check comes first, so that no files
// are read while somebody writes them.
Status CheckDirectoryFree(const std::string& dir);

// To be called before RocksDatabase::Open. True: `dir` holds a database. If it never held one, the
// directory is created, unless `missing` is an error. kCorrupt, with `hint`, when there is data but
// the file CURRENT is missing: RocksDB would create a new database beside the data.
Result<bool> PrepareDirectory(const std::string& dir, const Status& missing,
                              const std::string& hint);

// The free disk space for `dir`, without the part that is reserved for root.
Result<uint64_t> FreeBytesAt(const std::string& dir);
// The approximate size of all files in `dir`, because files come and go meanwhile.
uint64_t DiskBytesAt(const std::string& dir);

// The options that all databases of a node share: fail-stop, a strict recovery, bounded memory and
// a bounded replay. All column families share `write_buffer_bytes`. `warn` receives one line at a
// time, from any thread; it may be null.
rocksdb::DBOptions CommonDatabaseOptions(size_t write_buffer_bytes,
                                         std::function<void(std::string_view)> warn);

// Refuses a write-ahead log in which a batch is missing. RocksDB itself would skip zeros or a lost
// file and replay what follows. Each batch states its sequence number, so a gap shows.
class WalContinuity : public rocksdb::WalFilter {
 public:
  WalProcessingOption LogRecordFound(unsigned long long log_number, const std::string& file,
                                     const rocksdb::WriteBatch& batch,
                                     rocksdb::WriteBatch* new_batch, bool* batch_changed) override;
  const char* Name() const override { return "kembar.WalContinuity"; }
  // Describes the gap; empty if there is none.
  const std::string& hole() const { return hole_; }

 private:
  uint64_t next_sequence_ = 0;
  std::string hole_;
};

// An open database with its column families. Every write must be synced.
struct RocksDatabase {
  RocksDatabase() = default;
  ~RocksDatabase();
  RocksDatabase(const RocksDatabase&) = delete;
  RocksDatabase& operator=(const RocksDatabase&) = delete;

  // `wal`: what CheckWals found. When this fails, look at continuity.hole() first.
  rocksdb::Status Open(const std::string& dir, WalState wal, rocksdb::DBOptions options,
                       const std::vector<rocksdb::ColumnFamilyDescriptor>& families);

  WalContinuity continuity;  // outlives db
  std::unique_ptr<rocksdb::DB> db;
  std::vector<rocksdb::ColumnFamilyHandle*> handles;
};

}  // namespace kembar

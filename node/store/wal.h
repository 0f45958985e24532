// SPDX-License-Identifier: Apache-2.0
// wal.h — RocksDB's write-ahead log: checks it at the start, and makes small writes to it cheaper.
#pragma once

#include <rocksdb/env.h>
#include <rocksdb/wal_filter.h>

#include <cstdint>
#include <string>
#include <vector>

#include "replicator/base/status.h"

namespace kembar {

struct TornWrite {
  std::string path;
  uint64_t offset = 0;  // where it begins
};

// Reads all write-ahead logs in `dir` before RocksDB does, to distinguish a torn last write from
// damage. If it returns any, RocksDB must recover with kPointInTimeRecovery. Nobody may be writing.
// kCorrupt names file and offset.
//
// A crash may leave the last write that has data torn. It is then cut short, or pages of it are
// missing and read as zeros, because the disk may store pages in any order. This write was never
// reported as successful, so it may be dropped. Anything else is damage, and dropping it would drop
// acknowledged writes.
//
// RocksDB's own modes do not make this distinction. kTolerateCorruptedTailRecords refuses a torn
// write whose pages came out of order, which a power failure can cause. It also mistakes a wrong
// length in the last 32 KiB for the end of the file. kPointInTimeRecovery drops whatever follows
// damage.
//
// Each write waits for its fsync, so at most one write can be torn, and nothing valid follows it.
//
// The format read here (blocks of 32 KiB of checksummed fragments) is that of RocksDB with
// recycle_log_file_num = 0 and wal_compression off.
Result<std::vector<TornWrite>> CheckWals(const std::string& dir);

// Call it after the recovery, and before the first new write. RocksDB 7.8 keeps a file from which
// it has recovered nothing, and a torn write that newer ones follow would count as damage.
Status CutOff(const TornWrite& torn);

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

// When a file grows, each sync must also write its new size, through the journal of the file
// system. With this value for DBOptions::env, zeros are written ahead of the log's end, and small
// writes replace them. PostgreSQL does the same. RocksDB and CheckWals both treat zeros as the end
// of the log. The object lives as long as the program, and is thread-safe.
rocksdb::Env* ZeroAheadEnv();

}  // namespace kembar

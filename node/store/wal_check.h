// SPDX-License-Identifier: Apache-2.0
// wal_check.h — reads RocksDB's write-ahead log before RocksDB does, to distinguish a torn last
// write from damage.
//
// A crash may leave the last write of the last file torn. It is then cut short, or pages of it are
// missing and read as zeros, because the disk may store pages in any order. This write was never
// reported as successful, so it may be dropped. Anything else is damage, and dropping it would drop
// acknowledged writes.
//
// RocksDB's own modes do not make this distinction. kTolerateCorruptedTailRecords refuses a torn
// write whose pages came out of order, which a power failure can cause. It also mistakes a wrong
// length in the last 32 KiB for the end of the file. kPointInTimeRecovery drops whatever follows
// damage.
//
// Each Write waits for its fsync, so at most one write can be torn, and nothing valid follows it.
//
// The format read here (blocks of 32 KiB of checksummed fragments) is that of RocksDB with
// recycle_log_file_num = 0 and wal_compression off.
#pragma once

#include <cstdint>
#include <string>

#include "replicator/base/status.h"

namespace kembar {

enum class WalState : uint8_t { kClean, kTorn };

// Checks all write-ahead logs in `dir`; nobody may be writing. kCorrupt names file and offset.
Result<WalState> CheckWals(const std::string& dir);

// Checks one file. `is_last`: only the last file may be torn.
Result<WalState> CheckWal(const std::string& path, bool is_last);

}  // namespace kembar

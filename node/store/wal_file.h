// SPDX-License-Identifier: Apache-2.0
// wal_file.h — makes the sync of a small write to RocksDB's write-ahead log cheaper.
//
// When a file grows, each sync must also write its new size, through the journal of the file
// system. So zeros are written ahead of the log's end, and small writes replace them. PostgreSQL
// does the same. RocksDB and wal_check.h both treat zeros as the end of the log.
#pragma once

#include <rocksdb/env.h>

namespace kembar {

// Returns the value for DBOptions::env. It lives as long as the program, and is thread-safe.
rocksdb::Env* ZeroAheadEnv();

}  // namespace kembar

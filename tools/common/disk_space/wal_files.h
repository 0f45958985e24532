// SPDX-License-Identifier: Apache-2.0
// wal_files.h — measures PostgreSQL's folder pg_wal. The server need not run.
//
// Thread-safety: any thread.
#pragma once

#include <cstdint>
#include <string>

#include "replicator/base/status.h"

namespace kembar::common {

struct WalFiles {
  uint64_t bytes = 0;
  uint64_t unarchived_bytes = 0;  // of the files that wait for archive_command
};

// It fails for a folder that is no pg_wal.
Result<WalFiles> MeasureWal(const std::string& dir);

}  // namespace kembar::common

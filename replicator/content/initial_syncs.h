// SPDX-License-Identifier: Apache-2.0
// initial_syncs.h — which initial syncs of a log are unfinished, so that a package may lack data
// without any record showing it.
//
// Thread-safety: a pure function over a Store, which may be read from any thread.
#pragma once

#include <cstdint>
#include <string>

#include "replicator/base/status.h"
#include "replicator/log/store.h"

namespace kembar {

struct InitialSyncs {
  bool of_rows = false;   // a database has not copied each of its tables once
  bool of_files = false;  // a directory has not reported a recovery point
  bool by_paths = false;  // and its files may belong to a package whose rows do not name them
  uint64_t lost_at = 0;   // the record at which a takeover has given up rows or such files, or 0
  bool operator==(const InitialSyncs&) const = default;
};

// A capture that has stopped or is lost stays unfinished. One that is retired does not count.
Result<InitialSyncs> UnfinishedInitialSyncs(const Store& store, const std::string& log,
                                            uint64_t as_of);

// Whether the package is older than `copies.lost_at`. Nobody can tell which files it had.
Result<bool> MayHaveLostFiles(const Store& store, const std::string& log,
                              const InitialSyncs& copies, const std::string& package);

}  // namespace kembar

// SPDX-License-Identifier: Apache-2.0
// lost_ends.h — notices that the log's database has lost its newest writes, and remembers it.
//
// RocksDB cannot notice that its live write-ahead log was deleted or cut short. So after each
// synced write, the file `written` receives the number of that write. This file is not synced. It
// is exact after a crash of the program, and it may be behind after a power cut. It is never ahead
// of a sound disk. The file `lost-ends` lists the logs that were here when a loss was found.
//
// Thread-safety: one thread at a time calls NoteWritten. Any thread may call the rest.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "node/service/fd.h"
#include "node/service/mutex.h"
#include "replicator/base/status.h"
#include "replicator/log/lost_end.h"

namespace kembar {

// Keeps the write-ahead logs of a database in DIR/salvaged-TIME, because a recovery deletes them.
Status KeepWals(const std::string& dir, int64_t now_us);

class LostEnds {
 public:
  // Call this before RocksDB opens `dir`, because its recovery removes the evidence. `salvage`: the
  // recovery will stop at damage. It then calls KeepWals.
  static Result<std::unique_ptr<LostEnds>> BeforeRecovery(const std::string& dir, bool salvage,
                                                          int64_t now_us);

  // Whether a database that was recovered up to this write has lost writes.
  bool Lacks(uint64_t sequence) const { return sequence < written_; }
  // Remembers durably that these logs, with their last indices, may have lost their ends.
  Status Add(const std::map<std::string, uint64_t>& logs, int64_t now_us);
  // Call this before the first write, and after Add.
  Status BeginAt(uint64_t sequence);
  Status NoteWritten(uint64_t sequence);

  std::optional<LostEnd> Of(const std::string& log) const;
  std::map<std::string, LostEnd> Unsettled() const;
  Status Settle(const std::string& log);
  Status Forget(const std::string& log);

 private:
  using Ends = std::map<std::string, LostEnd>;

  explicit LostEnds(std::string dir) : dir_(std::move(dir)) {}
  void Load();
  Status Save(Ends ends) REQUIRES(mutex_);

  const std::string dir_;
  Fd written_file_;
  uint64_t written_ = 0;  // what the file `written` said at the start
  mutable Mutex mutex_;
  Ends ends_ GUARDED_BY(mutex_);
};

}  // namespace kembar

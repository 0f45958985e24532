// SPDX-License-Identifier: Apache-2.0
// backlog_meter.h — measures the upload backlog of a folder
// (replicator/health/evidence/upload_backlog.h).
//
// A backlog begins when a file has waited for ten seconds, so ordinary uploads make none. It moves
// while the mirrors confirm chunks, or while the application still writes the only waiting files.
//
// Pure. Thread-safety: none.
#pragma once

#include <cstdint>
#include <optional>

#include "replicator/health/evidence/pace.h"
#include "replicator/health/evidence/upload_backlog.h"
#include "tools/agent/documents/candidates.h"

namespace kembar::documents {

// What has become of the slices (transfers.h) of this process.
struct TransferProgress {
  uint64_t confirmations = 0;  // grows whenever the mirrors confirm something but the canary
  uint64_t confirmed_bytes = 0;
  uint64_t unconfirmed_bytes = 0;
};

class BacklogMeter {
 public:
  // `upload_limit` is in bytes a second; 0: none.
  explicit BacklogMeter(uint64_t upload_limit) : upload_limit_(upload_limit) {}

  struct Sample {
    Candidates::Totals waiting;
    TransferProgress sent;
    bool starting = false;  // this process has no recovery point yet
    bool behind = false;    // the recovery point has waited for a while
    bool faulty = false;    // it would wait even if all files had arrived
  };
  // Call it about once a second, with the steady time.
  UploadBacklog Measure(const Sample& now, int64_t now_ns);

 private:
  void NoteMovement(const Sample& now, int64_t now_ns);
  bool IsMoving(int64_t now_ns) const;

  const uint64_t upload_limit_;
  Sample last_;
  CopyPace pace_;
  uint64_t bytes_ = 0;  // when a file last waited
  int64_t moved_ns_ = 0;
  std::optional<int64_t> overdue_ns_;  // when a file had last waited for long
};

}  // namespace kembar::documents

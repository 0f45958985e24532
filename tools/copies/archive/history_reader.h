// SPDX-License-Identifier: Apache-2.0
// history_reader.h — reads one history of an archive back: to check it, or to restore it.
//
// Damage does not end the reading. It is a part of the result, and all that is intact is restored.
// All functions need ArchiveReader::ListPacks.
//
// Thread-safety: none. They start threads of their own, which have ended when they return.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "tools/copies/archive/archive_reader.h"
#include "tools/copies/archive/plan.h"

namespace kembar::archive {

struct ArchiveReadResult {
  uint64_t steps = 0;  // how many were read
  uint64_t bytes = 0;  // of their records and chunks
  uint64_t records = 0;
  Digest root{};
  uint64_t signed_records = 0;  // how many of them a checkpoint signs
  uint64_t gaps = 0;            // runs of records that are lost before the last one
  uint64_t missing_chunks = 0;
  Status damage;              // the first that was found
  uint64_t damaged_step = 0;  // its step
  std::string intact_to;      // the id of the step before that one; empty: there is none
};

using StepProgress = std::function<void(uint64_t done, uint64_t total)>;

// Reads and checks everything.
Result<ArchiveReadResult> VerifyHistory(const ArchiveReader& archive_reader, const HistoryEnd& end,
                                        const StepProgress& progress);
// Writes a copy in files (node/copy/log_copy.h) and the log's checkpoints into `dir`. It continues
// a copy that holds a beginning of this history. kExists: `dir` holds another copy of the log.
Result<ArchiveReadResult> RestoreHistory(const ArchiveReader& archive_reader, const HistoryEnd& end,
                                         const std::string& dir, const StepProgress& progress);

// Looks whether every object of the history is listed, and reads these steps, until some tens of
// MiB of older ones were read. Only `steps`, `bytes` and the damage are set.
Result<ArchiveReadResult> ReadSample(const ArchiveReader& archive_reader, const HistoryEnd& end,
                                     std::span<const StepName> sample);

}  // namespace kembar::archive

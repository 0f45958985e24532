// SPDX-License-Identifier: Apache-2.0
// writer.h — adds to an archive what is new in its log since the last step.
//
// Crash contract: a head is written after its pack, and after the head before it. So every head in
// the store ends a whole archive, and an interrupted run loses only the packs that were under way.
//
// Thread-safety: none. It starts threads of its own, which have ended when it returns.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "tools/copies/archive/archive_reader.h"
#include "tools/copies/archive/plan.h"
#include "tools/copies/archive/source.h"

namespace kembar::archive {

struct WriteOptions {
  std::function<int64_t()> now_us;
  int64_t lock_us = 0;          // for how long new objects are locked; 0: the store has no locks
  int64_t locked_until_us = 0;  // no lock of an older object ends earlier
  bool must_write = false;      // write a step even if the log has nothing new
  std::string left_why = {};    // empty: as in the last step
  uint64_t pack_bytes = uint64_t{32} << 20;
  std::function<void(uint64_t done, uint64_t total)> progress = {};  // counts records
  int64_t turn_us = INT64_MAX;  // after this time, it pauses at the end of a full step
};

struct ArchiveWriteResult {
  std::optional<HistoryEnd> end;  // the newest step; nothing: the log has no record yet
  uint64_t steps = 0;             // how many steps this run has written
  uint64_t bytes = 0;             // the size of their objects
  bool paused = false;            // its turn has ended, and another run must write the rest
};

// A log that has got nothing but reports of archives counts as unchanged.
Result<ArchiveWriteResult> WriteSteps(const ArchiveReader& archive_reader, ArchiveSource* source,
                                      const ArchiveRunStart& start, const WriteOptions& options);

}  // namespace kembar::archive

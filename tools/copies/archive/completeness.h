// SPDX-License-Identifier: Apache-2.0
// completeness.h — verifies or restores the archive of one log with all its histories, and decides
// whether it is intact and complete. All functions need ArchiveReader::ListPacks.
//
// Thread-safety: as in history_reader.h.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "tools/copies/archive/history_reader.h"

namespace kembar::archive {

// A history is one branch of the archive's steps, and its end is its last step. A run has "left" an
// end if it went on from an earlier step on purpose, as with --new-history.

// Called once for each history that is read.
using NewProgress = std::function<StepProgress()>;

// What a person needs to choose among histories.
struct ListedHistory {
  HistoryEnd end;
  int64_t stored_us = 0;
  std::optional<std::string> left_why = {};  // set if another history claims to replace it
};

struct VerifiedHistory {
  std::string log;
  HistoryEnd end;
  ArchiveReadResult read;
  bool intact = false, complete = false;
  int64_t locked_until_us = 0;  // 0 if it has no locks, or is damaged
  // If the log has several histories, the first entry of the log lists them all.
  std::vector<ListedHistory> histories = {};
};
struct LogFaults {
  Status damage;  // why the archive cannot be trusted
  uint64_t damaged_step = 0;
  Status lack = {};  // why it is not the whole log, even without damage
};
// Reads each history that no other one has left, and adds it to `verified`. Those that were read
// before an error stay there. Locks are checked unless `lock_us` is 0.
Result<LogFaults> VerifyLog(const ArchiveReader& archive_reader, int64_t lock_us,
                            const NewProgress& progress, std::vector<VerifiedHistory>* verified);

struct RestoredLog {
  std::optional<HistoryEnd> end = {};  // nothing was restored without it: a person must choose
  ArchiveReadResult read = {};
  std::vector<ListedHistory> histories = {};  // those to choose from, if the copy is not complete
  Status lack = {};                           // why it is not complete
};
// `history` is the beginning of an id; empty: the only history.
Result<RestoredLog> RestoreLog(const ArchiveReader& archive_reader, const std::string& history,
                               const std::string& dir, const NewProgress& progress);

}  // namespace kembar::archive

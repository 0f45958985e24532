// SPDX-License-Identifier: Apache-2.0
// canary.h — compares the canary file of a directory with the one in the log.
//
// Thread-safety: may be called from many threads.
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "node/service/clock.h"
#include "replicator/schema/items.h"
#include "tools/common/files/known_files.h"

namespace kembar::files {

// Some file systems store times this coarsely, so a restored file may differ from its record.
inline constexpr int64_t kCoarseNs = 2 * kSecondNs;

enum class CanaryState : uint8_t { kNotInLog, kGone, kOlder, kSame, kOther };

inline CanaryState CompareCanary(const Tree& tree, const KnownFiles& known) {
  const auto in_log = known.find(kCanaryFile);
  if (in_log == known.end()) return CanaryState::kNotInLog;
  const Result<FileFacts> file = tree.Stat(kCanaryFile);
  if (!file.ok()) return CanaryState::kGone;
  if (file->mtime_ns + kCoarseNs < in_log->second.mtime_ns) return CanaryState::kOlder;
  const bool same = file->size == in_log->second.size && HasTime(*file, in_log->second.mtime_ns);
  return same ? CanaryState::kSame : CanaryState::kOther;
}

// If the directory is an old copy, returns the files that the log got after its canary, and whose
// records have no ctime. Only their contents can tell whether they went back.
std::set<std::string> MayHaveGoneBack(const Tree& tree, const KnownFiles& known);

// Writes a new canary. False: the directory belongs to the application, which need not let the
// agent write there. A file server dates the files by its own clock: `behind_us` gets how far that
// is behind the clock of this machine.
Result<bool> PutCanary(const Tree& tree, const std::string& source, int64_t* behind_us);

}  // namespace kembar::files

// SPDX-License-Identifier: Apache-2.0
// takeover_rewind.h — how the folder of a takeover differs from the log, because the takeover has
// restored an earlier recovery point. The new agent expects these differences in its first
// comparison.
//
// Pure, apart from what the log answers.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/log/erasure_orders.h"
#include "tools/common/history/log_reader.h"
#include "tools/common/incidents/losses.h"

namespace kembar::incidents {

struct TakeoverRewind {
  struct File {
    std::string package;
    Digest sha256{};
  };
  // Unset: the path has no file there.
  struct Difference {
    std::optional<File> logged = {}, restored = {};
  };

  LogPoint order = {};  // it has moved the source. Any later order takes its place
  LogPoint as_of = {};
  uint64_t stopped_at = 0;                       // as in TakeoverRecord
  std::map<std::string, Difference> files = {};  // by item
};

// Whether the item is a file, and none of the agent's own.
bool IsOfficeFile(std::string_view item);

// Whether this report of a directory, which was appended at `time_us`, names a recovery point after
// a move. Then the new writer has compared all files. With a file that cannot be read, that never
// happens.
bool HasCompared(std::string_view report, int64_t time_us, int64_t moved_us);
// The same, but a takeover is not awaited for ever.
bool EndsRewind(std::string_view report, int64_t time_us, int64_t moved_us);

struct TakeoverRewindReader {
  history::LogReader* log;
  std::string source;  // a directory
  std::function<Result<LogPoint>(uint64_t index)> point_of = {};
  std::function<Result<ErasedPuts>()> erased = {};

  // One entry for the takeover whose first comparison has not ended at `from`, and for each later
  // order up to `to`, the oldest first. An order that has not gone back has no files.
  Result<std::vector<TakeoverRewind>> Read(uint64_t from, uint64_t to) const;
};

// The items of the files that such a takeover has left out, and that the log still has at `at`.
Result<std::set<std::string>> ReadLeftOut(history::LogReader* log, const std::string& source,
                                          uint64_t at);

}  // namespace kembar::incidents

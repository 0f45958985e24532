// SPDX-License-Identifier: Apache-2.0
// churn.h — decides whether a file keeps changing, as a log file or a nightly dump does. Each of
// its versions takes space at each site for ever (docs/more/space.md).
//
// Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "replicator/health/conditions/conditions.h"
#include "replicator/schema/document.h"

namespace kembar::agent {

// So many of the newest versions of a file are enough for JudgeChurn.
inline constexpr uint32_t kChurnVersions = 16;

struct TimedDocument {
  int64_t time_us = 0;  // of its record
  Document document;
};

struct Churn {
  std::string path;
  uint64_t bytes_per_day = 0;  // at the pace of its versions
  int64_t until_us = 0;        // without another version, it has stopped then
};

// `versions` are those of one file, the oldest first. The file of a tender must change more often
// than others before it counts: nobody should be advised to leave out a bid.
std::optional<Churn> JudgeChurn(std::vector<TimedDocument> versions, bool of_package);

// A pattern for `exclude` that matches this path. '*' stands for what a pattern cannot spell.
std::string PatternForPath(const std::string& path);
// `files` is not empty. The alarm's line keeps the patterns that `exclude` has now.
Alarm ChurnAlarm(std::vector<Churn> files, const std::vector<std::string>& exclude);

}  // namespace kembar::agent

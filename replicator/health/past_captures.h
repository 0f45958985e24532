// SPDX-License-Identifier: Apache-2.0
// past_captures.h — which captures had finished their first copy at some record of a log.
//
// Pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "replicator/health/log_past.h"

namespace kembar {

struct PastCaptures {
  std::vector<std::string> unfinished = {};  // the names of the sources
  // Of the newest reports with a moment, one for each capture: the earliest moment, and the
  // earliest record of a folder's report. 0: there is none.
  int64_t until_us = 0;
  uint64_t folders_reported_at = 0;
};

// Judges the records up to `as_of`. Those up to `last` tell which captures the office has.
Result<PastCaptures> FindPastCaptures(LogPast* log, uint64_t as_of, uint64_t last);

}  // namespace kembar

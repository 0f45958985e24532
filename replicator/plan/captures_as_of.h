// SPDX-License-Identifier: Apache-2.0
// captures_as_of.h — which captures had finished their initial sync at some record of a log. A
// restore's plan and the states of packages (replicator/content/initial_syncs.h) both ask here.
//
// Pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "replicator/plan/log_history.h"

namespace kembar {

struct CapturesAsOf {
  // The sources that have not brought all their rows or files.
  std::vector<std::string> copying = {};
  // The same, and each database without its schema. No restore can make that, but its packages lack
  // nothing.
  std::vector<std::string> unfinished = {};
  // Of the newest reports with a recovery point, one for each capture: the earliest such time, and
  // the earliest record of a folder's report. 0: there is none.
  int64_t until_us = 0;
  uint64_t folders_reported_at = 0;
};

// Judges the records up to `as_of`. Those up to `last` tell which captures the office has. One that
// has stopped or is lost stays unfinished, and one that is retired does not count.
//
// Any report with a recovery point ends an initial sync. A caller that asks again and again limits
// the search to a capture's newest `reports_max`, because an initial sync writes many thousands.
Result<CapturesAsOf> FindCapturesAsOf(LogHistory* log, uint64_t as_of, uint64_t last,
                                      uint32_t reports_max = UINT32_MAX);

}  // namespace kembar

// SPDX-License-Identifier: Apache-2.0
// captures_as_of.h — which captures had finished their initial sync at some record of a log.
//
// Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/plan/log_history.h"
#include "replicator/schema/items.h"

namespace kembar {

// Finds the captures of a log. A capture claims its source before it records anything. One that
// cannot begin has only its alarm.
class CaptureSigns {
 public:
  static constexpr const char* kPrefixes[] = {kWriterPrefix, kTroublePrefix, kProgressPrefix,
                                              kRetiredPrefix};
  // Takes the newest version of each living item with these prefixes.
  void Add(const std::string& item, uint64_t index);
  // The captures that are not retired, each with its newest report; 0: it has none.
  std::map<std::string, uint64_t> Reports() const;
  bool IsRetired(const std::string& source, uint64_t last_sign) const;

 private:
  struct Signs {
    uint64_t last = 0, report = 0, retired = 0;
  };
  std::map<std::string, Signs> signs_;
};

// Whether this payload of a table says that the agent is going to read its rows. A table that the
// agent refuses has an alarm instead, and no wait brings it.
bool AwaitsCopy(std::string_view table);

struct CapturesAsOf {
  std::vector<std::string> unfinished = {};  // the names of the sources
  // Of the newest reports with a recovery point, one for each capture: the earliest such time, and
  // the earliest record of a folder's report. 0: there is none.
  int64_t until_us = 0;
  uint64_t folders_reported_at = 0;
};

// Judges the records up to `as_of`. Those up to `last` tell which captures the office has.
Result<CapturesAsOf> FindCapturesAsOf(LogHistory* log, uint64_t as_of, uint64_t last);

}  // namespace kembar

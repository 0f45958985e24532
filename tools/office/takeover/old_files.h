// SPDX-License-Identifier: Apache-2.0
// old_files.h — which files SPSE needs for its current work, and how much sooner it could start
// without the others (docs/internals/recovery.md, "The fill").
//
// Thread-safety: none. CurrentWork is pure.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "tools/office/rebuild/preflight.h"

namespace kembar::office {

// A file is *recent* if its own time is not before `since_us`. The time of its record says nothing,
// because after an installation all records are new.
class CurrentWork {
 public:
  // `scheduled` are the packages with a stage that ends at `since_us` or later.
  CurrentWork(const restore::DocumentSnapshot* found, int64_t since_us,
              std::set<std::string> scheduled);

  // Whether the file is recent, or belongs to a package that is scheduled or has a recent file.
  bool Needs(const files::PlacedDocument& file) const;

 private:
  bool IsRecent(const files::PlacedDocument& file) const;
  std::vector<std::string> PackagesOf(const files::PlacedDocument& file) const;

  const restore::DocumentSnapshot* const found_;
  const int64_t since_us_;
  std::set<std::string> packages_;
};

struct Reopening {
  uint64_t later_files = 0, later_bytes = 0;
  double open_seconds = 0, all_seconds = 0;  // until SPSE may start
  Msg text = {};
};
// Unset: no file could be left for later, or that was not asked for and would save ten minutes at
// most.
Result<std::optional<Reopening>> ForecastReopening(const TakeoverSetting& setting,
                                                   const Preflight& preflight);

// Moves the old files that `dir` lacks into FilesCopy::later.
Status LeaveOldFilesToFill(const TakeoverSetting& setting, const std::string& dir,
                           restore::RestorePlan* plan);

// The agent of an earlier release would record the old files as deleted.
Status CheckAgentKnowsFills();

}  // namespace kembar::office

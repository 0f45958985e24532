// SPDX-License-Identifier: Apache-2.0
// good_version.h — which version of a file `--as-of last-good-files` takes. The plan of a restore
// asks here, and so does the agent that expects the result of a takeover. It also says which files
// may have been damaged even earlier.
//
// Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "replicator/plan/file_version.h"

namespace kembar {

struct GoodFilesRule {
  uint64_t last_good = 0;          // of the incidents
  uint64_t as_of = kNewestRecord;  // of the rows. No later version counts
  bool rows_name_files = false;    // some row of the office leads to a file
};

struct GoodVersion {
  std::optional<LoggedContent> content = {};  // unset: the path gets no file
  std::optional<LoggedContent> logged = {};   // what the path has at `as_of`
  bool unproven = false;  // it is newer than the last good record, and no hash speaks for it

  bool IsSetBack() const { return content && (!logged || logged->index != content->index); }
};

// `versions` are all those of one item. `stated` is as for MismatchOf, and empty if no row leads to
// the file. Nothing: the rule does not concern this file, because it has not changed since the last
// good record, or does not come from a captured folder.
std::optional<GoodVersion> ChooseGoodVersion(std::vector<LoggedVersion> versions,
                                             const std::vector<StatedFile>& stated,
                                             const GoodFilesRule& rule);

// The time before the last good record in which the damage may already have begun.
struct SuspectPeriod {
  int64_t since_us = 0;
  uint64_t last_good = 0;
};

// Returns the content that the file lost in that period. `restored` is the record of the version
// that the restore writes; 0: it writes none. Nothing: the file lost no complete content then, or
// the restored version is known to be good.
std::optional<LoggedContent> VersionBeforeSuspectChange(const std::vector<LoggedVersion>& versions,
                                                        uint64_t restored,
                                                        const std::vector<StatedFile>& stated,
                                                        const SuspectPeriod& period);

}  // namespace kembar

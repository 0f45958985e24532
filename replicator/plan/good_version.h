// SPDX-License-Identifier: Apache-2.0
// good_version.h — which version of a file `--as-of last-good-files` takes (docs/more/incidents.md,
// "Only the files go back"). The plan of a restore asks here, and so does the agent that expects
// the result of a takeover.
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
  std::optional<PastContent> content = {};  // unset: the path gets no file
  std::optional<PastContent> logged = {};   // what the path has at `as_of`
  bool unproven = false;  // it is newer than the last good record, and no hash speaks for it

  bool IsSetBack() const { return content && (!logged || logged->index != content->index); }
};

// `versions` are all those of one item. `stated` is as for MismatchOf, and empty if no row leads to
// the file. Nothing: the rule does not concern this file, because it has not changed since the last
// good record, or does not come from a captured folder.
std::optional<GoodVersion> ChooseGoodVersion(std::vector<PastVersion> versions,
                                             const std::vector<StatedFile>& stated,
                                             const GoodFilesRule& rule);

}  // namespace kembar

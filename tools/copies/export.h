// SPDX-License-Identifier: Apache-2.0
// export.h — copies a log into files (node/copy/log_copy.h), and deletes it from a node after that.
//
// Thread-safety: none.
#pragma once

#include <map>
#include <set>
#include <string>

#include "replicator/base/digest.h"
#include "tools/common/client/log_handle.h"

namespace kembar::copies {

struct ExportResult {
  std::string log, dir;
  uint64_t records = 0, bytes = 0;
  Digest root{};
  bool repaired = false;  // the copy's records were damaged, and were all copied again
  std::map<uint64_t, uint64_t> gaps = {};  // the first and the last index of each
  uint64_t missing_chunks = 0;
  // The paths of the documents whose contents no site has given.
  std::set<std::string> lost = {}, lost_in_quarantine = {};
  uint64_t erased = 0;        // versions of documents whose contents were erased
  bool read_whole = false;    // false: only what was added was read from the disk
  int64_t read_whole_us = 0;  // when all of the copy was last read

  bool has_whole_log() const { return gaps.empty() && lost.empty(); }  // apart from quarantine
  bool lacks_something() const { return !has_whole_log() || !lost_in_quarantine.empty(); }
};

// Brings the copy in `dir` up to date with the node, and reads what it has added back from the
// disk. Without `read_whole`, the older part is read only when that is due (LogCopy::Resume).
Result<ExportResult> ExportLog(const client::LogHandle& handle, const std::string& dir,
                               bool read_whole);

// The same, and then it asks, and deletes the log from the node that `handle` reads. kCorrupt: the
// copy lacks something, and `incomplete` does not allow that.
Result<ExportResult> RemoveLog(const client::LogHandle& handle, const std::string& dir,
                               bool incomplete);

}  // namespace kembar::copies

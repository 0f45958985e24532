// SPDX-License-Identifier: Apache-2.0
// file_version.h — which version of a file a restore takes (docs/internals/recovery.md).
//
// A file and its row reach the log apart. So the row may choose among the versions that were in
// transit at the restored record, and among no others:
// - A later version counts if it was written at most two seconds after the last restored
//   transaction. None counts if an incident may have spoiled it.
// - An earlier version counts only if the file was replaced after the time up to which all rows
//   have arrived. The row must state its size or its hash.
//
// If the target is a time, the record is that of the last commit up to that time. After an outage,
// the log has later changes of files before that record, and earlier ones after it. So a version
// that arrived after the time counts only if it was written before it.
//
// Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "replicator/plan/log_history.h"
#include "replicator/schema/attachment.h"
#include "replicator/schema/document.h"

namespace kembar {

// One content that a path has had, from the record `index` up to the record `until`.
struct LoggedContent {
  uint64_t index = 0, until = 0;
  Document document;
  int64_t time_us = 0;  // of its record
  std::string package = {};
  bool had_content = false;  // as in FitToRow
};
using LoggedContents = std::vector<LoggedContent>;  // the newest first
// Takes all versions of one item, in any order. Those that cannot be read are no contents.
LoggedContents ContentsOf(std::vector<LoggedVersion> versions);
// Whether the path has this content of these versions at the record `index`.
bool LivesAt(const LoggedContent& content, const std::vector<LoggedVersion>& versions,
             uint64_t index);

// What was in transit at the record `as_of`.
struct Transit {
  uint64_t as_of = kNewestRecord;
  // The row of a file that was written after this time may not have arrived.
  int64_t rows_until_us = INT64_MAX;
  // The time of the last restored transaction. A file that was written until then may not have
  // arrived. 0: no later version is taken.
  int64_t last_row_us = 0;
  // If the target is a time: that time, and the last record that the log had then.
  int64_t target_us = 0;
  uint64_t arrived = kNewestRecord;

  // Whether this version of a file is too new for that time. A deletion has no time of its own.
  bool Excludes(const LoggedVersion& version) const;
  // True: there were some.
  bool DropExcluded(std::vector<LoggedVersion>* versions) const {
    return std::erase_if(*versions, [this](const auto& one) { return Excludes(one); }) > 0;
  }
};
// `later_is_suspect`: an incident may have spoiled the versions after `as_of`. With a `target_us`,
// the result's `as_of` moves on to the last version of a file that was written by then.
Result<Transit> FindTransit(LogHistory* log, uint64_t as_of, bool later_is_suspect,
                            int64_t target_us = 0);
// Up to which time all rows have arrived, by the reports. 0: none proves a time. Nothing: no
// database has reported.
Result<std::optional<int64_t>> RowsArrivedUntil(LogHistory* log, uint64_t as_of);

// The first mismatch between the file and what its rows state (file_fit.h); kNone: there is none. A
// row that only names the file has an empty entry in `stated`. `had_content`: an earlier version
// was not empty, so an empty file is Flaw::kEmptied.
Flaw MismatchOf(const Document& document, const std::vector<StatedFile>& stated,
                bool had_content = false);
inline Flaw MismatchOf(const LoggedContent& content, const std::vector<StatedFile>& stated) {
  return MismatchOf(content.document, stated, content.had_content);
}

// Takes the newest content until `transit.as_of`, or else the first one after it. If that is not
// what the rows state, it takes the nearest one in transit that is. Null: there is no content.
const LoggedContent* ChooseVersion(const LoggedContents& contents,
                                   const std::vector<StatedFile>& stated, const Transit& transit);
// Whether a newer content than the chosen one was there at `transit.as_of`.
inline bool IsSetBack(const LoggedContent& chosen, const LoggedContents& contents,
                      const Transit& transit) {
  return &chosen != &contents.front() && (&chosen - 1)->index <= transit.as_of;
}

}  // namespace kembar

// SPDX-License-Identifier: Apache-2.0
// quarantine.h — records that a failover has left behind, and which of them may be appended again.
//
// Captures and imports repeat unacknowledged records by themselves. An operator appends the other
// records again, unless there is newer data for the item:
//   - quarantine holds a later version;
//   - the log got a version after the two histories separated;
//   - the same capture has appended anything since: a running capture keeps the log equal to its
//     database or directory.
// In these cases, the old record would undo newer data. The log may also lack a row or a file
// for good, because the application lacks it since a takeover. That is said, also if a new row has
// got the number of the lost one.
//
// Thread-safety: none.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tools/common/client/log_handle.h"
#include "tools/common/json/json.h"

namespace kembar::office {

// Chooses records in quarantine.
struct QuarantineOptions {
  std::string node;     // empty: all nodes
  uint64_t id = 0;      // 0: all quarantines
  std::string package;  // empty: all packages
  std::string file;     // where `export` writes; empty: standard output
};

// The records that one node moved to quarantine at one time.
struct QuarantinedRecords {
  std::string node;
  v1::QuarantineEntry entry;
  std::vector<v1::Record> records;  // puts and deletions
  uint64_t control_records = 0;     // other records, which concern only the log itself
};
void AddRecord(const v1::Record& record, QuarantinedRecords* quarantine);
// Reads the quarantines of all nodes that answer and allow it.
Result<std::vector<QuarantinedRecords>> ReadQuarantines(const client::LogHandle& handle,
                                                        const QuarantineOptions& options);
// Returns the output of `quarantine export`.
std::string QuarantineLines(const std::vector<QuarantinedRecords>& quarantines);

using ItemKey = std::pair<std::string, std::string>;  // package and item
// Whether the log lacks a record that is in quarantine, has it, or has newer data. kMissing: it
// lacks a row or a file, and so does the application that is captured now.
enum class QuarantineStanding : uint8_t { kAbsent, kPresent, kSuperseded, kMissing };
struct NewestInQuarantine {
  const v1::Record* record = nullptr;
  uint64_t diverged_at = 0;  // the first index at which the histories differ
  QuarantineStanding standing = QuarantineStanding::kAbsent;
};
// Finds the newest record of each item, but not yet its standing. A record that does not count
// hides none that does. `quarantines` must outlive the result.
std::map<ItemKey, NewestInQuarantine> NewestOfItems(
    const std::vector<QuarantinedRecords>& quarantines);

// What the log says about the source and the content of a record in quarantine.
struct SourceInLog {
  uint64_t last = 0;  // the source's last record; 0: there is none
  // Its first move to another database or directory since the histories separated; 0: none.
  uint64_t moved = 0;
  // The log has had this content since they separated, or got a newer one before that move.
  bool had_content = false;
};
// Judges an item's newest record in quarantine. `latest` is the item's latest version in the log
// (null: none).
QuarantineStanding StandingOf(const NewestInQuarantine& newest, const v1::ItemVersion* latest,
                              const SourceInLog& log);

using NewestItems = std::map<ItemKey, NewestInQuarantine>;
// The newest record of each item in quarantine, with its standing in the log as `node` holds it.
Result<NewestItems> JudgeQuarantine(const client::LogHandle& handle,
                                    const std::vector<QuarantinedRecords>& quarantines,
                                    client::NodeStubs* node);
// A record that equals its item's newest record has the same standing. Any other is superseded.
QuarantineStanding StandingOfRecord(const v1::Record& record, const NewestItems& items);
// How the records of one quarantine stand in the log.
struct QuarantineSummary {
  std::string node;
  v1::QuarantineEntry entry;
  uint64_t records = 0, present = 0, superseded = 0, missing = 0;
  std::set<std::string> packages = {};
};
QuarantineSummary SummaryOfQuarantine(const QuarantinedRecords& quarantine,
                                      const NewestItems& items);
common::Json RecordsInQuarantine(const std::vector<QuarantinedRecords>& quarantines);

// How many records were appended, were in the log already, stay, and concern only the log itself.
struct ResubmitResult {
  uint64_t appended = 0, present = 0, superseded = 0, control = 0;
  // Those that did not count, or would count for more than they did (replicator/schema/authors.h).
  std::vector<v1::Record> left_out = {};
  std::vector<v1::Record> missing = {};  // see QuarantineStanding
};
Result<ResubmitResult> Resubmit(const client::LogHandle& handle, const QuarantineOptions& options);

}  // namespace kembar::office

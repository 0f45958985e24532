// SPDX-License-Identifier: Apache-2.0
// expiry.h — tells a routine purge of old data from a disaster. In doubt, a loss is no expiry.
//
// Each table must have lost its oldest rows, by one column of dates, of timestamps, or of recent
// seconds or milliseconds since 1970. Nothing may refer to it (references.h). Unless a person has
// accepted its clean-ups, the log must also have all tables completely.
//
// Ordinary work goes on during a clean-up. So one deletion in 50, and at most 20, may be of newer
// rows. As many may be in other tables, or outside the accepted folders.
//
// It reads the log as of the last good recovery point, so an incident never becomes an expiry
// later. It reads all rows of the database, but only if nothing else has spoken against an expiry.
//
// Thread-safety: it uses the reader that it is given.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <unordered_set>
#include <vector>

#include "replicator/schema/incident.h"
#include "tools/common/history/captured.h"
#include "tools/common/history/log_reader.h"
#include "tools/common/incidents/losses.h"

namespace kembar::incidents {

struct ExpiryQuestion {
  Loss loss;
  std::unordered_set<uint64_t> deleted;  // of LossLedger::DeletedDuring
  std::set<std::string> routines = {};   // of IncidentRegistry
  IncidentRules rules = {};
};

// Sets `expiry` and `routine` of an incident that a LossAppraiser has described, and `lost` of an
// expiry. After an error it is no expiry.
Status JudgeExpiry(history::LogReader* log, const ExpiryQuestion& question, Incident* incident);

// Whether a person can accept the clean-ups of a table, as far as the mapping and the schema show.
enum class MemberCleanUp : uint8_t {
  kNoRule,  // the table is neither a package nor a member
  kPossible,
  kNeeded,  // it has packages, files, children, work units or codes
  kNoAges,  // no column can show which rows are the oldest
};
Result<MemberCleanUp> CleanUpOfMember(const history::CapturedDatabase& captured,
                                      const TableName& name);

// `deletions` are those of one package, of any size. Returns the rows among them that an accepted
// clean-up explains: they were older than all rows that their table kept. It reads such a table
// once. A row does not count if its package has lost something else within `together_us`.
Result<std::set<std::string>> FindExpiredRows(history::LogReader* log,
                                              const std::vector<history::Version>& deletions,
                                              int64_t together_us);

}  // namespace kembar::incidents

// SPDX-License-Identifier: Apache-2.0
// audit.h — the capture audit: checks that the log holds the same rows as the running source.
//
// A temporary replication slot gives a snapshot and its LSN. The audit waits until the log has
// passed that LSN. Then the log, as of its newest boundary before the LSN, must equal the snapshot.
//
// Thread-safety: functions use the reader they are given.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "tools/restore/compare.h"

namespace kembar::restore {

// An audit that kembar-agent ran and recorded.
struct RecordedAudit {
  std::string source;
  uint64_t index = 0;
  int64_t time_us = 0;
  std::string payload;  // JSON, see docs/agent.md
};
// Returns the latest audit of `source` (empty: of every source that has an audit).
Result<std::vector<RecordedAudit>> ReadAudits(LogReader* log, const std::string& source);

// The databases that are captured into the log: each should have an audit.
Result<std::set<std::string>> CapturedDatabases(LogReader* log);

// Returns the problems that an audit shows, one text for each table; empty: all is equal. A missing
// field in the audit counts as a problem, too.
std::vector<std::string> TroublesOf(const RecordedAudit& audit);

struct AuditOptions {
  std::string dsn;
  std::string source;  // empty: the newest
  // How long the slot and then the capture may take.
  client::Millis timeout{60'000};
};
struct Audit {
  capture::Lsn lsn = 0;  // of the snapshot
  CompareReport report;
};
// kTimeout: the log did not reach the snapshot in time. That also counts as a failed audit.
Result<Audit> AuditSource(LogReader* log, const AuditOptions& options, const OnProgress& progress);

}  // namespace kembar::restore

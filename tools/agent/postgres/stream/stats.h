// SPDX-License-Identifier: Apache-2.0
// stats.h — the statistics of the source `postgres`, for metrics and alarms.
//
// Thread-safety: values.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "tools/agent/base/component.h"
#include "tools/agent/postgres/rows/capturer.h"
#include "tools/agent/postgres/rows/unseen_deletions.h"
#include "tools/agent/postgres/server/database.h"
#include "tools/agent/postgres/server/harm.h"

namespace kembar::agent {

// A table that should be captured but is not up to date in the log.
struct LeftOutTable {
  std::string why;
  int64_t since_us = 0;
  bool passes = false;  // the cause is temporary, such as a lock: no alarm at first
  Cause cause = {};
};
// A person accepts a table with its reason, so another reason is an alarm again. Nobody can accept
// a cause that passes.
std::string SubjectOf(const std::string& name, const LeftOutTable& table);

// What a person needs to reach the database. The log and its alarms must not have a password.
std::string DsnForPeople(const std::string& dsn);

// A session's first probe of the server proves little.
inline constexpr int64_t kSessionWorksAfterUs = 1'500'000;

struct SourceStats {
  std::string state = "starting";  // "starting", "copying", "streaming", "waiting"
  // Why the last attempt ended. Only progress clears it; a new session alone does not.
  std::string trouble;
  std::string side_trouble;  // why a side job keeps failing, while the stream goes on
  Cause trouble_cause = {}, side_cause = {};
  bool wrong_setup = false;  // an operator must correct the cause of `trouble`

  // Times are microseconds since 1970 UTC; 0: never.
  int64_t started_us = 0;
  int64_t earlier_us = 0;        // when an earlier process has recorded its last whole transaction
  bool log_unread = false;       // the log has not responded yet, so `earlier_us` is not known
  int64_t progress_us = 0;       // when the lag last shrank, or the log was last in sync
  int64_t failing_since_us = 0;  // when it first failed after progress_us
  int64_t caught_up_us = 0;      // the log has all that the server had written at this time
  int64_t captured_us = 0;       // the same, with what is not streamed (recovery_point.h)
  uint64_t position = 0;  // of the source in the log; captured_us relies on the batches up to here
  uint64_t checked_in = 0;  // as in ComponentReport
  // When a table was last copied. Until then, a content may have left its rows unrecorded.
  int64_t copied_us = 0;
  uint64_t rows_estimate = 0;
  bool has_large_objects = false;
  bool history_gap = false;  // as the log has it (history_gap.h)
  bool canary_on = false;
  std::string canary_why_off;
  Cause canary_cause = {};
  // When a canary last reached the log or came as the log has it, or else when the first was
  // written. 0: none is expected.
  int64_t canary_us = 0;
  int64_t server_seen_us = 0;
  int64_t committed_us = 0;  // the commit time of the last transaction in the log

  common::SlotState slot;  // as the session has last read it
  ServerFacts server;      // as the watch has last read them; only NoteServer sets them
  uint64_t lag_bytes = 0;

  CaptureCounts counts;
  uint64_t reconnects = 0;
  uint64_t slots_lost = 0;
  uint64_t reconciliations = 0;
  uint64_t reconciled_rows = 0;  // rows that reconciliations have written or deleted
  uint64_t batches = 0;          // batches that the log has acknowledged

  int64_t audit_us = 0;
  uint64_t audit_differences = 0;  // differences that the last audit found
  uint64_t audit_repaired = 0;     // rows that all audits have repaired
  // By table: the rows of the log that the last audit, or the one that it has followed up, did not
  // find at the server as they were.
  std::map<std::string, uint64_t> audit_replaced;
  std::map<uint64_t, UnseenNote> unseen;  // by their index

  std::map<std::string, LeftOutTable> not_captured;  // by table
  AcceptedGaps accepted;                             // of these tables
  std::string schema_trouble;  // why the schema is not captured; empty: it is captured
  Cause schema_cause = {};
  std::string mapping_mistake;  // what the mapping names and the tables lack; empty: nothing
  std::string waits_for;        // open transactions that delay a copy

  // The highest LSN that the capture has reached. Repeating earlier work is not progress.
  uint64_t reached_lsn = 0;
  uint64_t copy_steps = 0;    // how far the best attempt of the current copy came
  int64_t copy_moved_us = 0;  // when a copy last got on with its rows

  // Adds what the watch has seen at `time_us`. It also measures while no session does.
  void NoteServer(ServerFacts facts, int64_t time_us) {
    constexpr int64_t kSessionIsLateUs = 5'000'000;
    server = std::move(facts);
    if (time_us - server_seen_us < kSessionIsLateUs) return;
    server_seen_us = time_us;
    if (server.confirmed != 0 && server.written > server.confirmed) {
      lag_bytes = server.written - server.confirmed;
    }
  }
  void NoteUnseen(const UnseenDeletions& more, uint64_t index, int64_t now_us);
  void NoteProgress(int64_t now_us) {
    progress_us = now_us;
    failing_since_us = 0;
    trouble.clear();
    trouble_cause = {};
  }
};

// See the other functions of this name in tasks.h.
ComponentReport ReportOf(const SourceStats& stats, const common::PostgresConfig& config,
                         int64_t now_us, MetricsPage* page);

}  // namespace kembar::agent

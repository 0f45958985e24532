// SPDX-License-Identifier: Apache-2.0
// side_jobs.h — schedules the jobs that a session runs beside its stream: their order, and the
// retries after a failure.
//
// Pure.
#pragma once

#include <array>
#include <cstdint>

#include "replicator/base/status.h"
#include "tools/common/settings/agent_config.h"

namespace kembar::agent {

// They run in this order, between two transactions.
enum class SideJob : uint8_t {
  kSnapshot,  // the next step of a copy or of an audit
  kSetBack,   // ends the incident of a server that has turned out to continue the log
  kPoll,      // measures the lag, and advances the recovery point
  kCanary,
  kIncidents,  // notices that a person has closed one, and counts rows that are gone
  kSequences,
  kSql,      // records a finished dump
  kPublish,  // tables that were in use
  kOffice,
  kSchema,  // compares the catalog with the log
  kDump,    // begins one
  kLargeObjects,
  kFlush,  // tells a takeover how much is left
};
inline constexpr size_t kSideJobCount = static_cast<size_t>(SideJob::kFlush) + 1;

struct SessionState {
  int64_t now_ms = 0;
  bool stream_failed = false;
  bool in_transaction = false;  // the log has only a part of one
  bool complete = true;         // the log has all tables as of some transaction
  bool stream_held = false;     // for a snapshot
  bool snapshot_runs = false;
  bool dump_runs = false;        // or waits for the stream
  bool may_be_old_copy = false;  // nothing of this server may be recorded yet
  bool log_has_capacity = true;
  bool watch_is_blind = false;
};

// Whether the stream can go on after a job has failed and has left this situation.
bool SparesStream(const SessionState& after);

class SideJobs {
 public:
  // The start of a session has just compared the schema, so that is due only after a whole period.
  SideJobs(const common::PostgresConfig& config, int64_t now_ms);

  bool IsDue(SideJob job, const SessionState& state) const;
  // The job runs once more, beside its period.
  void Want(SideJob job) { Of(job).wanted = true; }
  void Postpone(SideJob job, int64_t until_ms) { Of(job).not_before_ms = until_ms; }
  void NoteEnded(SideJob job, const Status& result, int64_t began_ms, int64_t now_ms);

  // Wants the jobs that read what the stream lacks, unless they are switched off.
  void WantAllReadings();
  bool OwesReading() const;
  // Whether a job has failed without which no newer recovery point is proven.
  bool HoldsRecoveryPoint() const;
  // Why a job has been failing for so long that a person should know; OK: none has.
  Status Trouble(int64_t now_ms) const;

 private:
  struct Schedule {
    int64_t every_ms = 0;          // 0: only when it is wanted
    int64_t early_ms = INT64_MAX;  // a shorter period at first, which doubles up to `every_ms`
    int64_t due_ms = 0, not_before_ms = 0;
    int64_t space_ms = 0,
            spaced_ms = INT64_MIN;  // its least mean distance, and its next turn by that
    bool wanted = false;
    Status failure;  // these three describe the failures since its last success
    int64_t failing_since_ms = 0, pause_ms = 0;
  };
  Schedule& Of(SideJob job) { return jobs_.at(static_cast<size_t>(job)); }
  const Schedule& Of(SideJob job) const { return jobs_.at(static_cast<size_t>(job)); }

  std::array<Schedule, kSideJobCount> jobs_;
  int64_t rest_until_ms_ = 0;
};

}  // namespace kembar::agent

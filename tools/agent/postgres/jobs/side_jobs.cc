// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/jobs/side_jobs.h"

#include <algorithm>

namespace kembar::agent {
namespace {

constexpr int64_t kRetryFirstMs = 1'000, kRetryLongestMs = 30'000, kRestLongestMs = 5'000;
constexpr int64_t kReportAfterMs = 5'000;
constexpr int64_t kSequencesReportAfterMs = 300'000;  // a migration may lock one for minutes
// Constant DDL must not keep the server busy with dumps and copies. After so many, they are spaced.
constexpr int64_t kUnspacedRuns = 10, kSpaceMaxMs = 10'000;
// An early period is at least so many times as long as the run before it.
constexpr int64_t kEarlyFirstMs = 5'000, kEarlyRestFactor = 20;
constexpr std::array kReadings = {SideJob::kSequences, SideJob::kOffice, SideJob::kSchema,
                                  SideJob::kDump, SideJob::kLargeObjects};

bool Allows(const SessionState& state, SideJob job) {
  using enum SideJob;
  // These take locks, and a guard that cannot probe the server would not see who waits for them.
  if (state.watch_is_blind && (job == kSnapshot || job == kDump)) return false;
  if (job == kSnapshot) return true;
  if (state.stream_held || (job == kDump && state.dump_runs)) return false;
  // The others write records. They do not wait for the stream to be idle: under load, it never is.
  return job <= kCanary || (state.log_has_capacity && !state.may_be_old_copy);
}

}  // namespace

bool SparesStream(const SessionState& after) {
  return !after.stream_failed && !after.in_transaction && after.complete;
}

SideJobs::SideJobs(const common::PostgresConfig& config, int64_t now_ms) {
  using enum SideJob;
  Of(kPoll).every_ms = Of(kIncidents).every_ms = 2'000;
  Of(kPublish).every_ms = 3'000;
  Of(kCanary).every_ms = config.canary_every_s * 1'000;
  Of(kSequences).every_ms = config.sequences_every_s * 1'000;
  Of(kLargeObjects).every_ms = config.large_objects_every_s * 1'000;
  // A reading counts for the log only if it is later than the first scan of each directory
  // (CaptureReport::departed_us). Another agent may make that scan, so its end is not known here.
  Of(kLargeObjects).early_ms = kEarlyFirstMs;
  Of(kDump).space_ms = Of(kSnapshot).space_ms =
      std::min(config.schema_check_every_s > 0 ? config.schema_check_every_s * 500 : kSpaceMaxMs,
               kSpaceMaxMs);
  for (const SideJob job : {kOffice, kSchema, kDump}) {
    Of(job).every_ms =
        (job == kDump ? config.schema_dump_every_s : config.schema_check_every_s) * 1'000;
    Of(job).due_ms = now_ms + Of(job).every_ms;
  }
}

bool SideJobs::IsDue(SideJob job, const SessionState& state) const {
  if (job == SideJob::kSnapshot && state.snapshot_runs) return true;  // the stream may wait for it
  const Schedule& one = Of(job);
  const int64_t now_ms = state.now_ms;
  if (!one.wanted && (one.every_ms == 0 || now_ms < one.due_ms)) return false;
  return now_ms >= std::max({one.not_before_ms, one.spaced_ms, rest_until_ms_}) &&
         Allows(state, job);
}

void SideJobs::NoteEnded(SideJob job, const Status& result, int64_t began_ms, int64_t now_ms) {
  Schedule& one = Of(job);
  if (one.failure.ok()) one.failing_since_ms = now_ms;
  // A token bucket: kUnspacedRuns runs may come at once, and then one for each `space_ms`.
  one.spaced_ms =
      std::max(one.spaced_ms, now_ms - (kUnspacedRuns - 1) * one.space_ms) + one.space_ms;
  one.failure = result;
  one.wanted = !result.ok();
  if (result.ok()) {
    // An extra run, which was only wanted, leaves the period as it is.
    if (began_ms >= one.due_ms) {
      const int64_t period_ms =
          std::min(one.every_ms, std::max(one.early_ms, kEarlyRestFactor * (now_ms - began_ms)));
      one.due_ms = now_ms + period_ms;
      one.early_ms = 2 * period_ms;
    }
    one.pause_ms = 0;
    return;
  }
  // The job may have waited for a lock whose holder waits for the stream. So the stream gets as
  // much time for itself, and then the other jobs have their turn.
  rest_until_ms_ = now_ms + std::min(now_ms - began_ms, kRestLongestMs);
  one.pause_ms = std::clamp(2 * one.pause_ms, kRetryFirstMs, kRetryLongestMs);
  one.not_before_ms = now_ms + (now_ms - began_ms) + one.pause_ms;
}

void SideJobs::WantAllReadings() {
  for (const SideJob job : kReadings) {
    if (Of(job).every_ms > 0) Want(job);
  }
}

bool SideJobs::OwesReading() const {
  return std::ranges::any_of(kReadings, [this](SideJob job) { return Of(job).wanted; });
}

// An awaited copy and unread large objects hold it by themselves (recovery_point.h).
bool SideJobs::HoldsRecoveryPoint() const {
  return !Of(SideJob::kSchema).failure.ok() || !Of(SideJob::kSql).failure.ok();
}

Status SideJobs::Trouble(int64_t now_ms) const {
  for (const Schedule& one : jobs_) {
    const int64_t after_ms =
        &one == &Of(SideJob::kSequences) ? kSequencesReportAfterMs : kReportAfterMs;
    if (!one.failure.ok() && now_ms - one.failing_since_ms >= after_ms) return one.failure;
  }
  return {};
}

}  // namespace kembar::agent

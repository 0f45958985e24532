// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/jobs/progress_jobs.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "node/service/clock.h"
#include "node/service/log.h"
#include "replicator/log/epoch_history.h"

namespace kembar::agent {

// Takes what the log has acknowledged into the statistics, and returns it.
LogWriter::Progress ProgressJobs::CountAcknowledged() {
  LogWriter::Progress log = stream_.progress();
  if (std::exchange(logged_canary_us_, log.canary_us) != log.canary_us) {
    stats_.canary_us = log.canary_us;
  }
  if (log.committed_us != 0) stats_.committed_us = log.committed_us;
  stats_.batches = earlier_batches_ + log.batches;
  return log;
}

// Measures how far the log is behind the server, and publishes all statistics.
Status ProgressJobs::PollServer() {
  const int64_t now_us = WallUs();
  const Lsn acknowledged = stream_.progress().boundary;
  ASSIGN_OR_RETURN(const std::optional<common::SlotState> slot, database_.ReadSlot());
  if (!slot || !slot->lost_by.empty()) {
    const Msg why = slot ? Msg("the server has removed WAL that it needs ({})", {slot->lost_by})
                         : Msg("it is gone");
    return stream_.Fail({Code::kUnavailable, Msg("slot {} is lost: {}", {postgres_.slot, why})});
  }
  if (std::exchange(synchronous_, slot->synchronous) != slot->synchronous)
    jobs_.Want(SideJob::kOffice);
  if (IsCanaryRetryDue()) jobs_.Want(SideJob::kCanary);
  stats_.slot = *slot;
  stats_.server_seen_us = now_us;
  if (!slot->synchronous) stream_.NoteUnawaited(acknowledged);
  if (stream_.Confirmable() < acknowledged) {
    // Nothing tells this session when the mirror has those records. The next one waits for that.
    return stream_.Fail({Code::kUnavailable, Msg("synchronous commits wait for the mirror")});
  }
  RETURN_IF_ERROR(CheckEpoch());
  const LogWriter::Progress log = CountAcknowledged();

  // When no batch is in flight, everything before `stream_.covered()` is in the log.
  const Lsn logged =
      stream_.complete() ? std::max(acknowledged, stream_.confirmed()) : stream_.confirmed();
  const Lsn safe = log.waiting == 0 ? std::max(stream_.covered(), logged) : logged;
  const bool in_sync = safe >= slot->written;
  if (in_sync) context_->watch.NoteStreamMoved();
  stats_.lag_bytes = in_sync ? 0 : slot->written - safe;
  // Under load, the server is always ahead. So measure when we pass an earlier position of it.
  const bool caught_up = in_sync || (target_us_ != 0 && safe >= target_wal_);
  if (caught_up) stats_.caught_up_us = in_sync ? now_us : target_us_;
  // Progress clears the last error. A session that has only just begun may fail in the same way.
  const bool on_trial =
      !stats_.trouble.empty() && std::abs(now_us - context_->began_us) <= kSessionWorksAfterUs;
  if ((caught_up || safe > stats_.reached_lsn) && !on_trial) stats_.NoteProgress(now_us);
  stats_.reached_lsn = std::max(stats_.reached_lsn, safe);
  if (caught_up || target_us_ == 0) {
    target_wal_ = slot->written;
    target_us_ = now_us;
  }
  RETURN_IF_ERROR(
      AdvanceRecoveryPoint({.time_us = now_us, .written = slot->written, .covered = safe}));
  context_->Publish();
  return in_sync ? Status::Ok() : stream_.AskServer();
}

// Each batch continues the one before it, so an acknowledgement proves that the log has them all.
// An idle session must ask. It begins again if its primary was replaced, which may still take
// records.
Status ProgressJobs::CheckEpoch() {
  const LogWriter::Progress log = stream_.progress();
  stats_.checked_in = std::max(stats_.checked_in, log.epoch);
  const uint64_t epoch = context_->epoch;
  if (epoch <= stats_.checked_in || log.waiting > 0) return {};
  if (SamePrimary(epoch, stats_.checked_in)) {
    ASSIGN_OR_RETURN(const SourceCursor cursor, log_.ReadCursor());
    if (cursor.position == log.position) {
      stats_.checked_in = epoch;
      return {};
    }
  }
  return stream_.Fail({Code::kUnavailable, Msg("the log is in epoch {}, not in {}",
                                               {EpochText(epoch), EpochText(stats_.checked_in)})});
}

Status ProgressJobs::AdvanceRecoveryPoint(CaptureRecoveryPoint::Sample sample) {
  ASSIGN_OR_RETURN(sample.confirmed_us, schema_.Watch(sample.time_us));
  ASSIGN_OR_RETURN(
      const postgres::Value object,
      database_.connection()->QueryValue("SELECT 1 FROM pg_largeobject_metadata LIMIT 1"));
  stats_.has_large_objects = sample.has_large_objects =
      object && postgres_.large_objects_every_s != 0;
  const LogWriter::Progress log = stream_.progress();
  stats_.position = log.position;
  sample.batches_acknowledged = log.batches;
  sample.batches_sent = log.batches + log.waiting;
  // An earlier process may have copied a table just before it ended. A clock may be set back.
  stats_.copied_us =
      std::min(stats_.copied_us != 0 ? stats_.copied_us : stats_.started_us, sample.time_us);
  stats_.captured_us = shared_.recovery_point.Advance(sample).value_or(stats_.captured_us);
  return {};
}

// Switches the canary on, or off because of the error.
void ProgressJobs::SetCanary(const Status& status) {
  constexpr int64_t kRetryCanaryMs = 4'000;
  stats_.canary_on = status.ok();
  stats_.canary_cause = status.cause();
  canary_retry_ms_ = MonoMs() + kRetryCanaryMs;
  const bool is_new = std::exchange(stats_.canary_why_off, status.message()) != status.message();
  if (!status.ok() && is_new) LogWarning("source={} no canary: {}", source_, status.ToString());
}

bool ProgressJobs::IsCanaryRetryDue() const {
  return postgres_.canary_every_s > 0 && !stats_.canary_on && MonoMs() >= canary_retry_ms_;
}

// The right may be back, or the table that was dropped can be made again.
Status ProgressJobs::RetryCanary() {
  Status status = database_.RestoreCanary();
  if (status.ok()) status = database_.WriteCanary(/*echo=*/false);
  if (database_.connection()->is_lost()) return status;
  SetCanary(status);
  if (!status.ok()) return {};
  LogInfo("source={} the canary is written again", source_);
  stats_.canary_us = WallUs();
  stream_.NoteCanary();
  return {};
}

// If it does not, a canary must try to get there, so that this agent raises its own alarms.
bool ProgressJobs::LogTakesRecords() {
  const Result<v1::StatusResponse> primary = log_.PrimaryStatus();
  if (!primary.ok()) return false;
  const v1::LogStatus& log = primary->logs(0);
  return log.trouble().empty() &&
         (log.state() == v1::LOG_STATE_PROTECTED || log.state() == v1::LOG_STATE_SOLO);
}

Status ProgressJobs::Canary() {
  if (!stats_.canary_on) return IsCanaryRetryDue() ? RetryCanary() : Status();
  if (stats_.canary_us == 0) stats_.canary_us = WallUs();
  const LogWriter::Progress log = stream_.progress();
  const uint64_t batches = log.batches + log.waiting;
  // An echo rewrites the row unchanged. It tests the stream, and costs no record in the log.
  const bool echo = !stats_.slot.synchronous && log.waiting == 0 &&
                    canary_pace_.EchoIsEnough(MonoMs(), batches) && LogTakesRecords();
  Status status = database_.WriteCanary(echo);
  if (status.ok() && !echo) canary_pace_.NoteRenewed(MonoMs(), batches);
  if (status.ok()) stream_.NoteCanary();
  // The table is locked, or somebody dropped or changed it: that must not stop the capture.
  if (status.ok() || status.code() == Code::kTimeout) return {};
  if (status.code() != Code::kDenied) return status;
  SetCanary(status);
  return {};
}

// A person waits for the last row. The stream lacks sequences, large objects and the schema, so
// these are read now, whatever their periods are.
Status ProgressJobs::Flush() {
  // A commit that does not wait for the disk is written within this time.
  constexpr int64_t kWrittenUs = 700'000;
  const int64_t asked_us = context_->writer->flush_us();
  if (asked_us == 0) return {};
  if (std::exchange(flush_us_, asked_us) != asked_us) jobs_.WantAllReadings();
  const bool done = !jobs_.OwesReading() && !schema_.OwesDumpSince(asked_us) &&
                    state_.pending.empty() && stats_.caught_up_us >= asked_us + kWrittenUs;
  if (done) RETURN_IF_ERROR(stream_.WaitIdle());
  // Only 0 means "done", hence the 1. The rest just shows progress, so its units may be mixed.
  context_->writer->Flushed(asked_us, done ? 0 : 1 + stats_.lag_bytes + state_.pending.size());
  return {};
}

}  // namespace kembar::agent

// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/session.h"

#include <functional>
#include <utility>

#include "node/service/clock.h"
#include "node/service/log.h"
#include "tools/common/client/failure_cause.h"
#include "tools/common/postgres/login_errors.h"

namespace kembar::agent {

Status Session::Loop() {
  stream_.capturer.before_change = [this](bool harms) { return schema_.BeforeChange(harms); };
  stream_.capturer.note_suspect = std::bind_front(&UnseenDeletionsJob::RecordSuspect, &unseen_);
  while (true) {
    const Status alive = stream_.Tick();
    if (stop_.stop_requested()) break;
    RETURN_IF_ERROR(alive);
    if (!batches_.in_transaction) RETURN_IF_ERROR(Boundary());
    RETURN_IF_ERROR(Next());
  }
  stream_.Stop();
  return {};
}

// Handles at most one message. A snapshot must enter the log at its own LSN, so no transaction may
// begin while it holds the stream.
Status Session::Next() {
  if (snapshots_.HoldsStream()) {
    context_->wakeup.Wait(50);
    return {};
  }
  if (!held_) {
    ASSIGN_OR_RETURN(held_, stream_.Receive(snapshots_.runs() ? 50 : 500));
    if (!held_) return {};
  }
  // Receiving may have advanced the stream to the snapshot's LSN. The message then stays in held_.
  if (std::holds_alternative<postgres::BeginMessage>(*held_) && snapshots_.HoldsStream()) return {};
  return stream_.Handle(*std::exchange(held_, std::nullopt));
}

// Does all work other than streaming. It runs between transactions.
Status Session::Boundary() {
  stream_.NoteBoundary();
  SessionState situation = CurrentState();
  for (size_t index = 0; index < kSideJobCount; ++index) {
    const auto job = static_cast<SideJob>(index);
    if (!jobs_.IsDue(job, situation)) continue;
    RETURN_IF_ERROR(RunJob(job));
    situation = CurrentState();
  }
  return situation.stream_held ? Status() : stream_.AdvanceIdle();
}

// Also schedules the jobs for which work has arrived.
SessionState Session::CurrentState() {
  if (snapshots_.HasWork()) jobs_.Want(SideJob::kSnapshot);
  if (ends_set_back_) jobs_.Want(SideJob::kSetBack);
  if (schema_.CanTakeSchema()) jobs_.Want(SideJob::kSql);
  if (schema_.HasPublished()) jobs_.Want(SideJob::kPublish);
  if (context_->schema_wanted.exchange(false) || schema_.HasConfirmedHiddenCommit())
    jobs_.Want(SideJob::kSchema);
  if (context_->writer->flush_us() != 0) jobs_.Want(SideJob::kFlush);
  return {.now_ms = MonoMs(),
          .stream_failed = !stream_.failure().ok(),
          .in_transaction = batches_.in_transaction,
          .complete = stream_.complete(),
          .stream_held = held_ || snapshots_.HoldsStream(),
          .snapshot_runs = snapshots_.runs(),
          .dump_runs = schema_.HasDump() || snapshots_.BringsDump(),
          .may_be_old_copy = ends_set_back_,
          .log_has_capacity = stream_.progress().HasCapacity(),
          .watch_is_blind = context_->watch.ForReader().stop_requested()};
}

// A failed job is retried with backoff (SideJobs), and the stream goes on. An error is returned,
// and ends the session, only if the stream cannot.
Status Session::RunJob(SideJob job) {
  const int64_t began_ms = MonoMs();
  Status result = DoJob(job);
  if (job == SideJob::kSnapshot && snapshots_.runs()) return result;  // it has not ended
  if (!result.ok()) {
    if (!SparesStream(CurrentState())) return result;
    LogWarning("source={} a side job is repeated later: {}", source_, result.ToString());
    stream_.Reconnect();
    RETURN_IF_ERROR(batches_.Flush());
  }
  jobs_.NoteEnded(job, result, began_ms, MonoMs());
  const Status failure = jobs_.Trouble(MonoMs());
  const std::string error = failure.ok() ? "" : postgres::BriefLoginError(failure).ToString();
  stats_.side_cause = client::CauseOf(failure);
  if (std::exchange(stats_.side_trouble, error) != error) context_->Publish();
  return stream_.failure();
}

Status Session::DoJob(SideJob job) {
  switch (job) {
    case SideJob::kSnapshot: return snapshots_.Step();
    case SideJob::kSetBack: return EndSetBack();
    case SideJob::kPoll: return progress_.PollServer();
    case SideJob::kCanary: return progress_.Canary();
    case SideJob::kIncidents: RETURN_IF_ERROR(vanished_.PollVanished()); return unseen_.Poll();
    case SideJob::kSequences: return schema_.Sequences();
    case SideJob::kSql: return schema_.TakeSchema();
    case SideJob::kPublish: return schema_.PublishBusyTables();
    case SideJob::kOffice: return office_.RecordOffice();
    case SideJob::kSchema: return schema_.CheckSchema();
    case SideJob::kDump: schema_.BeginDump(); break;
    case SideJob::kLargeObjects: return large_objects_.LargeObjects();
    case SideJob::kFlush: return progress_.Flush();
  }
  return {};
}

}  // namespace kembar::agent

// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/stream/change_stream.h"

#include <cstdlib>

#include "node/service/clock.h"
#include "node/service/log.h"
#include "replicator/base/cause.h"
#include "tools/common/postgres/ownership.h"

namespace kembar::agent {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr seconds kFeedbackEvery{5};          // wal_sender_timeout is a minute
constexpr milliseconds kFeedbackPause{1};     // the least time between confirmations
constexpr seconds kAdvanceEvery{60};          // how often AdvanceIdle writes a marker
constexpr Lsn kAdvanceBytes = Lsn{16} << 20;  // it also writes one after this much WAL
constexpr milliseconds kAskEvery{100};
constexpr seconds kShutdownWait{10};

}  // namespace

void ChangeStream::Continue(const Marker& logged, Lsn slot_confirmed) {
  complete_ = true;
  batches.ended = logged;
  // The stream starts at the slot's position. The server sends again what the log holds beyond it.
  if (slot_confirmed < logged.lsn) capturer.ExpectResent();
}

Status ChangeStream::Start(const SourceCursor& cursor) {
  writer_.emplace(log, cursor, &context_->wakeup);
  if (complete_) confirmed_ = Confirmable();
  RETURN_IF_ERROR(NoteStreamFailure(connection->Start(postgres_.slot, postgres_.publication)));
  if (complete_ && cursor.marker.stream == capture::Continuity::kUnbroken) {
    // A copy was interrupted. It ends here, and its tables are still marked in the log.
    batches.open.marker = cursor.marker;
    ++batches.open.marker.part;
    RETURN_IF_ERROR(batches.End(true));
  } else if (complete_ && cursor.marker.last) {
    // The memory of rows equals the log here, so the next session can rewind to this point.
    context_->state.undo.Mark(0, cursor.marker);
    context_->state.undo.Settle(0, log.as_of());
  }
  return {};
}

// The server later sends again what was not confirmed.
void ChangeStream::Stop() {
  const auto deadline = Clock::now() + kShutdownWait;
  while (!Idle() && progress().status.ok() && Clock::now() < deadline) {
    context_->wakeup.Wait(50);
  }
  const Status feedback = Feedback(true);
  if (!feedback.ok()) LogWarning("source={} {}", source_, feedback.ToString());
  LogInfo("source={} stopped at {}, {}", source_, capture::FormatLsn(confirmed_),
          Idle() ? "everything acknowledged" : "the rest is sent again");
}

// A server that shuts down waits until all that it has sent is confirmed. On a slow link that can
// take hours, so the session ends, also in the middle of a transaction.
Status ChangeStream::CheckMayGoOn() const {
  RETURN_IF_ERROR(failure_);
  if (context_->shutdowns != earlier_shutdowns_) return {Code::kUnavailable, kServerShutsDown};
  if (!context_->writer->holds())
    return {Code::kUnavailable,
            Msg("this agent was told to stop, or another one has taken the source")};
  if (stop_.stop_requested()) return {Code::kCancelled, Msg("stopping")};
  return progress().status;
}

// Reports to the server what the log has. A confirmable boundary is reported at once,
// because a commit may be waiting for it.
Status ChangeStream::Feedback(bool now) {
  const Lsn acknowledged = Confirmable();
  const auto time = Clock::now();
  const bool moved = complete_ && acknowledged > confirmed_;
  const bool due = now || reply_wanted_ || time - feedback_at_ >= kFeedbackEvery ||
                   (moved && time - feedback_at_ >= kFeedbackPause);
  if (!due) return {};
  if (moved) {
    confirmed_ = acknowledged;
    context_->stream_failure.clear();
    context_->watch.NoteStreamMoved();
  }
  RETURN_IF_ERROR(connection->SendStatus(std::max(covered_, confirmed_), confirmed_, now));
  feedback_at_ = time;
  reply_wanted_ = false;
  return {};
}

void ChangeStream::NoteBoundary() {
  if (!complete_ || !batches.ended.last || !batches.open.drafts.empty()) return;
  const LogWriter::Progress sent = progress();
  context_->state.undo.Mark(sent.batches + sent.waiting, batches.ended);
  if (sent.batches > 0) context_->state.undo.Settle(sent.batches, sent.index);
}

// Confirms WAL that has no captured changes. Otherwise the server would keep it for ever, and
// commits that changed no captured table would wait. A marker is written to the log first, because
// a slot that is ahead of the log always means that changes were lost.
Status ChangeStream::AdvanceIdle() {
  const Lsn boundary = batches.ended.lsn;
  if (covered_ <= boundary || !Idle()) return {};
  const bool due = stats_.slot.synchronous || covered_ - boundary >= kAdvanceBytes ||
                   Clock::now() - advanced_at_ >= kAdvanceEvery;
  if (!due) return {};
  RETURN_IF_ERROR(capturer.VerifyResent());
  advanced_at_ = Clock::now();
  batches.ended = {.lsn = covered_};
  return batches.EndOutsideTransaction();
}

// When the stream is empty, the session sends what it has and rests. The next transactions gather
// in the socket, and wake no thread. It does not rest if a commit waits for it. Nor does it after
// an old transaction: then the server is behind, and a full socket would hold it up.
bool ChangeStream::MayRest() const {
  if (unsent_commit_us_ == 0 || batches.in_transaction || stats_.slot.synchronous) return false;
  return std::chrono::microseconds(std::abs(WallUs() - unsent_commit_us_)) < LogWriter::kGatherFor;
}

// Notices a slot that can never get past its position. Returns `status`.
Status ChangeStream::NoteStreamFailure(Status status) {
  if (status.ok()) return status;
  const std::string sqlstate = connection->sqlstate();
  // The server calls WAL that it cannot decode an internal error. Such an error may also pass.
  const bool repeats =
      std::exchange(context_->stream_failure, status.message()) == status.message();
  // Only these parts of the server read what belongs to the slot. An error of another part, such as
  // a plugin that does not load, would meet a new slot too.
  constexpr std::string_view kReaders[] = {"walsender.c", "xlogutils.c", "reorderbuffer.c",
                                           "snapbuild.c"};
  // 58P01: a file is missing. The next session replaces the slot, after it has noted in the log
  // that this server may have lost commits.
  if (std::ranges::contains(kReaders, connection->error_origin()) &&
      (sqlstate == "58P01" || (repeats && sqlstate.starts_with("XX"))))
    context_->wal_gone = true;
  if (sqlstate != "42704") return status;
  // The publication did not exist at the position that the server decodes.
  connection.reset();
  LogError("source={} slot {} can't be read: {}; it is created again", source_, postgres_.slot,
           status.ToString());
  RETURN_IF_ERROR(
      postgres::DropSlot(database.connection(), postgres_.slot, {postgres_.slot}).status());
  return status;
}

Result<std::optional<postgres::PgMessage>> ChangeStream::Receive(int timeout_ms) {
  if (complete_ && Confirmable() > confirmed_) timeout_ms = 1;
  const bool may_rest = MayRest();
  if (may_rest) timeout_ms = 0;
  Result<std::optional<postgres::PgMessage>> event =
      connection->Receive(timeout_ms, context_->wakeup.fd());
  RETURN_IF_ERROR(NoteStreamFailure(event.status()));
  if (!*event) {
    if (may_rest) {
      writer_->Expedite();
      unsent_commit_us_ = 0;
      client::WaitUnlessStopped(stop_, Clock::now() + LogWriter::kGatherFor);
    }
    context_->wakeup.Wait(0);
  } else if (const auto* begin = std::get_if<postgres::BeginMessage>(&**event)) {
    covered_ = std::max(covered_, begin->commit_lsn);
    unsent_commit_us_ = begin->committed_us;
  } else if (const auto* keepalive = std::get_if<postgres::KeepaliveMessage>(&**event)) {
    if (!batches.in_transaction) covered_ = std::max(covered_, keepalive->end);
    reply_wanted_ = reply_wanted_ || keepalive->reply_wanted;
    event->reset();
  }
  return event;
}

Status ChangeStream::Handle(const postgres::PgMessage& message) {
  const uint64_t echoes = stats_.counts.echoes;
  RETURN_IF_ERROR(capturer.Handle(message));
  if (stats_.counts.echoes != echoes) stats_.canary_us = WallUs();
  covered_ = std::max(covered_, capturer.handled());
  return {};
}

Status ChangeStream::Tick() {
  RETURN_IF_ERROR(Fail(CheckMayGoOn()));
  return Fail(Feedback(false));
}

Status ChangeStream::AskServer() {
  return Clock::now() - feedback_at_ >= kAskEvery ? Fail(Feedback(true)) : Status();
}

Status ChangeStream::Fail(Status status) {
  if (failure_.ok()) failure_ = status;
  return status;
}

void ChangeStream::Reconnect() {
  if (!database.connection()->is_lost() || Clock::now() < connect_at_) return;
  const Clock::time_point began = Clock::now();
  const Status connected = database.Connect();
  if (connected.ok()) return;
  if (connected.code() != Code::kUnavailable || connected.cause() == Cause::kServerDown)
    failure_ = connected;
  LogWarning("source={} {}", source_, connected.ToString());
  connect_at_ = Clock::now() + 3 * (Clock::now() - began) + seconds(1);  // a login may hang
}

Status ChangeStream::WaitIdle() {
  writer_->Expedite();
  while (!Idle()) {
    RETURN_IF_ERROR(Tick());
    context_->wakeup.Wait(100);
  }
  log.ReadAsOf(progress().index);
  return progress().status;
}

Status ChangeStream::Emit(Batch batch) {
  // A marker without an xid belongs to a reconciliation.
  const bool copies = on_copy && batch.marker.xid == 0 && !batch.marker.last;
  const auto has_capacity = [&] {
    const LogWriter::Progress sent = progress();
    return sent.HasCapacity() &&
           (!copies || copy_window_.HasCapacity(MonoMs(), sent.waiting_bytes, batch.bytes));
  };
  while (!has_capacity()) {
    RETURN_IF_ERROR(Tick());
    context_->wakeup.Wait(100);
  }
  RETURN_IF_ERROR(Tick());
  if (copies) on_copy();
  copy_window_.NoteSent(batch.bytes);
  in_flight_.NoteWaiting(progress().waiting);
  in_flight_.NoteSent(batch.drafts);
  batch.synchronous = stats_.slot.synchronous;
  writer_->Push(std::move(batch));
  return {};
}

Result<std::optional<std::string>> ChangeStream::CurrentPayload(const std::string& package,
                                                                const std::string& item) {
  // Both numbers must come from one reading. Otherwise a batch could be in neither of them.
  const LogWriter::Progress sent = progress();
  in_flight_.NoteWaiting(sent.waiting);
  log.ReadAsOf(sent.index);
  RETURN_IF_ERROR(in_flight_.MayHave(item) ? WaitIdle() : sent.status);
  return log.Get(package, item);
}

Status ChangeStream::List(history::ListQuery query, const history::LogReader::EachVersion& each) {
  RETURN_IF_ERROR(WaitIdle());
  return log.List(std::move(query), [&](history::Version version) {
    RETURN_IF_ERROR(Tick());
    return each(std::move(version));
  });
}

// The capturer takes a failed probe for a change.
template <class T>
Result<T> ChangeStream::NoteProbeResult(Result<T> answer) {
  if (answer.ok()) return answer;
  LogWarning("source={} a table counts as changed: {}", source_, answer.status().ToString());
  Reconnect();
  return answer;
}

Result<std::optional<TableShape>> ChangeStream::VisibleShape(uint32_t oid) {
  ASSIGN_OR_RETURN(const auto tables, NoteProbeResult(postgres::ListTables(database.connection())));
  const auto table = std::ranges::find(tables, oid, &postgres::TableInfo::oid);
  return table == tables.end() ? std::nullopt : std::optional(table->shape);
}

Result<bool> ChangeStream::IsHeldBy(uint32_t oid, uint32_t xid) {
  ASSIGN_OR_RETURN(const postgres::Value held,
                   NoteProbeResult(database.connection()->QueryValue(
                       "SELECT 1 FROM pg_locks WHERE granted GROUP BY virtualtransaction"
                       " HAVING bool_or(relation = $1::oid AND mode = 'AccessExclusiveLock')"
                       " AND bool_or(transactionid::text = $2)",
                       {std::to_string(oid), std::to_string(xid)})));
  return held.has_value();
}

Result<bool> ChangeStream::MayDiffer(const capture::TableIdentity& table) {
  ASSIGN_OR_RETURN(
      const postgres::Value same,
      NoteProbeResult(database.connection()->QueryValue(
          "SELECT 1 FROM pg_class WHERE oid = $1::oid AND relfilenode = $2::oid AND relnatts = "
          "$3::int",
          {std::to_string(table.table), std::to_string(table.file), std::to_string(table.width)})));
  return !same;
}

}  // namespace kembar::agent

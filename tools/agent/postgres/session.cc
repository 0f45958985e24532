// SPDX-License-Identifier: Apache-2.0
// session.cc — see session.h: the loop, the feedback to the server, and the calls of the capturer.
#include "tools/agent/postgres/session.h"

#include <cstdlib>

#include "node/service/clock.h"
#include "node/service/log.h"

namespace kembar::agent {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr seconds kFeedbackEvery{5};          // wal_sender_timeout is a minute
constexpr milliseconds kFeedbackPause{1};     // the least time between confirmations
constexpr seconds kAdvanceEvery{60};          // how often AdvanceIdle writes a marker
constexpr Lsn kAdvanceBytes = Lsn{16} << 20;  // it also writes one after this much WAL
constexpr seconds kShutdownWait{10};

}  // namespace

// A server that shuts down waits until all that it has sent is confirmed. On a thin line that can
// take hours, so the session ends, also in the middle of a transaction.
Status Session::CheckMayGoOn() const {
  if (context_->shutdowns != earlier_shutdowns_) return {Code::kUnavailable, kServerShutsDown};
  RETURN_IF_ERROR(CheckStillWriter());
  return writer_->progress().status;
}

Status Session::Loop() {
  while (!stop_.stop_requested()) {
    RETURN_IF_ERROR(CheckMayGoOn());
    RETURN_IF_ERROR(Feedback(false));
    if (!batches_.in_transaction) RETURN_IF_ERROR(Boundary());
    RETURN_IF_ERROR(Next());
  }
  // Wait for the batches in flight. The server later sends again what was not confirmed.
  const auto deadline = Clock::now() + kShutdownWait;
  while (!Idle() && writer_->progress().status.ok() && Clock::now() < deadline) {
    context_->wakeup.Wait(50);
  }
  const Status told = Feedback(true);
  if (!told.ok()) LogWarning("source={} {}", source_, told.ToString());
  LogInfo("source={} stopped at {}, {}", source_, capture::FormatLsn(confirmed_),
          Idle() ? "everything acknowledged" : "the rest is sent again");
  return {};
}

// Reports to the server what the log has committed. An acknowledged boundary is reported at once,
// because a commit may be waiting for it.
Status Session::Feedback(bool now) {
  const Lsn acknowledged = writer_->progress().boundary;
  const auto time = Clock::now();
  const bool moved = complete_ && acknowledged > confirmed_;
  const bool due = now || reply_wanted_ || time - feedback_at_ >= kFeedbackEvery ||
                   (moved && time - feedback_at_ >= kFeedbackPause);
  if (!due) return {};
  if (moved) confirmed_ = acknowledged;
  if (moved) context_->stream_failure.clear();
  RETURN_IF_ERROR(stream_->SendStatus(std::max(covered_, confirmed_), confirmed_, now));
  feedback_at_ = time;
  reply_wanted_ = false;
  return {};
}

// Does all work other than streaming. It runs between transactions.
Status Session::Boundary() {
  if (complete_ && batches_.ended.last && batches_.open.drafts.empty()) {
    const LogWriter::Progress log = writer_->progress();
    state_.undo.Mark(log.batches + log.waiting, batches_.ended);
    if (log.batches > 0) state_.undo.Settle(log.batches, log.index);
  }
  if (Status used = snapshot_ ? AdvanceSnapshot() : Status(); !used.ok()) {
    if (batches_.in_transaction || !snapshot_ || !HasLetGo()) return used;
    LogInfo("source={} the snapshot is dropped: {}", source_, used.ToString());
    if (snapshot_->purpose == Purpose::kCompare) context_->audit_wanted = true;
    capturer_.NoteTouches(nullptr);
    snapshot_.reset();
  }
  if (!snapshot_) RETURN_IF_ERROR(PlanSnapshot());
  if (held_ || HoldsStream()) return {};
  RETURN_IF_ERROR(Periodic());
  return AdvanceIdle();
}

// Confirms WAL that has no captured changes. Otherwise the server would keep it for ever, and
// commits that changed no captured table would wait. A marker is written to the log first, because
// a slot that is ahead of the log always means that changes were lost.
Status Session::AdvanceIdle() {
  const Lsn boundary = batches_.ended.lsn;
  if (covered_ <= boundary || !Idle()) return {};
  const bool due = stats_.slot.synchronous || covered_ - boundary >= kAdvanceBytes ||
                   Clock::now() - advanced_at_ >= kAdvanceEvery;
  if (!due) return {};
  RETURN_IF_ERROR(capturer_.VerifyResent());
  advanced_at_ = Clock::now();
  batches_.ended = {.lsn = covered_};
  return batches_.EndAside();
}

// When the stream is empty, the session sends what it has and rests. The next transactions gather
// in the socket, and wake no thread. It does not rest if a commit waits for it. Nor does it after
// an old transaction: then the server is behind, and a full socket would hold it up.
bool Session::MayRest() const {
  if (unsent_commit_us_ == 0 || batches_.in_transaction || stats_.slot.synchronous) return false;
  return std::chrono::microseconds(std::abs(WallUs() - unsent_commit_us_)) < LogWriter::kGatherFor;
}

// Notices a slot that can never get past its position. Returns `status`.
Status Session::NoteStreamFailure(Status status) {
  if (status.ok()) return status;
  const std::string sqlstate = stream_->sqlstate();
  // The server calls WAL that it cannot decode an internal error. Such an error may also pass.
  const bool repeats =
      std::exchange(context_->stream_failure, status.message()) == status.message();
  // That slot stays until the log has noted the doubt about this server.
  if (sqlstate == "58P01" || (repeats && sqlstate.starts_with("XX"))) context_->wal_gone = true;
  if (sqlstate != "42704") return status;
  // The publication did not exist at the position that the server decodes.
  stream_.reset();
  LogError("source={} slot {} can't be read: {}; it is created again", source_, postgres_.slot,
           status.ToString());
  RETURN_IF_ERROR(database_.DropSlot());
  return status;
}

Status Session::Next() {
  if (held_ && !HoldsStream()) return Handle(*std::exchange(held_, std::nullopt));
  if (held_ || HoldsStream()) {
    context_->wakeup.Wait(50);
    return Status::Ok();
  }
  int timeout_ms = snapshot_ ? 50 : 500;
  if (complete_ && writer_->progress().boundary > confirmed_) timeout_ms = 1;
  const bool may_rest = MayRest();
  if (may_rest) timeout_ms = 0;
  Result<std::optional<postgres::PgMessage>> event =
      stream_->Receive(timeout_ms, context_->wakeup.fd());
  RETURN_IF_ERROR(NoteStreamFailure(event.status()));
  if (*event) return OnMessage(**std::move(event));
  if (may_rest) {
    writer_->Hurry();
    unsent_commit_us_ = 0;
    client::WaitUnlessStopped(stop_, Clock::now() + LogWriter::kGatherFor);
  }
  context_->wakeup.Wait(0);
  return {};
}

Status Session::OnMessage(postgres::PgMessage message) {
  if (const auto* keepalive = std::get_if<postgres::KeepaliveMessage>(&message)) {
    if (!batches_.in_transaction) covered_ = std::max(covered_, keepalive->end);
    reply_wanted_ = reply_wanted_ || keepalive->reply_wanted;
    return Status::Ok();
  }
  if (const auto* begin = std::get_if<postgres::BeginMessage>(&message)) {
    covered_ = std::max(covered_, begin->commit_lsn);
    if (HoldsStream()) {
      held_ = std::move(message);
      return Status::Ok();
    }
  }
  RETURN_IF_ERROR(Handle(message));
  covered_ = std::max(covered_, capturer_.handled());
  return {};
}

Status Session::Handle(const postgres::PgMessage& message) {
  const auto* const begin = std::get_if<postgres::BeginMessage>(&message);
  if (begin != nullptr) unsent_commit_us_ = begin->committed_us;
  // A commit that waits for this agent is not visible in the catalog, so looking would not help.
  if (begin != nullptr && !stats_.slot.synchronous) RETURN_IF_ERROR(NoticeTruncate(begin->xid));
  const uint64_t echoes = stats_.counts.echoes;
  RETURN_IF_ERROR(capturer_.Handle(message));
  if (stats_.counts.echoes != echoes) stats_.canary_us = WallUs();
  return {};
}

Status Session::Tick() {
  RETURN_IF_ERROR(CheckMayGoOn());
  if (stop_.stop_requested()) return Status(Code::kCancelled, Msg("stopping"));
  return Feedback(false);
}

Status Session::WaitIdle() {
  writer_->Hurry();
  while (!Idle()) {
    RETURN_IF_ERROR(Tick());
    context_->wakeup.Wait(100);
  }
  log_.ReadAsOf(writer_->progress().index);
  return writer_->progress().status;
}

Status Session::Emit(Batch batch) {
  const bool copies = snapshot_ && batch.marker.xid == 0 && !batch.marker.last;
  const auto has_room = [&] {
    const LogWriter::Progress log = writer_->progress();
    return log.HasRoom() &&
           (!copies || copy_window_.HasRoom(MonoMs(), log.waiting_bytes, batch.bytes));
  };
  while (!has_room()) {
    RETURN_IF_ERROR(Tick());
    context_->wakeup.Wait(100);
  }
  RETURN_IF_ERROR(Tick());
  if (copies) NoteCopyMoved();
  copy_window_.NoteSent(batch.bytes);
  writer_->Push(std::move(batch), /*hurry=*/stats_.slot.synchronous);
  return {};
}

Result<std::optional<std::string>> Session::CurrentPayload(const std::string& package,
                                                           const std::string& item) {
  RETURN_IF_ERROR(WaitIdle());
  return log_.Get(package, item);
}

Status Session::List(restore::ListQuery query, const restore::LogReader::EachVersion& each) {
  RETURN_IF_ERROR(WaitIdle());
  return log_.List(std::move(query), [&](restore::Version version) {
    RETURN_IF_ERROR(Tick());
    return each(std::move(version));
  });
}

Result<std::optional<TableShape>> Session::VisibleShape(uint32_t oid) {
  ASSIGN_OR_RETURN(const auto tables, postgres::ListTables(database_.connection()));
  const auto table = std::ranges::find(tables, oid, &postgres::TableInfo::oid);
  return table == tables.end() ? std::nullopt : std::optional(table->shape);
}

}  // namespace kembar::agent

// SPDX-License-Identifier: Apache-2.0
// session.cc — see session.h: the loop, the feedback to the server, and the calls of the capturer.
#include "tools/agent/postgres/session.h"

#include <spdlog/spdlog.h>

#include "replicator/log/record.h"
#include "replicator/schema/items.h"

namespace kembar::agent {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr seconds kFeedbackEvery{5};          // wal_sender_timeout is a minute
constexpr milliseconds kFeedbackPause{1};     // between confirmations
constexpr seconds kAdvanceEvery{60};          // idle: a marker moves the boundary
constexpr Lsn kAdvanceBytes = Lsn{16} << 20;  // also after this much uncaptured WAL
constexpr seconds kShutdownWait{10};

}  // namespace

Status Session::Loop() {
  while (!stop_.stop_requested()) {
    RETURN_IF_ERROR(writer_->status());
    RETURN_IF_ERROR(Feedback(false));
    if (!capturer_->in_transaction()) RETURN_IF_ERROR(Boundary());
    RETURN_IF_ERROR(Next());
  }
  return Shutdown();
}

// Reports to the server what the log has committed. An acknowledged boundary is reported at once,
// because a commit may be waiting for it.
Status Session::Feedback(bool now) {
  const LogWriter::Acknowledged acknowledged = writer_->acknowledged();
  const auto time = Clock::now();
  const bool moved = complete_ && acknowledged.boundary.lsn > confirmed_;
  const bool due = now || reply_wanted_ || time - feedback_at_ >= kFeedbackEvery ||
                   (moved && time - feedback_at_ >= kFeedbackPause);
  if (!due) return Status::Ok();
  if (moved) confirmed_ = acknowledged.boundary.lsn;
  RETURN_IF_ERROR(stream_->SendStatus(std::max(covered_, confirmed_), confirmed_, now));
  feedback_at_ = time;
  reply_wanted_ = false;
  return Status::Ok();
}

// Does all work other than streaming. It runs between transactions.
Status Session::Boundary() {
  if (snapshot_) RETURN_IF_ERROR(AdvanceSnapshot());
  const bool wanted = !complete_ || rewrite_packages_ || !DueTables().empty();
  if (!snapshot_ && wanted && Clock::now() >= snapshot_after_) {
    RETURN_IF_ERROR(BeginSnapshot(false));
  }
  if (held_ || HoldsStream()) return Status::Ok();
  RETURN_IF_ERROR(Periodic());
  return complete_ ? AdvanceIdle() : Status::Ok();
}

// Confirms WAL that has no captured changes. Otherwise the server would keep it for ever, and
// commits that changed no captured table would wait. A marker is written to the log first, because
// a slot that is ahead of the log always means that changes were lost.
Status Session::AdvanceIdle() {
  const Lsn boundary = capturer_->marker().lsn;
  if (covered_ <= boundary || !writer_->Idle()) return Status::Ok();
  const bool due = synchronous_ || covered_ - boundary >= kAdvanceBytes ||
                   Clock::now() - advanced_at_ >= kAdvanceEvery;
  if (!due) return Status::Ok();
  RETURN_IF_ERROR(capturer_->VerifyResent());
  advanced_at_ = Clock::now();
  capturer_->StartAfter({.lsn = covered_});
  return EmitAside({});
}

Status Session::Next() {
  if (held_ && !HoldsStream()) return capturer_->Handle(*std::exchange(held_, std::nullopt));
  if (held_ || HoldsStream()) {
    wakeup_->Wait(50);
    return Status::Ok();
  }
  int timeout_ms = snapshot_ ? 50 : 500;
  if (complete_ && writer_->acknowledged().boundary.lsn > confirmed_) timeout_ms = 1;
  Result<std::optional<postgres::StreamEvent>> event = stream_->Receive(timeout_ms, wakeup_->fd());
  if (!event.ok()) return OnStreamFailure(event.status());
  if (*event) return OnEvent(**std::move(event));
  wakeup_->Wait(0);
  return Status::Ok();
}

// The publication did not exist at the position that the server decodes. The slot can never get
// past that position.
Status Session::OnStreamFailure(Status status) {
  if (stream_->sqlstate() != "42704") return status;
  stream_.reset();
  spdlog::error("source={} slot {} can't be read: {}; it is created again", source_, postgres_.slot,
                status.ToString());
  RETURN_IF_ERROR(database_->DropSlot());
  return status;
}

Status Session::OnEvent(postgres::StreamEvent event) {
  if (const auto* keepalive = std::get_if<postgres::StreamKeepalive>(&event)) {
    if (!capturer_->in_transaction()) covered_ = std::max(covered_, keepalive->end);
    reply_wanted_ = reply_wanted_ || keepalive->reply_wanted;
    return Status::Ok();
  }
  ASSIGN_OR_RETURN(postgres::PgMessage message,
                   postgres::DecodePgMessage(std::get<postgres::StreamData>(event).bytes));
  if (const auto* begin = std::get_if<postgres::BeginMessage>(&message)) {
    covered_ = std::max(covered_, begin->commit_lsn);
    if (snapshot_ && snapshot_->slot && Reached(snapshot_->slot->consistent_point)) {
      held_ = std::move(message);
      return Status::Ok();
    }
  }
  RETURN_IF_ERROR(capturer_->Handle(message));
  covered_ = std::max(covered_, capturer_->handled());
  return Status::Ok();
}

Status Session::Tick() {
  RETURN_IF_ERROR(writer_->status());
  if (stop_.stop_requested()) return Status(Code::kCancelled, "stopping");
  return Feedback(false);
}

Status Session::WaitIdle() {
  writer_->Hurry();
  while (!writer_->Idle()) {
    RETURN_IF_ERROR(Tick());
    wakeup_->Wait(100);
  }
  log_.ReadAsOf(writer_->acknowledged().index);
  return writer_->status();
}

Status Session::Emit(Batch batch) {
  while (!writer_->HasRoom()) {
    RETURN_IF_ERROR(Tick());
    wakeup_->Wait(100);
  }
  RETURN_IF_ERROR(Tick());
  writer_->Push(std::move(batch));
  if (synchronous_) writer_->Hurry();
  return Status::Ok();
}

Status Session::EmitAside(std::vector<v1::Draft> drafts) {
  Batch batch{.drafts = std::move(drafts), .marker = capturer_->marker()};
  batch.drafts.push_back(MarkerDraft(source_, batch.marker));
  return Emit(std::move(batch));
}

Result<std::optional<std::string>> Session::CurrentPayload(const std::string& package,
                                                           const std::string& item) {
  RETURN_IF_ERROR(WaitIdle());
  return log_.Get(package, item);
}

Status Session::VisitRows(const TableName& table, const EachRow& each) {
  RETURN_IF_ERROR(WaitIdle());
  return log_.List({.item_prefix = RowPrefix(table)}, [&](const restore::Version& version) {
    return each(version.package, version.item);  // Emit calls Tick
  });
}

Result<std::map<std::string, std::string>> Session::PackageRows(const std::string& package) {
  RETURN_IF_ERROR(WaitIdle());
  std::map<std::string, std::string> rows;
  RETURN_IF_ERROR(log_.List({.package = package, .item_prefix = kRowPrefix, .with_payload = true},
                            [&](restore::Version version) {
                              rows[version.item] = std::move(version.payload);
                              return Tick();
                            }));
  return rows;
}

// Waits for the batches in flight. The server later sends again what was not confirmed.
Status Session::Shutdown() {
  const auto deadline = Clock::now() + kShutdownWait;
  while (!writer_->Idle() && writer_->status().ok() && Clock::now() < deadline) {
    wakeup_->Wait(50);
  }
  const LogWriter::Acknowledged acknowledged = writer_->acknowledged();
  if (complete_) confirmed_ = std::max(confirmed_, acknowledged.boundary.lsn);
  const Status told = stream_->SendStatus(std::max(covered_, confirmed_), confirmed_, false);
  if (!told.ok()) spdlog::warn("source={} {}", source_, told.ToString());
  spdlog::info("source={} stopped at {}, {}", source_, capture::FormatLsn(confirmed_),
               writer_->Idle() ? "everything acknowledged" : "the rest is sent again");
  return Status::Ok();
}

}  // namespace kembar::agent

// SPDX-License-Identifier: Apache-2.0
// change_stream.h — streams commits from the replication slot into the log, and confirms their LSNs
// to the server. Its first failure is final, and ends the session.
//
// Thread-safety: none. While it waits for the log, it answers the server.
#pragma once

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>

#include "tools/agent/postgres/rows/log_writer.h"
#include "tools/agent/postgres/stream/copy_window.h"
#include "tools/agent/postgres/stream/items_in_flight.h"
#include "tools/agent/postgres/stream/session_context.h"
#include "tools/common/postgres/replication.h"

namespace kembar::agent {

class ChangeStream : private CaptureHost {
 public:
  ChangeStream(SessionContext* context, std::stop_token stop)
      : context_(context), stop_(std::move(stop)) {}

  // The log has all that was committed up to this marker. The slot is at `slot_confirmed`.
  void Continue(const Marker& logged, Lsn slot_confirmed);
  Status Start(const SourceCursor& cursor);
  // Waits some seconds for the batches in flight.
  void Stop();
  // Returns the next message for the capturer, if one comes in this time.
  Result<std::optional<postgres::PgMessage>> Receive(int timeout_ms);
  Status Handle(const postgres::PgMessage& message);
  // Call these two between transactions.
  void NoteBoundary();
  Status AdvanceIdle();

  // Keeps the stream alive during other work.
  Status Tick();
  // Waits until the log has acknowledged all. Later reads show that state.
  Status WaitIdle();
  // The server tells how far it has decoded only when it is asked.
  Status AskServer();
  // Makes an error final. Returns `status`.
  Status Fail(Status status);
  // Call it after a query has failed. It fails the stream if the server is gone, or is another one.
  void Reconnect();

  const Status& failure() const { return failure_; }
  LogWriter::Progress progress() const { return writer_->progress(); }
  Lsn covered() const { return covered_; }
  Lsn confirmed() const { return confirmed_; }
  // The server hears of an LSN when both sites have it, or when no commit waits for it.
  Lsn Confirmable() const { return std::max(progress().committed, unawaited_); }
  // A reading of the server that began after `boundary` was acknowledged has shown asynchronous
  // commits. Somebody may switch synchronous commit on at any time, so no older reading counts.
  void NoteUnawaited(Lsn boundary) { unawaited_ = boundary; }
  // False until the log is complete at some LSN. Earlier changes are copied, not streamed.
  bool complete() const { return complete_; }
  void NoteComplete() { complete_ = true; }
  void NoteCanary() { advanced_at_ = Clock::now(); }  // it lets the slot advance
  // While this is set, the parts of a copy keep to the pace of the link, and each calls it.
  std::function<void()> on_copy;

 private:
  using Clock = std::chrono::steady_clock;
  Status CheckMayGoOn() const;
  Status Feedback(bool now);
  bool MayRest() const;
  Status NoteStreamFailure(Status status);
  bool Idle() const { return progress().waiting == 0; }
  template <class T>
  Result<T> NoteProbeResult(Result<T> answer);

  // CaptureHost
  Status Emit(Batch batch) override;
  Result<std::optional<std::string>> CurrentPayload(const std::string& package,
                                                    const std::string& item) override;
  Status List(history::ListQuery query, const history::LogReader::EachVersion& each) override;
  uint64_t ListedUntil() const override { return log.as_of(); }
  Result<std::optional<TableShape>> VisibleShape(uint32_t oid) override;
  Result<bool> MayDiffer(const capture::TableIdentity& table) override;
  Result<bool> IsHeldBy(uint32_t oid, uint32_t xid) override;

  SessionContext* const context_;
  const std::stop_token stop_;
  const common::PostgresConfig& postgres_ = *context_->config.postgres;
  const std::string source_ = postgres_.Source();
  SourceStats& stats_ = context_->stats;
  const uint64_t earlier_shutdowns_ = context_->shutdowns;

 public:
  SourceDatabase database{postgres_};
  std::unique_ptr<postgres::ReplicationStream> connection;
  LogClient log{context_->config, source_};
  BatchWriter batches{postgres_, this};
  Capturer capturer{postgres_, &context_->state, &batches, this, &stats_.counts};

 private:
  std::optional<LogWriter> writer_;
  Status failure_;
  bool complete_ = false;
  Lsn covered_ = 0;               // everything that was committed before this LSN has been handled
  Lsn confirmed_ = 0;             // the LSN that was last reported to the server
  Lsn unawaited_ = 0;             // see NoteUnawaited
  int64_t unsent_commit_us_ = 0;  // when the last transaction since the last rest was committed
  bool reply_wanted_ = false;
  Clock::time_point feedback_at_, advanced_at_, connect_at_;
  CopyWindow copy_window_;
  ItemsInFlight in_flight_;
};

}  // namespace kembar::agent

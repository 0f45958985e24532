// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/rows/log_writer.h"

#include <utility>

#include "node/service/clock.h"

namespace kembar::agent {
namespace {

using client::Deadline;

constexpr size_t kBytesInFlightMax = size_t{32} << 20;
constexpr client::Millis kGiveUpAfter{20'000};         // without any acknowledgement
constexpr size_t kGatherBytesMax = size_t{256} << 10;  // more than this leaves at once

}  // namespace

LogWriter::LogWriter(const LogClient& log, const SourceCursor& cursor, Wakeup* wakeup)
    : wakeup_(wakeup),
      cluster_(log.cluster_),
      // The window is larger than what can be in flight, so the appender never blocks.
      appender_(&cluster_,
                {.log = log.log(),
                 .source = log.source_,
                 .window = 2 * kBatchesInFlightMax,
                 .window_bytes = 8 * kBytesInFlightMax,
                 .timeout = kGiveUpAfter},
                [this](const v1::AppendResponse& response) { OnAck(response); }),
      progress_{.boundary = cursor.marker.last ? cursor.marker.lsn : 0,
                .position = cursor.position,
                .epoch = cursor.epoch} {
  if (cursor.committed) progress_.committed = progress_.boundary;
  thread_ = std::jthread([this, source = log.source_, cursor](const std::stop_token& stop) {
    const Status ended = Write(stop, source, cursor.position);
    const MutexLock lock(&mutex_);
    progress_.status = ended.Prepend(Msg("write to the log"));
    wakeup_->Wake();
  });
}

bool LogWriter::Progress::HasCapacity() const {
  return waiting < kBatchesInFlightMax && waiting_bytes < kBytesInFlightMax;
}

void LogWriter::Push(Batch batch) {
  const bool expedite = batch.synchronous;
  MutexLock lock(&mutex_);
  ++progress_.waiting;
  progress_.waiting_bytes += batch.bytes;
  collected_.push_back(std::move(batch));
  expedite_ = expedite_ || expedite || progress_.waiting_bytes >= kGatherBytesMax ||
              collected_.size() >= kBatchesInFlightMax / 4;
  // The first batch has woken the thread, which is gathering now.
  if (!expedite_ && collected_.size() > 1) return;
  lock.Unlock();
  appender_.Wake();
}

void LogWriter::Expedite() {
  MutexLock lock(&mutex_);
  if (collected_.empty() || std::exchange(expedite_, true)) return;
  lock.Unlock();
  appender_.Wake();
}

std::vector<Batch> LogWriter::TakeCollected() {
  const MutexLock lock(&mutex_);
  expedite_ = false;
  return std::exchange(collected_, {});
}

// Group commit: wait for the first batch, gather more for kGatherFor, and send all without waiting
// for acknowledgements. These come in order, so `sent_` is a FIFO queue.
Status LogWriter::Write(const std::stop_token& stop, const std::string& source, uint64_t position) {
  const std::stop_callback wake(stop, [this] { appender_.Wake(); });
  RETURN_IF_ERROR(appender_.Start());
  if (appender_.last_position() != position) {
    return {Code::kGap,
            Msg("source {} is at position {}, not at {}",
                {source, appender_.last_position(), position}),
            Msg("does another agent run under the same name?")};
  }
  const auto has_batches = [&] {
    const MutexLock lock(&mutex_);
    return !collected_.empty() || stop.stop_requested();
  };
  const auto must_expedite = [&] {
    const MutexLock lock(&mutex_);
    return expedite_ || stop.stop_requested();
  };
  while (!stop.stop_requested()) {
    RETURN_IF_ERROR(appender_.WaitUntil(has_batches));
    RETURN_IF_ERROR(appender_.WaitUntil(must_expedite, Deadline::After(kGatherFor)));
    for (Batch& batch : TakeCollected()) {
      std::vector<v1::Draft> drafts = std::exchange(batch.drafts, {});
      const bool await_commit = sent_.emplace_back(std::move(batch)).synchronous;
      RETURN_IF_ERROR(appender_.Append(++position, std::move(drafts), await_commit));
    }
  }
  return {};
}

// The appender has checked that this answers the oldest batch.
void LogWriter::OnAck(const v1::AppendResponse& response) {
  const Batch done = std::move(sent_.front());
  sent_.pop_front();
  MutexLock lock(&mutex_);
  --progress_.waiting;
  progress_.waiting_bytes -= done.bytes;
  progress_.index = response.index();
  if (done.marker.last) progress_.boundary = done.marker.lsn;
  if (!response.uncommitted()) progress_.committed = progress_.boundary;
  progress_.position = response.position();
  progress_.epoch = response.epoch();
  if (done.marker.last && done.marker.committed_us != 0) {
    progress_.committed_us = done.marker.committed_us;
  }
  ++progress_.batches;
  if (done.canary) progress_.canary_us = WallUs();
  lock.Unlock();
  // One message may bring several acknowledgements, and only its last one wakes the session.
  // Otherwise it would confirm only a part, and the other commits would wait longer.
  acks_to_come_ = acks_to_come_ > 0 ? acks_to_come_ - 1 : response.more_size();
  if (sent_.empty()) acks_to_come_ = 0;
  if (acks_to_come_ == 0) wakeup_->Wake();
}

}  // namespace kembar::agent

// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/documents/backlog_meter.h"

#include <utility>

#include "node/service/clock.h"
#include "replicator/base/cause.h"
#include "replicator/schema/limits.h"

namespace kembar::documents {
namespace {

constexpr int64_t kBacklogAfterNs = 10 * kSecondNs;
// A backlog lasts until the recovery point has followed. Its last file may have been copied, or
// deletions may have waited for it.
constexpr int64_t kBacklogLingersNs = 2 * kBacklogAfterNs;
constexpr int64_t kStalledAfterNs = 75 * kSecondNs;  // one chunk at 14 kB/s

}  // namespace

void BacklogMeter::NoteMovement(const Sample& now, int64_t now_ns) {
  const Sample before = std::exchange(last_, now);
  // Time in which nothing could be sent says nothing about the link.
  if (!before.waiting.any_ready || !IsMoving(now_ns)) pace_ = {};
  pace_.Add(now.sent.confirmed_bytes - before.sent.confirmed_bytes, now_ns / 1'000);
  const bool written = !before.waiting.any_ready && now.waiting != before.waiting;
  if (written || now.sent.confirmations != before.sent.confirmations) moved_ns_ = now_ns;
}

bool BacklogMeter::IsMoving(int64_t now_ns) const {
  return now_ns - moved_ns_ < kStalledAfterNs + files::PauseNs(kChunkBytesMax, upload_limit_);
}

UploadBacklog BacklogMeter::Measure(const Sample& now, int64_t now_ns) {
  NoteMovement(now, now_ns);
  const Candidates::Totals& waiting = now.waiting;
  if (waiting.since_ns <= now_ns - kBacklogAfterNs) {
    overdue_ns_ = now_ns;
  } else if (overdue_ns_ && (!now.behind || now_ns - *overdue_ns_ > kBacklogLingersNs)) {
    overdue_ns_.reset();
  }
  const bool any_waits = waiting.since_ns != INT64_MAX;
  if (!overdue_ns_ && !(now.starting && any_waits)) return {};
  if (any_waits) bytes_ = waiting.ready_bytes + waiting.settling_bytes + now.sent.unconfirmed_bytes;
  if (bytes_ == 0 || (!any_waits && now.faulty)) return {};
  UploadBacklog backlog{.bytes = bytes_, .moving = IsMoving(now_ns)};
  if (!backlog.moving) return backlog;
  // Nobody knows how large a file will be that is still being written.
  if (waiting.settling_bytes < backlog.bytes / 2)
    backlog.seconds = pace_.SecondsFor(backlog.bytes, now_ns / 1'000);
  if (!now.faulty) backlog.cause = Cause::kBacklog;
  backlog.BlameLimit(upload_limit_, Cause::kUploadLimit);
  return backlog;
}

}  // namespace kembar::documents

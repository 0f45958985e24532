// SPDX-License-Identifier: Apache-2.0
#include "replicator/health/evidence/upload_backlog.h"

#include <algorithm>

#include "replicator/base/cause.h"
#include "replicator/health/conditions/conditions.h"
#include "replicator/text/texts.h"

namespace kembar {

UploadBacklog UploadBacklog::Aged(int64_t age_ms, bool flows) const {
  return flows && age_ms <= kCaptureStoppedMs ? *this : UploadBacklog{.bytes = bytes};
}

void UploadBacklog::BlameLimit(uint64_t bytes_per_s, Cause limit) {
  if (cause != Cause::kBacklog || seconds <= 0 || bytes_per_s == 0) return;
  if (bytes / static_cast<uint64_t>(seconds) >= bytes_per_s / 3 * 2) cause = limit;
}

Msg TimeLeftMsg(int64_t seconds) {
  if (seconds <= 0) return {};
  // DurationMsg rounds down, which would promise one minute for nearly two.
  const int64_t half_unit_s = seconds >= 3'600 ? 1'800 : seconds >= 60 ? 30 : 0;
  const int64_t rounded_s = std::min(seconds, INT64_MAX / 2'000) + half_unit_s;
  return Msg("At the present pace, that takes about {}.", {DurationMsg(rounded_s * 1'000)});
}

Msg BacklogAdvice(const UploadBacklog& backlog) {
  if (!IsBacklog(backlog.cause)) return {};
  return AdviceOf(Alarm{.condition = Condition::kSourceStale, .cause = backlog.cause});
}

Msg BacklogMsg(const UploadBacklog& backlog) {
  if (backlog.bytes == 0) return {};
  const Msg size = BytesMsg(backlog.bytes);
  if (!backlog.moving) {
    return Msg("The transfer of uploads has stopped, with about {} left.", {size});
  }
  const Msg time = TimeLeftMsg(backlog.seconds);
  return Msg("Uploads are arriving, with {} left.", {size}) + " " +
         (time.empty() ? Msg("It is not known yet how long that takes.") : time);
}

}  // namespace kembar

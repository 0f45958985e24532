// SPDX-License-Identifier: Apache-2.0
// upload_backlog.h — the files of an uploads folder that are not in the log yet, during the initial
// sync or because they come faster than the link carries them. The agent measures this and reports
// it in the log. All views read it from PartProof.
//
// Pure.
#pragma once

#include <cstdint>

#include "replicator/base/msg.h"
#include "replicator/base/status.h"

namespace kembar {

// A capture that makes progress reports at least every 30 s. After this time it has stopped.
inline constexpr int64_t kCaptureStoppedMs = 90'000;

struct UploadBacklog {
  uint64_t bytes = 0;   // 0: there is no backlog, or none is known
  int64_t seconds = 0;  // how long they need at the recent rate; 0: not known
  bool moving = false;  // bytes have arrived lately
  // Set if it moves, and no fault holds the recovery point back. Then people only have to wait.
  Cause cause = {};

  // What a report still proves when it is `age_ms` old. `flows`: the log takes records.
  UploadBacklog Aged(int64_t age_ms, bool flows) const;
  // Makes a rate limit the cause, if the backlog moves at about that rate. 0: no limit.
  void BlameLimit(uint64_t bytes_per_s, Cause limit);
  bool operator==(const UploadBacklog&) const = default;
};

// How much is left and how long it takes, in whole sentences. Empty: there is no backlog.
Msg BacklogMsg(const UploadBacklog& backlog);
// The advice of its cause. Empty: waiting is not known to be enough.
Msg BacklogAdvice(const UploadBacklog& backlog);
// Empty for 0.
Msg TimeLeftMsg(int64_t seconds);

}  // namespace kembar

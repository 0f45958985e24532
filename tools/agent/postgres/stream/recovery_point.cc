// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/stream/recovery_point.h"

#include <algorithm>

namespace kembar::agent {

std::optional<int64_t> CaptureRecoveryPoint::Advance(const Sample& sample) {
  // With synchronous_commit = off, a commit is in the WAL up to 600 ms after the server accepted
  // it.
  constexpr int64_t kUnwrittenUs = 1'000'000;
  std::optional<int64_t> recovery_point;
  const auto reach = [&] {
    if (!target_ || sample.covered < target_->written) return;
    if (sample.batches_acknowledged < target_->batches_sent) return;
    recovery_point = target_->time_us - kUnwrittenUs;
    target_.reset();
  };
  reach();
  if (!sample.has_large_objects) objects_us_ = sample.time_us;
  if (!target_ && sample.confirmed_us != 0 && objects_us_ != 0) {
    target_ = sample;
    target_->time_us = std::min({sample.time_us, sample.confirmed_us, objects_us_});
    reach();
  }
  return recovery_point;
}

}  // namespace kembar::agent

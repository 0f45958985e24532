// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/moment.h"

#include <algorithm>

namespace kembar::agent {

std::optional<int64_t> CaptureMoment::Advance(const Look& look) {
  // With synchronous_commit = off, a commit is in the WAL up to 600 ms after the server accepted
  // it.
  constexpr int64_t kUnwrittenUs = 1'000'000;
  std::optional<int64_t> moment;
  const auto reach = [&] {
    if (!target_ || look.covered < target_->written) return;
    if (look.batches_acknowledged < target_->batches_sent) return;
    moment = target_->time_us - kUnwrittenUs;
    target_.reset();
  };
  reach();
  if (!look.has_large_objects) objects_us_ = look.time_us;
  if (!target_ && look.confirmed_us != 0 && objects_us_ != 0) {
    target_ = look;
    target_->time_us = std::min({look.time_us, look.confirmed_us, objects_us_});
    reach();
  }
  return moment;
}

}  // namespace kembar::agent

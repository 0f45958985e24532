// SPDX-License-Identifier: Apache-2.0
// concurrent_calls.h — makes many small calls to a node at once, so that their round trips overlap.
//
// Thread-safety: `call` runs on several threads.
#pragma once

#include <algorithm>
#include <atomic>
#include <functional>
#include <future>
#include <vector>

#include "replicator/base/status.h"

namespace kembar::changes {

// Calls `call` with each number below `count`. After an error, no further call starts.
inline Status CallConcurrently(size_t count, const std::function<Status(size_t)>& call) {
  constexpr size_t kCallsAtOnce = 24;  // a node gives one caller 64 streams
  std::atomic<size_t> next = 0;
  const auto work = [&]() -> Status {
    for (size_t at = next++; at < count; at = next++) {
      Status done = call(at);
      if (done.ok()) continue;
      next = count;
      return done;
    }
    return {};
  };
  std::vector<std::future<Status>> workers(std::min(kCallsAtOnce, count));
  for (auto& worker : workers) worker = std::async(std::launch::async, work);
  for (auto& worker : workers) RETURN_IF_ERROR(worker.get());
  return {};
}

}  // namespace kembar::changes

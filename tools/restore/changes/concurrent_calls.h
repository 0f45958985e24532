// SPDX-License-Identifier: Apache-2.0
// concurrent_calls.h — makes many small calls to a node at once, so that their round trips overlap.
//
// Thread-safety: `call` runs on several threads.
#pragma once

#include <algorithm>
#include <atomic>
#include <future>
#include <map>
#include <vector>

#include "replicator/base/status.h"

namespace kembar::changes {

// Calls `call(key, &value)` for each entry. After an error, no further call starts.
template <class Key, class Value, class Call>
Status FillConcurrently(std::map<Key, Value>* entries, const Call& call) {
  constexpr size_t kCallsAtOnce = 24;  // a node gives one caller 64 streams
  std::vector<std::pair<const Key, Value>*> all;
  all.reserve(entries->size());
  for (auto& entry : *entries) all.push_back(&entry);
  std::atomic<size_t> next = 0;
  const auto work = [&]() -> Status {
    for (size_t at = next++; at < all.size(); at = next++) {
      Status done = call(all[at]->first, &all[at]->second);
      if (done.ok()) continue;
      next = all.size();
      return done;
    }
    return {};
  };
  std::vector<std::future<Status>> workers(std::min(kCallsAtOnce, all.size()));
  for (auto& worker : workers) worker = std::async(std::launch::async, work);
  for (auto& worker : workers) RETURN_IF_ERROR(worker.get());
  return {};
}

}  // namespace kembar::changes

// SPDX-License-Identifier: Apache-2.0
// recent.h — the batches that were written last, in memory. The follower reads the newest records
// of each log, and finds them here without asking the store.
//
// Thread-safety: any thread may call any method.
#pragma once

#include <cstdint>
#include <map>
#include <queue>
#include <string>
#include <utility>
#include <vector>

#include "node/service/mutex.h"
#include "replicator/log/record.h"

namespace kembar {

class RecentBatches {
 public:
  // `batch` is in the store now and continues its log.
  void Add(const std::string& log, SharedBatch batch);
  // Before records of a log are removed.
  void Forget(const std::string& log);
  // Returns whole batches from index `from` on that end at or before `to`, and have at most
  // `bytes_max` bytes together. Empty: they are not here, so ask the store.
  std::vector<SharedBatch> Read(const std::string& log, uint64_t from, uint64_t to,
                                size_t bytes_max) const;
  // The first index after `index` at which a batch begins here; UINT64_MAX if there is none.
  uint64_t NextBegin(const std::string& log, uint64_t index) const;

 private:
  using Place = std::pair<std::string, uint64_t>;  // log and first index

  mutable Mutex mutex_;
  std::map<Place, SharedBatch> batches_ GUARDED_BY(mutex_);
  std::queue<Place> oldest_ GUARDED_BY(mutex_);  // may name batches that were forgotten
  size_t bytes_ GUARDED_BY(mutex_) = 0;
};

}  // namespace kembar

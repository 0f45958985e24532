// SPDX-License-Identifier: Apache-2.0
// chunks_to_erase.h — the chunks that a log's erasure orders name, for Blob.Needs. It remembers
// those of the last log, because a disk asks many thousand times in a row.
//
// Thread-safety: from any thread.
#pragma once

#include <cstdint>
#include <memory>
#include <set>
#include <string>

#include "node/service/mutex.h"
#include "replicator/log/erasure_orders.h"

namespace kembar {

class ChunksToErase {
 public:
  struct OfLog {
    ErasedPuts puts;  // as ErasureOrders::Ordered gives them
    std::set<Digest> chunks;
  };
  Result<std::shared_ptr<const OfLog>> Read(const Store& store, const std::string& log,
                                            uint64_t as_of);

 private:
  Mutex mutex_;
  Digest root_ GUARDED_BY(mutex_){};  // of the records from which `last_` was read
  std::shared_ptr<const OfLog> last_ GUARDED_BY(mutex_);
};

}  // namespace kembar

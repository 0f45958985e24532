// SPDX-License-Identifier: Apache-2.0
#include "node/content/chunks_to_erase.h"

#include <utility>

#include "replicator/log/items.h"

namespace kembar {

// The id of an order depends on its log and its history. So equal puts have equal chunks.
Result<std::shared_ptr<const ChunksToErase::OfLog>> ChunksToErase::Read(const Store& store,
                                                                        const std::string& log,
                                                                        uint64_t as_of) {
  const MutexLock lock(&mutex_);
  ASSIGN_OR_RETURN(const Digest root, store.RootAt(log, as_of));
  if (last_ != nullptr && root == root_) return last_;
  ASSIGN_OR_RETURN(const ErasureOrders orders, ReadErasureOrders(store, log, as_of, {}));
  OfLog ordered{orders.Ordered(), {}};
  if (last_ == nullptr || last_->puts != ordered.puts) {
    for (const auto& [put, order] : ordered.puts) {
      ASSIGN_OR_RETURN(const Record record, ReadRecord(store, log, put));
      ordered.chunks.insert_range(ChunksNamedBy(record.kind, record.item, record.payload));
    }
    last_ = std::make_shared<const OfLog>(std::move(ordered));
  }
  root_ = root;
  return last_;
}

}  // namespace kembar

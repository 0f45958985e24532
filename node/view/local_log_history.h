// SPDX-License-Identifier: Apache-2.0
// local_log_history.h — implements LogHistory (replicator/plan/log_history.h) on a node's store.
//
// Thread-safety: it only reads the store, which any thread may do.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "replicator/content/inventory.h"
#include "replicator/plan/log_history.h"

namespace kembar {

class LocalLogHistory final : public LogHistory {
 public:
  // The store must outlive this object.
  LocalLogHistory(const Store* store, InventoryScope scope)
      : store_(*store), scope_(std::move(scope)) {}

  Status Versions(const HistoryQuery& query, const Each& each) override;
  Status Records(uint64_t after, uint64_t to, const Each& each) override;
  Result<std::vector<NeededDocument>> Documents(const std::string& package,
                                                uint64_t as_of) override;
  Result<uint64_t> IndexAt(int64_t time_us, uint64_t last) override;

 private:
  const Store& store_;
  const InventoryScope scope_;
};

}  // namespace kembar

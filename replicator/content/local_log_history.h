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
#include "replicator/log/items.h"
#include "replicator/plan/log_history.h"

namespace kembar {

class LocalLogHistory final : public LogHistory {
 public:
  // The store must outlive this object. `scope.as_of` is what kNewestRecord stands for.
  LocalLogHistory(const Store* store, InventoryScope scope, ReadRules rules = {})
      : store_(*store), scope_(std::move(scope)), rules_(std::move(rules)) {}

  Status Versions(const HistoryQuery& query, const Each& each) override;
  Status Records(uint64_t after, uint64_t to, const Each& each) override;
  Result<std::vector<NeededDocument>> Documents(const std::string& package,
                                                uint64_t as_of) override;
  Result<uint64_t> IndexAt(int64_t time_us, uint64_t last) override;

 private:
  uint64_t Resolved(uint64_t index) const { return index == kNewestRecord ? scope_.as_of : index; }
  // These two return whether the listing goes on.
  Result<bool> Give(const HistoryQuery& query, const ItemVersion& version, const Each& each);
  Result<bool> Skip(const HistoryQuery& query, const ItemVersion& damaged, const Each& each);

  const Store& store_;
  const InventoryScope scope_;
  const ReadRules rules_;
};

// For a version whose record cannot be read: the newest older version that can. kNotFound: there is
// none, or a deletion comes first.
Result<Record> ReadStandIn(const Store& store, const std::string& log, const ItemVersion& damaged);

}  // namespace kembar

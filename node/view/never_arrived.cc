// SPDX-License-Identifier: Apache-2.0
#include "node/view/never_arrived.h"

#include "node/view/recovery_points.h"
#include "replicator/schema/items.h"

namespace kembar {

Result<std::vector<uint64_t>> NeverArrived(const Store& store, const DocumentLedgers& ledgers,
                                           const std::string& log, const std::string& primary) {
  std::vector<uint64_t> absent = ledgers.HeldNowhere(log, primary);
  if (absent.empty()) return absent;
  // Only the report of a folder's capture says up to when its files are whole.
  const ItemRange reports{.package = kNoPackage,
                          .item_prefix = kProgressPrefix + std::string(kDocumentsSources),
                          .as_of = absent.front() - 1,
                          .brief = true};
  bool has_report = false;
  RETURN_IF_ERROR(store.VisitItems(log, reports, [&has_report](const ItemVersion&) {
    has_report = true;
    return Visit::kStop;
  }));
  ASSIGN_OR_RETURN(const int64_t until_us, CapturedUntil(store, log, reports.as_of));
  if (!has_report || until_us == 0) absent.clear();
  return absent;
}

}  // namespace kembar

// SPDX-License-Identifier: Apache-2.0
#include "node/view/never_arrived.h"

#include <algorithm>

#include "node/view/recovery_points.h"
#include "replicator/log/items.h"
#include "replicator/schema/items.h"

namespace kembar {
namespace {

// Whether this data directory had once caught up with the log before this record was written.
Result<bool> HadJoined(const Store& store, const std::string& log, const ReplicaStatus& status,
                       uint64_t index) {
  const std::vector<EpochEntry>& epochs = status.history.entries();
  const auto next = std::ranges::upper_bound(epochs, index, {}, &EpochEntry::first_index);
  if (next == epochs.begin()) return false;
  ASSIGN_OR_RETURN(const Record first, ReadRecord(store, log, std::prev(next)->first_index));
  ASSIGN_OR_RETURN(const ControlState control, DecodeControl(first.payload));
  return std::ranges::contains(control.config.Nodes(), status.directory, &Member::directory);
}

}  // namespace

Result<std::vector<uint64_t>> NeverArrived(const Store& store, const DocumentLedgers& ledgers,
                                           const std::string& log, const ReplicaStatus& status) {
  std::vector<uint64_t> absent = ledgers.HeldNowhere(log, status.primary);
  if (absent.empty()) return absent;
  for (const uint64_t index : absent) {
    ASSIGN_OR_RETURN(const bool had_joined, HadJoined(store, log, status, index));
    if (had_joined) break;
    ASSIGN_OR_RETURN(const uint64_t replaced_at,
                     GivenUpAt(store, log, status.history, index, status.local_index()));
    if (replaced_at == 0) return std::vector<uint64_t>();
  }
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

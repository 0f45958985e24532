// SPDX-License-Identifier: Apache-2.0
#include "node/view/row_patches.h"

#include <algorithm>

#include "replicator/log/items.h"
#include "replicator/log/record_time.h"
#include "replicator/schema/items.h"

namespace kembar {
namespace {

constexpr size_t kPatchEntriesMax = 50'000;  // more are a bulk job, and none of them is patched
// Looking up one row costs as much as passing so many. So does the start of a pass.
constexpr size_t kItemsForAPatchedRow = 16;

}  // namespace

void RowPatches::Add(const RecordView& record) {
  if (entries_ > kPatchEntriesMax || !IsItem(record.kind) || record.package == kNoPackage) return;
  auto known = patches_.find(record.package);
  if (known == patches_.end()) {
    known = patches_.emplace(record.package, Patch()).first;
    ++entries_;
  }
  Patch& patch = known->second;
  patch.plain = patch.plain && record.kind == RecordKind::kPut &&
                record.item.starts_with(kRowPrefix) && record.documents.empty() &&
                record.unit.empty() && !IsIgnored(record);
  if (patch.plain) {
    if (patch.rows.emplace(record.item).second) ++entries_;
    patch.last_index = record.index;
    patch.last_time_us = RecordTime(record);
    if (!record.title.empty()) patch.title = record.title;
    if (!record.value.empty()) patch.value = record.value;
  }
  if (entries_ > kPatchEntriesMax) patches_.clear();
}

// A package's first row makes it follow its attachments, and any row may end its deletion.
bool RowPatches::Covers(const std::string& package, const PackageContents& summary,
                        const std::vector<std::string>& details) const {
  const auto known = patches_.find(package);
  if (known == patches_.end() || !known->second.plain) return false;
  if (!summary.captured || summary.deleted) return false;
  const auto& rows = known->second.rows;
  if (rows.size() > kItemsForAPatchedRow + summary.items / kItemsForAPatchedRow) return false;
  return std::ranges::none_of(details, [&rows](const std::string& prefix) {
    const auto first = rows.lower_bound(prefix);
    return first != rows.end() && first->starts_with(prefix);
  });
}

Result<bool> RowPatches::Apply(const Store& store, const std::string& log, uint64_t after,
                               TenderSummary* summary) const {
  const Patch& patch = patches_.at(summary->package);
  std::vector<uint32_t>& keys = summary->row_keys;
  for (const std::string& row : patch.rows) {
    const uint32_t key = HashOfRowKey(row);
    if (const auto place = std::ranges::lower_bound(keys, key);
        place == keys.end() || *place != key) {  // the package has never had this row
      keys.insert(place, key);
      ++summary->items;
      continue;
    }
    const Result<ItemVersion> old = FindItem(store, log, after, summary->package, row);
    if (old.status().code() != Code::kNotFound) RETURN_IF_ERROR(old.status());
    // The package's needs or its work units may change.
    if (old.ok() && (old->refers || !old->unit.empty())) return false;
    if (!old.ok() || old->kind != RecordKind::kPut) ++summary->items;
  }
  summary->last_index = patch.last_index;
  summary->last_time_us = patch.last_time_us;
  if (!patch.title.empty()) summary->title = patch.title;
  if (!patch.value.empty()) summary->value = patch.value;
  return true;
}

}  // namespace kembar

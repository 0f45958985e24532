// SPDX-License-Identifier: Apache-2.0
#include "node/rpc/lost_records.h"

#include <algorithm>
#include <vector>

#include "node/view/bulk_read.h"
#include "replicator/base/utf8.h"
#include "replicator/content/local_log_history.h"
#include "replicator/core/damage.h"

namespace kembar {
namespace {

constexpr size_t kDamageListedMax = 20;  // packages and gaps in a status

void NameLostItem(const ItemVersion& version, v1::LostItem* out) {
  out->set_package(ReadableText(version.package));
  out->set_item(ReadableText(version.item));
  out->set_index(version.index);
  out->set_kind(static_cast<v1::RecordKind>(version.kind));
}

Result<IndexRanges::Map> UnindexedAt(const ServiceParts& parts, const std::string& log) {
  return parts.repairs == nullptr ? IndexRanges::Map() : parts.repairs->Unindexed(log);
}

}  // namespace

Status DescribeGap(const ServiceParts& parts, const std::string& log, uint64_t first, uint64_t last,
                   v1::LostRecords* out) {
  const Store& store = *parts.engine->store();
  out->set_first_index(first);
  out->set_last_index(last);
  IndexRanges gap;
  gap.Add(first, last);
  ASSIGN_OR_RETURN(const std::vector<ItemVersion> items, ItemsAmong(store, log, gap));
  for (const ItemVersion& item : items) NameLostItem(item, out->add_items());
  ASSIGN_OR_RETURN(const IndexRanges::Map unindexed, UnindexedAt(parts, log));
  out->set_unnamed(std::ranges::any_of(
      unindexed, [&](const auto& range) { return range.first <= last && range.second >= first; }));
  const Result<merkle::Frontier> after = FrontierAt(store, log, last);
  if (!after.ok()) return after.status().code() == Code::kCorrupt ? Status() : after.status();
  for (const Digest& node : after->edge()) out->mutable_edge()->append(AsBytes(node));
  return {};
}

// A listing without records is what agents compare their sources with. They must go on.
Status AddUnindexed(const ServiceParts& parts, const std::string& log, uint64_t as_of,
                    const v1::ListItemsRequest& request, v1::ListItemsResponse* out) {
  if (!request.past_damage() && !request.as_records()) return {};
  ASSIGN_OR_RETURN(const IndexRanges::Map unindexed, UnindexedAt(parts, log));
  for (const auto& [first, last] : unindexed) {
    if (first > as_of) break;
    if (!request.past_damage()) {
      return {Code::kCorrupt, Msg("log {} index {}: the record is missing", {log, first}),
              kDamageHint};
    }
    v1::LostRecords* lost = out->add_lost();
    lost->set_first_index(first);
    lost->set_last_index(std::min(last, as_of));
    lost->set_unnamed(true);
  }
  return {};
}

Result<Record> ReadStandIn(const Store& store, const std::string& log, const ItemVersion& version,
                           v1::LostItem* lost) {
  NameLostItem(version, lost);
  Result<Record> record = ReadStandIn(store, log, version);
  if (record.ok()) lost->set_stand_in(record->index);
  return record;
}

Status ReadManyPastDamage(const Store& store, const std::string& log, const ItemQuery& query,
                          const std::function<bool(std::string_view frame, uint64_t found)>& each,
                          const std::function<bool(const v1::LostItem&)>& lost) {
  IndexRanges unreadable;
  uint64_t all = 0;
  bool going = true;
  const auto give = [&](std::string_view frame, uint64_t found) {
    all = found;
    return going = each(frame, found);
  };
  RETURN_IF_ERROR(ReadMany(store, log, query, give, &unreadable));
  if (!going) return {};
  ASSIGN_OR_RETURN(const std::vector<ItemVersion> versions, ItemsAmong(store, log, unreadable));
  for (const ItemVersion& version : versions) {
    v1::LostItem item;
    const Result<Record> older = ReadStandIn(store, log, version, &item);
    if (older.status().code() != Code::kNotFound) RETURN_IF_ERROR(older.status());
    // A caller that wants several versions has got the older ones already.
    const bool stands_in = older.ok() && query.versions_max == 1;
    if (!lost(item) || (stands_in && !each(EncodeRecord(*older), all))) break;
  }
  return {};
}

bool DescribeDamage(const NodeState& state, const std::string& log, v1::DamageHeld* out) {
  const DamageReport& damage = state.logs.at(log).damage.here;
  if (!damage.any()) return false;
  out->set_records(damage.records);
  out->set_documents(damage.documents);
  out->set_files(damage.files);
  for (size_t i = 0; i < std::min(damage.packages.size(), kDamageListedMax); ++i) {
    out->add_packages(damage.packages[i]);
  }
  if (!state.lost_records.contains(log)) return true;
  for (const auto& [first, last] : state.lost_records.at(log).ranges()) {
    if (static_cast<size_t>(out->lost_size()) == kDamageListedMax) break;
    v1::LostRecords* gap = out->add_lost();
    gap->set_first_index(first);
    gap->set_last_index(last);
  }
  return true;
}

}  // namespace kembar

// SPDX-License-Identifier: Apache-2.0
#include "replicator/log/erasure_orders.h"

#include <algorithm>
#include <utility>

#include "replicator/log/items.h"

namespace kembar {

bool ErasureEntry::Agreed() const {
  return std::ranges::all_of(order.sites,
                             [this](const std::string& site) { return signatures.contains(site); });
}

bool ErasureEntry::Gone() const {
  return !done.empty() && std::ranges::all_of(order.sites, [this](const std::string& site) {
    return signatures.contains(site) || unchecked.contains(site);
  });
}

std::vector<uint64_t> ErasureEntry::Records() const {
  std::vector<uint64_t> records = {ordered.index};
  for (const auto& [site, act] : unchecked) records.push_back(act.index);
  for (const auto& [site, act] : signatures) records.push_back(act.index);
  for (const auto& [site, act] : done) records.push_back(act.index);
  if (cancelled.index != 0) records.push_back(cancelled.index);
  std::ranges::sort(records);
  return records;
}

bool ErasureOrders::Concerns(const RecordView& record) {
  return IsItem(record.kind) && record.item.starts_with(kErasureItems) &&
         record.package == kNoPackage && !IsIgnored(record);
}

// Each record may be forged, so a bad one is skipped, and the first good one of each act stays.
// - An order counts only under the id that its own digest gives, so nobody can swap its content.
//   The state of the log to which it refers must lie before it.
// - A signature or a "done" counts only with its site's seal.
// - A cancellation needs no seal, because it can only keep contents.
void ErasureOrders::Take(const RecordView& record) {
  if (!Concerns(record)) return;
  const std::optional<ErasureItemName> name = ParseErasureItem(record.item);
  if (!name) return;
  const ErasureEntry::Act act{AuthorName(record.source), record.index, record.time_us};
  const auto known = entries_.find(name->id);
  if (known == entries_.end()) {
    if (name->act != ErasureAct::kOrder || record.kind != RecordKind::kPut) return;
    const Digest digest = Sha256({record.payload});
    if (ErasureId(digest) != name->id) return;
    Result<ErasureOrder> order = DecodeErasureOrder(record.payload);
    if (!order.ok() || order->size >= record.index) return;
    if (!log_uuid_.empty() && order->log_uuid != log_uuid_) return;
    ErasureEntry& added = entries_[name->id];
    added.id = name->id;
    added.digest = digest;
    added.order = *std::move(order);
    added.ordered = act;
    return;
  }
  ErasureEntry& entry = known->second;
  if (name->act == ErasureAct::kOrder) return;
  if (name->act == ErasureAct::kCancelled) {
    if (entry.cancelled.index == 0) entry.cancelled = act;
    return;
  }
  const Result<ErasureSeal> seal = DecodeErasureSeal(record.payload);
  if (record.kind != RecordKind::kPut || !seal.ok()) return;
  const bool is_done = name->act == ErasureAct::kDone;
  entry.reported_done = entry.reported_done || is_done;
  auto& acts = is_done ? entry.done : entry.signatures;
  if (acts.contains(name->site)) return;
  const ErasureEntry::Act sealed{seal->person, record.index, record.time_us};
  const Status checked = CheckSeal(entry, *name, *seal);
  if (checked.ok()) acts[name->site] = sealed;
  if (is_done) return;
  if (checked.ok()) entry.unchecked.erase(name->site);
  if (checked.code() == Code::kDenied && std::ranges::count(entry.order.sites, name->site) > 0) {
    entry.unchecked.emplace(name->site, sealed);
  }
}

Status ErasureOrders::CheckSeal(const ErasureEntry& entry, const ErasureItemName& name,
                                const ErasureSeal& seal) const {
  ASSIGN_OR_RETURN(const SignedNote note, ParseNote(seal.note));
  if (note.text != ErasureTextOfSite(name.act, entry.digest, name.site, seal.person)) {
    return {Code::kCorrupt, Msg("the signature of a release cannot be read")};
  }
  std::vector<NoteKey> of_site;
  for (const NoteKey& key : keys_) {
    if (key.type == NoteKeyType::kSigning && key.Site() == name.site) of_site.push_back(key);
  }
  return VerifyNote(note, of_site).status();
}

const ErasureEntry* ErasureOrders::Find(const std::string& id) const {
  const auto found = entries_.find(id);
  return found == entries_.end() ? nullptr : &found->second;
}

ErasedPuts ErasureOrders::Gone() const {
  ErasedPuts puts;
  for (const auto& [id, entry] : entries_) {
    if (!entry.Gone()) continue;
    for (const uint64_t put : entry.order.puts) puts.emplace(put, id);
  }
  return puts;
}

ErasedPuts ErasureOrders::MayBeGone() const {
  ErasedPuts puts = Gone();
  for (const auto& [id, entry] : entries_) {
    if (!entry.Agreed() || entry.cancelled.index != 0) continue;
    for (const uint64_t put : entry.order.puts) puts.emplace(put, id);
  }
  return puts;
}

ErasedPuts ErasureOrders::Ordered() const {
  ErasedPuts puts;
  for (const auto& [id, entry] : entries_) {
    if (entry.cancelled.index != 0 && !entry.reported_done) continue;
    for (const uint64_t put : entry.order.puts) puts.emplace(put, id);
  }
  return puts;
}

Result<ErasureOrders> ReadErasureOrders(const Store& store, const std::string& log, uint64_t as_of,
                                        std::vector<NoteKey> keys, const std::string& id) {
  std::vector<uint64_t> records;
  const ItemQuery query{.package = kNoPackage,
                        .item_prefix = kErasureItems,
                        .as_of = as_of,
                        .versions_max = UINT64_MAX,
                        .brief = true};
  RETURN_IF_ERROR(ForEachVersion(store, log, query, [&](const ItemVersion& version) {
    const std::optional<ErasureItemName> name = ParseErasureItem(version.item);
    if (name && (id.empty() || name->id == id)) records.push_back(version.index);
    return true;
  }));
  std::ranges::sort(records);
  if (records.empty()) return ErasureOrders({});
  // The log's first control record has its UUID.
  ASSIGN_OR_RETURN(const auto controls, store.ControlFrames(log, 1, records.front()));
  if (controls.empty()) return Status(Code::kCorrupt, Msg("record {} begins no epoch", {1}));
  ASSIGN_OR_RETURN(const RecordView first, ViewRecord(controls.begin()->second));
  ASSIGN_OR_RETURN(const ControlState control, DecodeControl(first.payload));
  ErasureOrders orders(std::move(keys), control.log_uuid);
  Status viewed;
  RETURN_IF_ERROR(store.Pick(log, records, [&](uint64_t /*index*/, std::string_view frame) {
    const Result<RecordView> record = ViewRecord(frame);
    viewed = record.status();
    if (record.ok()) orders.Take(*record);
    return record.ok();
  }));
  RETURN_IF_ERROR(viewed);
  return orders;
}

}  // namespace kembar

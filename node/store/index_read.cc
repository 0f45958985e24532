// SPDX-License-Identifier: Apache-2.0
// index_read.cc — RocksStore's methods that read its index, and bring it up to date with the log.
#include <optional>

#include "node/store/index.h"
#include "node/store/keys.h"
#include "node/store/rocks_store.h"
#include "node/store/view.h"
#include "replicator/base/bytes.h"

namespace kembar {
namespace {

constexpr size_t kRebuildBytes = size_t{4} << 20;  // of records, in one write
constexpr uint64_t kRecordsBetweenReports = 1'000'000;

Status Malformed(const std::string& log, std::string_view what) {
  return {Code::kCorrupt, "log " + log + ": the index holds " + std::string(what), kRebuildHint};
}

// The last index of a source's batch, as it is stored under the batch's position.
Result<uint64_t> LastIndexIn(const std::string& log, std::string_view value) {
  if (value.size() != 8) return Malformed(log, "a malformed position");
  return ReadBigEndian64(value);
}

// Decodes the stored value into `version`, and keeps the names in it.
Status Decode(const std::string& log, uint64_t index, std::string_view value,
              ItemVersion* version) {
  const bool brief = value.size() == kBriefVersionBytes;
  Result<ItemVersion> decoded = brief ? DecodeBriefVersion(value) : DecodeItemVersion(value);
  if (!decoded.ok()) return CorruptAt(log, index, decoded.status().message());
  decoded->package = std::move(version->package);
  decoded->item = std::move(version->item);
  decoded->index = index;
  *version = *std::move(decoded);
  return {};
}

// Visits the versions of one item, from record `from` to the oldest. `item` is the item's key, and
// `version` has its names.
Result<Visit> VisitVersions(const std::string& log, const std::string& item, uint64_t from,
                            const ItemIndex::ItemVisitor& each, ItemScan* versions,
                            ItemVersion* version) {
  versions->SkipTo(keys::VersionKey(item, from));
  for (; versions->Valid() && versions->key().starts_with(item); versions->Next()) {
    RETURN_IF_ERROR(Decode(log, keys::IndexOf(versions->key()), versions->value(), version));
    const Visit next = each(*version);
    if (next != Visit::kNext) return next;
  }
  return Visit::kNextItem;
}

}  // namespace

// Two seeks for each source: to its last position, then past it.
Result<std::map<std::string, std::pair<uint64_t, uint64_t>>> LastPositions(const View& view,
                                                                           const std::string& log,
                                                                           uint64_t last_index) {
  std::map<std::string, std::pair<uint64_t, uint64_t>> positions;
  PrefixScan scan(view, Family::kPositions, keys::PositionsPrefix(log));
  scan.SeekToFirst();
  while (scan.Valid()) {
    keys::Parser first(scan.rest());
    const std::string source = first.Str();
    if (!first.ok()) return Malformed(log, "a malformed position");
    scan.SeekForPrev(keys::PositionKey(log, source, UINT64_MAX));
    RETURN_IF_ERROR(scan.status().Prepend("log " + log));
    if (!scan.Valid()) return Malformed(log, "a malformed position");
    const uint64_t position = scan.Number();
    ASSIGN_OR_RETURN(const uint64_t index, LastIndexIn(log, scan.value()));
    if (index > last_index) {
      return CorruptAt(log, index, "a position of source " + source + " beyond the log's end");
    }
    positions[source] = {position, index};
    scan.Seek(keys::PrefixEnd(keys::PositionsPrefix(log, source)));
  }
  RETURN_IF_ERROR(scan.status().Prepend("log " + log));
  return positions;
}

Status RocksStore::OpenIndex(const RocksOptions& options) {
  RETURN_IF_ERROR(engine_->OpenIndex(options));
  ASSIGN_OR_RETURN(const std::vector<std::string> logs, Logs());
  for (const std::string& log : logs) RETURN_IF_ERROR(BringIndexUp(log, options.index_progress));
  return index_->Store();
}

// Continues from the record that the index has reached, if that record is still a part of this log.
// Otherwise it starts from the beginning.
Status RocksStore::BringIndexUp(const std::string& log, const IndexProgress& progress) {
  LogEnd end;
  LogEnd applied;
  {
    const View view(*engine_);
    ASSIGN_OR_RETURN(end, ReadEnd(view, log));
    ASSIGN_OR_RETURN(applied, ReadEnd(view, log, Family::kPositions, keys::AppliedKey(log)));
    // A replica can't start without these. They are read now, while the index can still be rebuilt.
    RETURN_IF_ERROR(LastPositions(view, log, end.last_index).status());
  }
  if (applied == end) return {};
  const Result<Digest> root = RootAt(log, applied.last_index);
  if (!root.ok() || *root != applied.root) {
    applied = {.last_index = 0, .root = merkle::EmptyRoot()};
    rocksdb::WriteBatch changes;
    RemoveFromIndex(*engine_, log, &changes);
    RETURN_IF_ERROR(index_->Rewind(&changes));
  }
  uint64_t reported = 0;
  while (applied.last_index < end.last_index) {
    ASSIGN_OR_RETURN(const FrameBatch frames,
                     Read(log, applied.last_index + 1, end.last_index, kRebuildBytes));
    const Result<std::vector<RecordView>> records = ViewRecords(frames);
    if (!records.ok()) return records.status().Prepend("log " + log);
    applied = {.last_index = frames.last_index(), .root = frames.root};
    IndexEntries entries;
    entries.Add(log, *records, applied);
    RETURN_IF_ERROR(index_->Add(entries));
    const bool done = applied.last_index == end.last_index;
    if (!progress || (!done && applied.last_index < reported + kRecordsBetweenReports)) continue;
    reported = applied.last_index;
    progress(log, reported, end.last_index);
  }
  return {};
}

Status RocksStore::MarkStale() {
  rocksdb::WriteBatch changes;
  changes.Delete(engine_->family(Family::kPositions), keys::NodeKey("format"));
  return index_->Rewind(&changes).Prepend("mark the index as stale");
}

Status RocksStore::VisitPositions(const std::string& log, const PositionVisitor& each) const {
  RETURN_IF_ERROR(index_->Store());
  const View view(*engine_);
  PrefixScan scan(view, Family::kPositions, keys::PositionsPrefix(log));
  for (scan.SeekToFirst(); scan.Valid(); scan.Next()) {
    keys::Parser key(scan.rest());
    const std::string source = key.Str();
    const uint64_t position = key.Number();
    if (!key.AtEnd()) return Malformed(log, "a malformed position");
    ASSIGN_OR_RETURN(const uint64_t index, LastIndexIn(log, scan.value()));
    each(source, {position, index});
  }
  return scan.status().Prepend("log " + log);
}

Result<uint64_t> RocksStore::FindPosition(const std::string& log, const std::string& source,
                                          uint64_t position) const {
  RETURN_IF_ERROR(index_->Store());
  const View view(*engine_);
  ASSIGN_OR_RETURN(const auto value,
                   view.Get(Family::kPositions, keys::PositionKey(log, source, position)));
  return value ? LastIndexIn(log, *value) : uint64_t{0};
}

// Sources append often, so the wanted batch is usually near the last one.
Result<SourcePosition> RocksStore::LastPosition(const std::string& log, const std::string& source,
                                                uint64_t as_of) const {
  RETURN_IF_ERROR(index_->Store());
  const View view(*engine_);
  PrefixScan scan(view, Family::kPositions, keys::PositionsPrefix(log, source));
  for (scan.SeekToLast(); scan.Valid(); scan.Prev()) {
    ASSIGN_OR_RETURN(const uint64_t index, LastIndexIn(log, scan.value()));
    if (index <= as_of) return SourcePosition{scan.Number(), index};
  }
  RETURN_IF_ERROR(scan.status().Prepend("log " + log));
  return SourcePosition();
}

Status RocksStore::VisitItems(const std::string& log, const ItemRange& range,
                              const ItemVisitor& each) const {
  RETURN_IF_ERROR(index_->Store());
  const View view(*engine_);
  const std::string& wanted = range.item_prefix;
  const std::string prefix = range.package.empty() ? keys::ItemsPrefix(log)
                                                   : keys::ItemsPrefix(log, range.package, wanted);
  const size_t names_at = keys::ItemsPrefix(log).size();
  ItemScan versions(view, Family::kItems, Family::kManyItems, prefix);
  std::optional<ItemScan> newest;
  if (range.brief) newest.emplace(view, Family::kNewest, Family::kManyNewest, prefix);
  ItemScan& items = newest ? *newest : versions;
  while (items.Valid()) {
    const std::string item(newest ? items.key() : keys::ItemKeyOf(items.key()));
    keys::Parser key(std::string_view(item).substr(names_at));
    ItemVersion version;
    version.package = key.Str();
    version.item = key.Str();
    if (!key.AtEnd() || items.value().size() < 8 + kBriefVersionBytes) {
      return Malformed(log, "a malformed item");
    }
    if (!range.statements && version.item.starts_with(kStatement)) {
      items.SkipTo(keys::PrefixEnd(item));
      continue;
    }
    if (!version.item.starts_with(wanted)) {
      items.SkipTo(version.item < wanted
                       ? keys::ItemsPrefix(log, version.package, wanted)
                       : keys::PrefixEnd(keys::ItemsPrefix(log, version.package)));
      continue;
    }
    Visit next = Visit::kWhole;
    uint64_t from = range.as_of;
    const uint64_t index = newest ? keys::IndexOf(items.value().substr(0, 8)) : 0;
    if (index > 0 && index <= range.as_of) {
      RETURN_IF_ERROR(Decode(log, index, items.value().substr(8), &version));
      next = each(version);
      from = next == Visit::kNext ? index - 1 : index;
    }
    if (next == Visit::kNext || next == Visit::kWhole) {
      ASSIGN_OR_RETURN(next, VisitVersions(log, item, from, each, &versions, &version));
    }
    if (next == Visit::kStop) return {};
    if (next == Visit::kNextPackage) {
      items.SkipTo(keys::PrefixEnd(keys::ItemsPrefix(log, version.package)));
    } else if (newest) {
      items.Next();
    } else {
      items.SkipTo(keys::PrefixEnd(item));
    }
  }
  RETURN_IF_ERROR(versions.status());
  return items.status();
}

}  // namespace kembar

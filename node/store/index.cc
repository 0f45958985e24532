// SPDX-License-Identifier: Apache-2.0
// index.cc — see index.h. Also the methods of RocksStore that read the index.
#include "node/store/index.h"

#include <rocksdb/sst_file_writer.h>

#include <algorithm>
#include <optional>
#include <vector>

#include "node/store/log_scan.h"
#include "node/store/rocks_store.h"

namespace kembar {
namespace {

constexpr size_t kUnstoredBytesMax = size_t{8} << 20;
// With at least this many entries, a file costs less than single writes.
constexpr size_t kFileEntriesMin = 10'000;
constexpr size_t kNewestBytes = 8 + kBriefVersionBytes;

using IndexEntry = std::pair<std::string_view, std::string_view>;  // key, value

// The two parts of a version's key (keys::VersionKey).
std::string_view ItemKeyOf(std::string_view key) { return key.substr(0, key.size() - 8); }
uint64_t VersionIndex(std::string_view key) { return ~ReadBigEndian64(key.substr(key.size() - 8)); }

// Adds the value for family `newest` to `out`, from the entry of an item's newest version.
void AppendNewest(std::string_view version_key, std::string_view value, std::string* out) {
  out->append(version_key.substr(version_key.size() - 8));
  out->append(value.substr(0, kBriefVersionBytes));
}

// Adds an entry to a list of IndexEntries, and returns its size.
size_t AddEntry(std::string_view key, std::string_view value, std::string* list) {
  ByteWriter out(list);
  out.Str(key);
  out.Str(value);
  return key.size() + value.size();
}

std::vector<IndexEntry> EntriesOf(std::string_view list) {
  std::vector<IndexEntry> entries;
  for (ByteReader in(list); !in.AtEnd();) {
    const std::string_view key = in.Str();
    entries.emplace_back(key, in.Str());
  }
  return entries;
}

// Walks the entries of items in order, whichever of two families holds them.
class ItemScan {
 public:
  // Scans the entries whose keys begin with `prefix`, starting at the first.
  ItemScan(const View& view, Family some, Family many, const std::string& prefix)
      : some_(view, some, prefix), many_(view, many, prefix) {
    Seek(prefix);
  }
  void Seek(const std::string& target) {
    some_.Seek(target);
    many_.Seek(target);
    Choose();
  }

  void SkipTo(const std::string& target) {
    some_.SkipTo(target);
    many_.SkipTo(target);
    Choose();
  }

  void Next() {
    PrefixScan& other = at_ == &some_ ? many_ : some_;
    if (other.Valid() && other.key() == at_->key()) other.Next();
    at_->Next();
    Choose();
  }

  // If one family has failed, the other one alone would give outdated versions.
  bool Valid() const { return at_->Valid() && !some_.failed() && !many_.failed(); }
  std::string_view key() const { return at_->key(); }
  std::string_view value() const { return at_->value(); }
  Status status() const { return some_.status().ok() ? many_.status() : some_.status(); }

 private:
  // Both families may have an item's newest version. Then the higher index is right, which has the
  // lower value. After a crash, both may have the same version.
  void Choose() {
    at_ = &some_;
    if (!many_.Valid()) return;
    const int order = some_.Valid() ? many_.key().compare(some_.key()) : -1;
    if (order < 0 || (order == 0 && many_.value() < some_.value())) at_ = &many_;
  }

  PrefixScan some_;
  PrefixScan many_;
  PrefixScan* at_ = nullptr;
};

// Stores sorted entries. A few go into `batch`, for family `some`. Many become a file of `many`.
Status StoreSorted(const RocksDatabase& db, Family some, Family many,
                   std::span<const IndexEntry> entries, rocksdb::WriteBatch* batch) {
  if (entries.size() < kFileEntriesMin) {
    for (const auto& [key, value] : entries) batch->Put(db.family(some), key, value);
    return {};
  }
  const std::string path = db.dir() + "/new";  // overwrites one left by a crash
  rocksdb::ColumnFamilyHandle* const family = db.family(many);
  rocksdb::SstFileWriter file(rocksdb::EnvOptions(), db.rocks()->GetOptions(family), family);
  RETURN_IF_ERROR(db.Map(file.Open(path), Msg("write")));
  for (const auto& [key, value] : entries)
    RETURN_IF_ERROR(db.Map(file.Put(key, value), Msg("write")));
  RETURN_IF_ERROR(db.Map(file.Finish(), Msg("write")));
  rocksdb::IngestExternalFileOptions options;
  options.move_files = true;
  options.write_global_seqno = false;
  return db.Map(db.rocks()->IngestExternalFile(family, {path}, options), Msg("write"));
}

Status StoreEntries(const IndexEntries& entries, RocksDatabase* db) {
  rocksdb::WriteBatch batch;
  // The rows of a table are often numbered, and are copied in that order. Numbers of equal length
  // sort as texts, so the files of a table do not overlap, and RocksDB never has to merge them.
  for (const auto& [size, list] : entries.versions) {
    std::vector<IndexEntry> versions = EntriesOf(list);
    const auto before = [](const IndexEntry& a, const IndexEntry& b) { return a.first < b.first; };
    if (!std::is_sorted(versions.begin(), versions.end(), before)) {
      std::stable_sort(versions.begin(), versions.end(), before);  // it profits from sorted runs
    }
    std::vector<IndexEntry> newest;
    std::string values;  // the values of `newest`
    values.reserve(versions.size() * kNewestBytes);
    for (const auto& [key, value] : versions) {
      const std::string_view item = ItemKeyOf(key);
      if (!newest.empty() && newest.back().first == item) continue;
      AppendNewest(key, value, &values);
      newest.emplace_back(item, std::string_view(values).substr(values.size() - kNewestBytes));
    }
    RETURN_IF_ERROR(StoreSorted(*db, Family::kItems, Family::kManyItems, versions, &batch));
    RETURN_IF_ERROR(StoreSorted(*db, Family::kNewest, Family::kManyNewest, newest, &batch));
  }
  for (const auto& [key, value] : EntriesOf(entries.positions)) {
    batch.Put(db->family(Family::kPositions), key, value);
  }
  for (const auto& [log, end] : entries.ends) {
    batch.Put(db->family(Family::kPositions), keys::AppliedKey(log), EncodeLogEnd(end));
  }
  return db->Write(&batch);
}

// Removes the version of an item in record `index`, for a truncation after record `after`. `item`
// is the item's key, and `versions` is a scan of all versions in the log.
void RemoveVersion(const RocksDatabase& db, const std::string& item, uint64_t index, uint64_t after,
                   ItemScan* versions, rocksdb::WriteBatch* changes) {
  for (const Family family : {Family::kItems, Family::kManyItems}) {
    changes->Delete(db.family(family), keys::VersionKey(item, index));
  }
  changes->Delete(db.family(Family::kManyNewest), item);
  versions->Seek(keys::VersionKey(item, after));
  if (versions->Valid() && versions->key().starts_with(item)) {
    std::string newest;
    AppendNewest(versions->key(), versions->value(), &newest);
    changes->Put(db.family(Family::kNewest), item, newest);
  } else {
    changes->Delete(db.family(Family::kNewest), item);
  }
}

// Removes the entries of `record`.
Status RemoveEntries(const RocksDatabase& db, const std::string& log, const RecordView& record,
                     uint64_t after, ItemScan* versions, rocksdb::WriteBatch* changes) {
  if (!record.source.empty()) {
    changes->Delete(db.family(Family::kPositions),
                    keys::PositionKey(log, record.source, record.position));
  }
  if (!IsItem(record.kind)) return {};
  ForIndexedNames(record, [&](std::string_view package, std::string_view name) {
    const std::string item = keys::ItemKey(log, package, name);
    RemoveVersion(db, item, record.index, after, versions, changes);
  });
  return versions->status();
}

// Removes the entries of all records after `after` without these records. It reads the whole index.
Status RemoveAllAfter(const View& view, const std::string& log, uint64_t after, ItemScan* versions,
                      rocksdb::WriteBatch* changes) {
  ItemScan all(view, Family::kItems, Family::kManyItems, keys::ItemsPrefix(log));
  for (; all.Valid() && versions->status().ok(); all.Next()) {
    const uint64_t index = VersionIndex(all.key());
    if (index <= after) continue;
    RemoveVersion(view.db(), std::string(ItemKeyOf(all.key())), index, after, versions, changes);
  }
  RETURN_IF_ERROR(all.status());
  RETURN_IF_ERROR(versions->status());
  rocksdb::ColumnFamilyHandle* const family = view.db().family(Family::kPositions);
  const std::string end = keys::WithNumber({}, after);
  PrefixScan positions(view, Family::kPositions, keys::PositionsPrefix(log));
  for (positions.SeekToFirst(); positions.Valid(); positions.Next()) {
    if (positions.value() > end) changes->Delete(family, positions.key());
  }
  RETURN_IF_ERROR(positions.status());
  PrefixScan gaps(view, Family::kPositions, keys::UnindexedPrefix(log));
  for (gaps.SeekToFirst(); gaps.Valid(); gaps.Next()) {
    if (gaps.value() <= end) continue;
    gaps.Number() > after ? changes->Delete(family, gaps.key())
                          : changes->Put(family, gaps.key(), end);
  }
  return gaps.status();
}

Status Malformed(const std::string& log, const Msg& what) {
  return DamagedLog(Msg("log {}: the index holds {}", {log, what}));
}

// Reads the value that is stored under a source's position: the last index of that batch.
Result<uint64_t> LastIndexIn(const std::string& log, std::string_view value) {
  if (value.size() != 8) return Malformed(log, Msg("a malformed position"));
  return ReadBigEndian64(value);
}

// Decodes the stored value into `version`, and keeps the names in it.
Status DecodeInto(const std::string& log, uint64_t index, std::string_view value,
                  ItemVersion* version) {
  version->index = index;
  if (DecodeItemVersion(value, version)) return {};
  return CorruptAt(log, index, Msg("stored item version is malformed"));
}

// Visits the versions of one item, from record `from` to the oldest. `item` is the item's key, and
// `version` has its names.
Result<Visit> VisitVersions(const std::string& log, const std::string& item, uint64_t from,
                            const ItemIndex::ItemVisitor& each, ItemScan* versions,
                            ItemVersion* version) {
  versions->SkipTo(keys::VersionKey(item, from));
  for (; versions->Valid() && versions->key().starts_with(item); versions->Next()) {
    RETURN_IF_ERROR(DecodeInto(log, VersionIndex(versions->key()), versions->value(), version));
    const Visit next = each(*version);
    if (next != Visit::kNext) return next;
  }
  RETURN_IF_ERROR(versions->status());
  return Visit::kNextItem;
}

}  // namespace

// ---- Writing -----------------------------------------------------------------------------------

void IndexEntries::Add(const std::string& log, std::span<const RecordView> records,
                       const LogEnd& end) {
  std::string key = keys::ItemsPrefix(log);  // its memory is used again for each entry
  const size_t names_at = key.size();
  std::string value;
  for (const RecordView& record : records) {
    if (IsItem(record.kind)) {
      EncodeItemVersion(record, &value);
      ForIndexedNames(record, [&](std::string_view package, std::string_view name) {
        key.resize(names_at);
        key = keys::WithText(std::move(key), package);
        key = keys::VersionKey(keys::WithText(std::move(key), name), record.index);
        bytes += AddEntry(key, value, &versions[key.size()]);
      });
    }
    // All records of a source's batch share one position, which is written once.
    const RecordView* const next = &record == &records.back() ? nullptr : &record + 1;
    if (!record.source.empty() &&
        (next == nullptr || next->source != record.source || next->position != record.position)) {
      bytes += AddEntry(keys::PositionKey(log, record.source, record.position),
                        keys::WithNumber({}, record.index), &positions);
    }
  }
  ends[log] = end;
}

void IndexEntries::AddSpare(const std::string& log, uint64_t index, std::string_view hashes) {
  bytes += AddEntry(keys::WithNumber(keys::SparePrefix(log), index),
                    hashes.substr(hashes.size() - sizeof(Digest)), &positions);
}

void IndexEntries::AddGap(const std::string& log, uint64_t first, uint64_t last) {
  bytes += AddEntry(keys::WithNumber(keys::UnindexedPrefix(log), first), keys::WithNumber({}, last),
                    &positions);
}

Status IndexWriter::Add(const IndexEntries& entries) {
  MutexLock lock(&mutex_);
  RETURN_IF_ERROR(failed_);
  const bool were_few = waiting_.bytes < kUnstoredBytesMax;
  for (const auto& [size, more] : entries.versions) waiting_.versions[size] += more;
  waiting_.positions += entries.positions;
  for (const auto& [log, end] : entries.ends) waiting_.ends[log] = end;
  waiting_.bytes += entries.bytes;
  const bool are_few = waiting_.bytes < kUnstoredBytesMax;
  const bool too_many = waiting_.bytes >= kUnstoredBytesMax * 3 / 2;
  lock.Unlock();
  if (too_many) return Store();
  if (were_few && !are_few)
    worker_.Run([this] { Store().IgnoreError(); });  // the next call returns it
  return {};
}

Status IndexWriter::Store() {
  const MutexLock storing(&storing_);
  return StoreWaiting();
}

Status IndexWriter::StoreWaiting() {
  MutexLock lock(&mutex_);
  if (!failed_.ok() || (waiting_.ends.empty() && waiting_.bytes == 0)) return failed_;
  const IndexEntries entries = std::exchange(waiting_, {});
  being_stored_ = &entries;
  lock.Unlock();
  const Status stored = StoreEntries(entries, db_.get());
  {
    const MutexLock stored_now(&mutex_);
    being_stored_ = nullptr;
  }
  if (stored.code() != Code::kCorrupt) return Remember(stored);
  // A damaged file was in the way. The log goes on, and the index is made again. Without its format
  // number, that happens after a crash too.
  Lose();
  rocksdb::WriteBatch changes;
  changes.Delete(db_->family(Family::kPositions), keys::NodeKey("format"));
  return Remember(db_->Write(&changes));
}

Status IndexWriter::Read(const std::function<Status()>& reader) {
  RETURN_IF_ERROR(Store());
  return ReadStored(reader);
}

Result<uint64_t> IndexWriter::NewestUnstored(const std::string& item_key, uint64_t as_of) {
  const MutexLock lock(&mutex_);
  RETURN_IF_ERROR(failed_);
  uint64_t newest = 0;
  for (const IndexEntries* entries : {being_stored_, &std::as_const(waiting_)}) {
    if (entries == nullptr) continue;
    const auto list = entries->versions.find(keys::VersionKey(item_key, 0).size());
    if (list == entries->versions.end()) continue;
    for (const auto& [key, value] : EntriesOf(list->second)) {
      if (key.starts_with(item_key) && VersionIndex(key) <= as_of)
        newest = std::max(newest, VersionIndex(key));
    }
  }
  return newest;
}

Status IndexWriter::ReadStored(const std::function<Status()>& reader) const {
  const uint64_t before = losses();
  if (whole()) {
    RETURN_IF_ERROR(reader());
    if (before == losses()) return {};
  }
  return {Code::kUnavailable,
          Msg("the index of the log is made again, because the disk has damaged it"),
          Msg("try again later, or ask another site")};
}

Status IndexWriter::Insert(const std::string& log, std::span<const RecordView> records,
                           const std::map<uint64_t, uint64_t>& gaps) {
  RETURN_IF_ERROR(Store());
  rocksdb::WriteBatch changes;
  rocksdb::ColumnFamilyHandle* const positions = db_->family(Family::kPositions);
  IndexEntries entries;
  entries.Add(log, records, {});
  for (const auto& [size, list] : entries.versions) {
    for (const auto& [key, value] : EntriesOf(list)) {  // the oldest first
      changes.Put(db_->family(Family::kItems), key, value);
      const std::string item(ItemKeyOf(key));
      std::string newest;
      AppendNewest(key, value, &newest);
      ASSIGN_OR_RETURN(const auto known, db_->Get(Family::kNewest, item));
      if (!known || newest < *known) changes.Put(db_->family(Family::kNewest), item, newest);
    }
  }
  for (const auto& [key, value] : EntriesOf(entries.positions)) {
    ASSIGN_OR_RETURN(const auto known, db_->Get(Family::kPositions, std::string(key)));
    if (!known || value > *known) changes.Put(positions, key, value);
  }
  const std::string prefix = keys::UnindexedPrefix(log);
  changes.DeleteRange(positions, prefix, keys::PrefixEnd(prefix));
  for (const auto& [first, last] : gaps) {
    changes.Put(positions, keys::WithNumber(prefix, first), keys::WithNumber({}, last));
  }
  return db_->Write(&changes);
}

Status IndexWriter::Remember(const Status& status) {
  const MutexLock lock(&mutex_);
  return failed_ = status;
}

Status IndexWriter::Change(rocksdb::WriteBatch* changes) {
  const MutexLock storing(&storing_);
  RETURN_IF_ERROR(StoreWaiting());
  RETURN_IF_ERROR(Remember(db_->Write(changes)));
  return Remember(db_->Flush());
}

Status IndexWriter::Remove(const std::string& log) {
  const std::string begin = keys::LogPrefix(log);
  rocksdb::WriteBatch changes;
  for (const Family family : kIndexFamilies) {
    changes.DeleteRange(db_->family(family), begin, keys::PrefixEnd(begin));
  }
  return Change(&changes);
}

Status IndexWriter::Truncate(const View& records, const std::string& log, const LogEnd& end,
                             uint64_t last_index) {
  RETURN_IF_ERROR(Store());
  const View view(*db_);
  ItemScan versions(view, Family::kItems, Family::kManyItems, keys::ItemsPrefix(log));
  rocksdb::WriteBatch changes;
  LogScan scan(records, log);
  const uint64_t after = end.last_index;
  for (uint64_t index = after + 1; index <= last_index; ++index) {
    scan.Seek(index);
    const Result<RecordView> record = scan.Decode(index);
    if (record.status().code() == Code::kCorrupt) {
      RETURN_IF_ERROR(RemoveAllAfter(view, log, after, &versions, &changes));
      break;
    }
    RETURN_IF_ERROR(record.status());
    RETURN_IF_ERROR(RemoveEntries(*db_, log, *record, after, &versions, &changes));
  }
  if (after > 0) {
    // The truncation may cut a source's batch in two. What remains of it ends here.
    scan.Seek(after);
    const Result<RecordView> last = scan.Decode(after);
    if (last.status().code() != Code::kCorrupt) RETURN_IF_ERROR(last.status());
    if (last.ok() && !last->source.empty()) {
      changes.Put(db_->family(Family::kPositions),
                  keys::PositionKey(log, last->source, last->position),
                  keys::WithNumber({}, after));
    }
  }
  changes.DeleteRange(db_->family(Family::kPositions),
                      keys::WithNumber(keys::SparePrefix(log), after + 1),
                      keys::PrefixEnd(keys::SparePrefix(log)));
  changes.Put(db_->family(Family::kPositions), keys::AppliedKey(log), EncodeLogEnd(end));
  return Change(&changes);
}

// ---- Reading -----------------------------------------------------------------------------------

// Two seeks for each source: to its last position, then past it.
Result<RocksStore::Positions> RocksStore::LastPositions(const std::string& log) const {
  Positions positions;
  PrefixScan scan(index_->db(), Family::kPositions, keys::PositionsPrefix(log));
  // The end is read after the scan was opened, because the log may grow.
  ASSIGN_OR_RETURN(const LogEnd end, ReadEnd(View(*db_), Family::kMeta, keys::EndKey(log)));
  scan.SeekToFirst();
  while (scan.Valid()) {
    keys::Parser first(scan.rest());
    const std::string source = first.Str();
    if (!first.ok()) return Malformed(log, Msg("a malformed position"));
    scan.SeekForPrev(keys::PositionKey(log, source, UINT64_MAX));
    RETURN_IF_ERROR(scan.status().Prepend(Msg("log {}", {log})));
    if (!scan.Valid()) return Malformed(log, Msg("a malformed position"));
    const uint64_t position = scan.Number();
    ASSIGN_OR_RETURN(const uint64_t index, LastIndexIn(log, scan.value()));
    if (index > end.last_index) {
      return CorruptAt(log, index, Msg("a position of source {} beyond the log's end", {source}));
    }
    positions[source] = {position, index};
    scan.Seek(keys::PrefixEnd(keys::WithText(keys::PositionsPrefix(log), source)));
  }
  RETURN_IF_ERROR(scan.status().Prepend(Msg("log {}", {log})));
  return positions;
}

Status RocksStore::MarkStale() {
  rocksdb::WriteBatch changes;
  changes.Delete(index_->db().family(Family::kPositions), keys::NodeKey("format"));
  return index_->Change(&changes).Prepend(Msg("mark the index as stale"));
}

Status RocksStore::VisitPositions(const std::string& log, const PositionVisitor& each) const {
  return index_->Read([&]() -> Status {
    PrefixScan scan(index_->db(), Family::kPositions, keys::PositionsPrefix(log));
    for (scan.SeekToFirst(); scan.Valid(); scan.Next()) {
      keys::Parser key(scan.rest());
      const std::string source = key.Str();
      const uint64_t position = key.Number();
      if (!key.AtEnd()) return Malformed(log, Msg("a malformed position"));
      ASSIGN_OR_RETURN(const uint64_t index, LastIndexIn(log, scan.value()));
      each(source, {position, index});
    }
    return scan.status().Prepend(Msg("log {}", {log}));
  });
}

Result<uint64_t> RocksStore::FindPosition(const std::string& log, const std::string& source,
                                          uint64_t position) const {
  std::optional<std::string> value;
  RETURN_IF_ERROR(index_->Read([&]() -> Status {
    const std::string key = keys::PositionKey(log, source, position);
    ASSIGN_OR_RETURN(value, index_->db().Get(Family::kPositions, key));
    return {};
  }));
  return value ? LastIndexIn(log, *value) : uint64_t{0};
}

// Sources append often, so the wanted batch is usually near the last one.
Result<SourcePosition> RocksStore::LastPosition(const std::string& log, const std::string& source,
                                                uint64_t as_of) const {
  SourcePosition found;
  RETURN_IF_ERROR(index_->Read([&]() -> Status {
    PrefixScan scan(index_->db(), Family::kPositions,
                    keys::WithText(keys::PositionsPrefix(log), source));
    for (scan.SeekToLast(); scan.Valid(); scan.Prev()) {
      ASSIGN_OR_RETURN(const uint64_t index, LastIndexIn(log, scan.value()));
      if (index > as_of) continue;
      found = {scan.Number(), index};
      break;
    }
    return scan.status().Prepend(Msg("log {}", {log}));
  }));
  return found;
}

Status RocksStore::VisitItems(const std::string& log, const ItemRange& range,
                              const ItemVisitor& each) const {
  return index_->Read([&] { return VisitStoredItems(log, range, each); });
}

Result<uint64_t> RocksStore::NewestIndexOf(const std::string& log, const std::string& package,
                                           const std::string& item, uint64_t as_of) const {
  const std::string key = keys::WithText(keys::WithText(keys::ItemsPrefix(log), package), item);
  ASSIGN_OR_RETURN(uint64_t index, index_->NewestUnstored(key, as_of));
  const auto take = [&](const ItemVersion& version) {
    if (version.item == item) index = std::max(index, version.index);
    return Visit::kStop;
  };
  RETURN_IF_ERROR(index_->ReadStored([&] {
    return VisitStoredItems(log, {package, item, as_of}, take);
  }));
  return index;
}

Status RocksStore::VisitStoredItems(const std::string& log, const ItemRange& range,
                                    const ItemVisitor& each) const {
  const View view(index_->db());
  const std::string& wanted = range.item_prefix;
  const std::string all = keys::ItemsPrefix(log);
  const auto first_of = [&](const std::string& package) {
    return keys::WithTextPrefix(keys::WithText(all, package), wanted);
  };
  const auto after = [&](const std::string& package) {
    return keys::PrefixEnd(keys::WithText(all, package));
  };
  const std::string prefix = range.package.empty() ? all : first_of(range.package);
  ItemScan versions(view, Family::kItems, Family::kManyItems, prefix);
  std::optional<ItemScan> newest;
  if (range.brief) newest.emplace(view, Family::kNewest, Family::kManyNewest, prefix);
  ItemScan& items = newest ? *newest : versions;
  while (items.Valid()) {
    const std::string item(newest ? items.key() : ItemKeyOf(items.key()));
    keys::Parser key(std::string_view(item).substr(all.size()));
    ItemVersion version;
    version.package = key.Str();
    version.item = key.Str();
    if (!key.AtEnd() || items.value().size() < kNewestBytes) {
      return Malformed(log, Msg("a malformed item"));
    }
    if (!range.statements && version.item.starts_with(kStatement)) {
      items.SkipTo(keys::PrefixEnd(item));
      continue;
    }
    if (!version.item.starts_with(wanted)) {
      items.SkipTo(version.item < wanted ? first_of(version.package) : after(version.package));
      continue;
    }
    Visit next = Visit::kWhole;
    uint64_t from = range.as_of;
    const uint64_t index = newest ? VersionIndex(items.value().substr(0, 8)) : 0;
    if (index > 0 && index <= range.as_of) {
      RETURN_IF_ERROR(DecodeInto(log, index, items.value().substr(8), &version));
      next = each(version);
      from = next == Visit::kNext ? index - 1 : index;
    }
    if (next == Visit::kNext || next == Visit::kWhole) {
      ASSIGN_OR_RETURN(next, VisitVersions(log, item, from, each, &versions, &version));
    }
    if (next == Visit::kStop) return {};
    if (next == Visit::kNextPackage) {
      items.SkipTo(after(version.package));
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

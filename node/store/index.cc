// SPDX-License-Identifier: Apache-2.0
// index.cc — see index.h. Also the methods of RocksStore that read positions of sources.
#include "node/store/index.h"

#include <rocksdb/sst_file_writer.h>

#include <algorithm>
#include <vector>

#include "node/store/index_scan.h"
#include "node/store/log_scan.h"
#include "node/store/rocks_store.h"
#include "replicator/base/many_digests.h"

namespace kembar {
namespace {

constexpr size_t kUnstoredBytesMax = size_t{8} << 20;
// With at least this many entries, a file costs less than single writes.
constexpr size_t kFileEntriesMin = 10'000;

using IndexEntry = std::pair<std::string_view, std::string_view>;  // key, value

// Adds the value for family `newest` to `out`, from the entry of an item's newest version.
void AppendNewest(std::string_view version_key, std::string_view value, std::string* out) {
  out->append(version_key.substr(version_key.size() - 8));
  out->append(value);
}

bool IsDeletionValue(std::string_view value) {
  return value.size() > 1 && static_cast<RecordKind>(value[1]) == RecordKind::kDelete;
}

// Where the letter is in a key that says what kind of key it is.
size_t KindOfKeyAt(std::string_view key) { return size_t{1} + static_cast<uint8_t>(key[0]); }

// The key in family `newest` if this is the key of a statement; otherwise empty.
std::string StatementKeyOf(std::string_view item_key) {
  constexpr std::string_view kEndOfText("\0\1", 2);
  const size_t kind_at = KindOfKeyAt(item_key);
  const size_t package_end = item_key.find(kEndOfText, kind_at);
  if (package_end == item_key.npos ||
      !item_key.substr(package_end + 2).starts_with(kAttributeMark)) {
    return {};
  }
  std::string key(item_key);
  key[kind_at] = 's';
  return key;
}

void DeleteNewest(const RocksDatabase& db, std::string_view key, rocksdb::WriteBatch* changes) {
  changes->Delete(db.family(Family::kNewest), key);
  changes->Delete(db.family(Family::kManyNewest), key);
}

// Makes this version the newest one of its item, even if a later one was. An empty `value` says
// that the item has no version.
void SetNewest(const RocksDatabase& db, std::string_view version_key, std::string_view value,
               rocksdb::WriteBatch* changes) {
  const std::string statement = StatementKeyOf(ItemKeyOf(version_key));
  const std::string_view key = statement.empty() ? ItemKeyOf(version_key) : statement;
  DeleteNewest(db, key, changes);
  if (value.empty() || (statement.empty() && IsDeletionValue(value))) return;
  std::string newest;
  AppendNewest(version_key, value, &newest);
  changes->Put(db.family(Family::kNewest), key, newest);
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

// Stores the newest version of each item among `versions`, which are sorted and have `bytes`.
// Counts the items that are deleted.
Status StoreNewest(const RocksDatabase& db, std::span<const IndexEntry> versions, size_t bytes,
                   rocksdb::WriteBatch* batch, uint64_t* deleted) {
  std::vector<IndexEntry> living;
  std::string values;     // the values of `living`
  values.reserve(bytes);  // it must never reallocate, because `living` points into it
  std::string statements;
  std::string_view item;
  for (const auto& [key, value] : versions) {
    // The newest version of an item sorts first, so the others are skipped.
    if (std::exchange(item, ItemKeyOf(key)) == ItemKeyOf(key)) continue;
    if (const std::string statement = StatementKeyOf(item); !statement.empty()) {
      std::string newest;
      AppendNewest(key, value, &newest);
      AddEntry(statement, newest, &statements);
    } else if (IsDeletionValue(value)) {
      DeleteNewest(db, item, batch);
      ++*deleted;
    } else {
      const size_t begin = values.size();
      AppendNewest(key, value, &values);
      living.emplace_back(item, std::string_view(values).substr(begin));
    }
  }
  RETURN_IF_ERROR(StoreSorted(db, Family::kNewest, Family::kManyNewest, living, batch));
  return StoreSorted(db, Family::kNewest, Family::kManyNewest, EntriesOf(statements), batch);
}

Status StoreEntries(const IndexEntries& entries, RocksDatabase* db, uint64_t* deleted) {
  rocksdb::WriteBatch batch;
  // The rows of a table are often numbered, and are copied in that order. Numbers of equal length
  // sort as texts, so the files of a table do not overlap, and RocksDB never has to merge them.
  for (const auto& [size, list] : entries.versions) {
    std::vector<IndexEntry> versions = EntriesOf(list);
    const auto before = [](const IndexEntry& a, const IndexEntry& b) { return a.first < b.first; };
    if (!std::is_sorted(versions.begin(), versions.end(), before)) {
      std::stable_sort(versions.begin(), versions.end(), before);  // it profits from sorted runs
    }
    RETURN_IF_ERROR(StoreSorted(*db, Family::kItems, Family::kManyItems, versions, &batch));
    RETURN_IF_ERROR(StoreNewest(*db, versions, list.size(), &batch, deleted));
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
  versions->Seek(keys::VersionKey(item, after));
  if (versions->Valid() && versions->key().starts_with(item)) {
    return SetNewest(db, versions->key(), versions->value(), changes);
  }
  SetNewest(db, keys::VersionKey(item, index), {}, changes);
  const std::string log = keys::Parser(item).Log();
  keys::Parser names(std::string_view(item).substr(KindOfKeyAt(item) + 1));
  const std::string package = names.Str();
  if (const std::string name = names.Str(); IsDocument(name)) {
    changes->Delete(db.family(Family::kPositions), keys::PlaceKey(log, name, package));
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
Status RemoveAllAfter(const DatabaseView& view, const std::string& log, uint64_t after,
                      ItemScan* versions, rocksdb::WriteBatch* changes) {
  ItemScan all(view, Family::kItems, Family::kManyItems, keys::ItemsPrefix(log));
  for (; all.Valid() && versions->status().ok(); all.Next()) {
    const uint64_t index = VersionIndex(all.key());
    if (index <= after) continue;
    RemoveVersion(view.db(), std::string(ItemKeyOf(all.key())), index, after, versions, changes);
  }
  RETURN_IF_ERROR(all.status());
  RETURN_IF_ERROR(versions->status());
  rocksdb::ColumnFamilyHandle* const family = view.db().family(Family::kPositions);
  // The values are big-endian indices, so they compare as texts.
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

// Reads the value that is stored under a source's position: the last index of that batch.
Result<uint64_t> LastIndexIn(const std::string& log, std::string_view value) {
  if (value.size() != 8) return MalformedIndex(log, Msg("a malformed position"));
  return ReadBigEndian64(value);
}

Status IndexWasDamaged() {
  return {Code::kUnavailable,
          Msg("the index of the log is made again, because the disk has damaged it"),
          Msg("try again later, or ask another site")};
}

}  // namespace

// ---- Writing -----------------------------------------------------------------------------------

void IndexEntries::Add(const std::string& log, std::span<const RecordView> records,
                       const LogEnd& end) {
  NoteFirst(log, records.empty() ? 0 : records.front().index);
  std::string key = keys::ItemsPrefix(log);  // its memory is used again for each entry
  const size_t names_at = key.size();
  std::vector<std::string_view> payloads;
  payloads.reserve(records.size());
  for (const RecordView& record : records) {
    if (IsItem(record.kind)) payloads.push_back(record.payload);
  }
  const std::vector<Digest> digests = Sha256Each({}, payloads);
  auto digest = digests.begin();
  std::string value;
  for (const RecordView& record : records) {
    if (IsItem(record.kind)) {
      EncodeItemVersion(record, *digest++, &value);
      ForIndexedNames(record, [&](std::string_view package, std::string_view name) {
        key.resize(names_at);
        key = keys::WithText(std::move(key), package);
        key = keys::WithText(std::move(key), name);
        if (record.kind == RecordKind::kDelete && !name.starts_with(kAttributeMark)) {
          bytes += AddEntry(keys::WithNumber(keys::DeletionsPrefix(log), record.index),
                            std::string_view(key).substr(names_at), &positions);
        }
        if (package != kNoPackage && IsDocument(name)) {
          bytes += AddEntry(keys::PlaceKey(log, name, package), {}, &positions);
        }
        key = keys::VersionKey(std::move(key), record.index);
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

void IndexEntries::NoteFirst(const std::string& log, uint64_t index) {
  uint64_t& first = firsts.try_emplace(log, index).first->second;
  first = std::min(first, index);
}

void IndexEntries::AddSpare(const std::string& log, uint64_t index, std::string_view hashes) {
  NoteFirst(log, index);
  bytes += AddEntry(keys::WithNumber(keys::SparePrefix(log), index),
                    hashes.substr(hashes.size() - sizeof(Digest)), &positions);
}

void IndexEntries::AddGap(const std::string& log, uint64_t first, uint64_t last) {
  NoteFirst(log, first);
  bytes += AddEntry(keys::WithNumber(keys::UnindexedPrefix(log), first), keys::WithNumber({}, last),
                    &positions);
}

Status IndexWriter::Add(const IndexEntries& entries) {
  MutexLock lock(&mutex_);
  RETURN_IF_ERROR(failed_);
  const bool were_few = waiting_.bytes < kUnstoredBytesMax;
  for (const auto& [size, more] : entries.versions) waiting_.versions[size] += more;
  waiting_.positions += entries.positions;
  for (const auto& [log, end] : entries.ends) {
    waiting_.ends[log] = end;
    waiting_.NoteFirst(log, end.last_index);
  }
  waiting_.bytes += entries.bytes;
  for (const auto& [log, first] : entries.firsts) waiting_.NoteFirst(log, first);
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
  storing_firsts_ = entries.firsts;
  lock.Unlock();
  uint64_t deleted = 0;
  const Status stored = StoreEntries(entries, db_.get(), &deleted);
  sweeper_.NoteDeleted(deleted);
  {
    const MutexLock stored_now(&mutex_);
    being_stored_ = nullptr;
    if (stored.ok()) storing_firsts_.clear();
  }
  if (stored.code() != Code::kCorrupt) return Remember(stored);
  // A damaged file was in the way. The log goes on, and the index is made again. Without its format
  // number, that happens after a crash too.
  Lose();
  rocksdb::WriteBatch changes;
  changes.Delete(db_->family(Family::kPositions), keys::NodeKey("format"));
  return Remember(db_->Write(&changes));
}

void IndexWriter::SetLag(const std::string& log, const std::optional<IndexLag>& lag) {
  const MutexLock lock(&lags_mutex_);
  lags_.erase(log);
  if (lag) lags_[log] = *lag;
}

std::optional<IndexLag> IndexWriter::LagOf(const std::string& log) const {
  const MutexLock lock(&lags_mutex_);
  const auto found = lags_.find(log);
  return found == lags_.end() ? std::nullopt : std::optional(found->second);
}

std::map<std::string, IndexLag> IndexWriter::Lags() const {
  const MutexLock lock(&lags_mutex_);
  return lags_;
}

Status IndexWriter::CheckIndexed(const std::string& log) const {
  if (!whole()) return IndexWasDamaged();
  const std::optional<IndexLag> lag = LagOf(log);
  if (!lag) return {};
  return {Code::kUnavailable,
          Msg("the index of log {} is being made, and has {} of {} records",
              {log, lag->applied.last_index, lag->last_index}),
          Msg("try again later, or ask another site")};
}

Status IndexWriter::Read(const std::string& log, const std::function<Status()>& reader,
                         uint64_t as_of) {
  const auto matter = [&](const std::map<std::string, uint64_t>& firsts) {
    return firsts.contains(log) && firsts.at(log) <= as_of;
  };
  return ReadStored(log, [&] {
    MutexLock lock(&mutex_);
    const bool is_stored = failed_.ok() && !matter(waiting_.firsts) && !matter(storing_firsts_);
    lock.Unlock();
    if (!is_stored) RETURN_IF_ERROR(Store());
    return whole() ? reader() : IndexWasDamaged();
  });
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

Status IndexWriter::ReadStored(const std::string& log,
                               const std::function<Status()>& reader) const {
  const uint64_t before = losses();
  RETURN_IF_ERROR(CheckIndexed(log));
  RETURN_IF_ERROR(reader());
  return before == losses() ? Status() : IndexWasDamaged();
}

Status IndexWriter::Insert(const std::string& log, std::span<const RecordView> records,
                           const std::map<uint64_t, uint64_t>& gaps) {
  RETURN_IF_ERROR(Store());
  rocksdb::WriteBatch changes;
  rocksdb::ColumnFamilyHandle* const positions = db_->family(Family::kPositions);
  IndexEntries entries;
  entries.Add(log, records, {});
  const DatabaseView view(*db_);
  ItemScan versions(view, Family::kItems, Family::kManyItems, keys::ItemsPrefix(log));
  for (const auto& [size, list] : entries.versions) {
    for (const auto& [key, value] : EntriesOf(list)) {  // the oldest first
      changes.Put(db_->family(Family::kItems), key, value);
      const std::string item(ItemKeyOf(key));
      versions.Seek(item);
      RETURN_IF_ERROR(versions.status());
      const bool superseded =
          versions.Valid() && versions.key().starts_with(item) && versions.key() < key;
      if (!superseded) SetNewest(*db_, key, value, &changes);
    }
  }
  for (const auto& [key, value] : EntriesOf(entries.positions)) {
    ASSIGN_OR_RETURN(const auto known, db_->Get(Family::kPositions, std::string(key)));
    // A later record of the same batch may be indexed already, and the highest index counts.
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
  RETURN_IF_ERROR(Change(&changes));
  SetLag(log, std::nullopt);
  return {};
}

Status IndexWriter::Truncate(const DatabaseView& records, const std::string& log, const LogEnd& end,
                             uint64_t last_index) {
  RETURN_IF_ERROR(Store());
  const DatabaseView view(*db_);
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
  for (const std::string& prefix : {keys::SparePrefix(log), keys::DeletionsPrefix(log)}) {
    changes.DeleteRange(db_->family(Family::kPositions), keys::WithNumber(prefix, after + 1),
                        keys::PrefixEnd(prefix));
  }
  const std::optional<IndexLag> lag = LagOf(log);
  const LogEnd applied = lag && lag->applied.last_index < after ? lag->applied : end;
  changes.Put(db_->family(Family::kPositions), keys::AppliedKey(log), EncodeLogEnd(applied));
  RETURN_IF_ERROR(Change(&changes));
  if (lag) SetLag(log, IndexLag{applied, after});
  sweeper_.NoteDeleted(last_index - after);
  return {};
}

// ---- Reading -----------------------------------------------------------------------------------

// Two seeks for each source: to its last position, then past it.
Result<RocksStore::Positions> RocksStore::LastPositions(const std::string& log) const {
  Positions positions;
  PrefixScan scan(index_->db(), Family::kPositions, keys::PositionsPrefix(log));
  // The end is read after the scan was opened, because the log may grow.
  ASSIGN_OR_RETURN(const LogEnd end, ReadEnd(DatabaseView(*db_), Family::kMeta, keys::EndKey(log)));
  scan.SeekToFirst();
  while (scan.Valid()) {
    keys::Parser first(scan.rest());
    const std::string source = first.Str();
    if (!first.ok()) return MalformedIndex(log, Msg("a malformed position"));
    scan.SeekForPrev(keys::PositionKey(log, source, UINT64_MAX));
    RETURN_IF_ERROR(scan.status().Prepend(Msg("log {}", {log})));
    if (!scan.Valid()) return MalformedIndex(log, Msg("a malformed position"));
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
  return index_->Read(log, [&]() -> Status {
    PrefixScan scan(index_->db(), Family::kPositions, keys::PositionsPrefix(log));
    for (scan.SeekToFirst(); scan.Valid(); scan.Next()) {
      keys::Parser key(scan.rest());
      const std::string source = key.Str();
      const uint64_t position = key.Number();
      if (!key.AtEnd()) return MalformedIndex(log, Msg("a malformed position"));
      ASSIGN_OR_RETURN(const uint64_t index, LastIndexIn(log, scan.value()));
      each(source, {position, index});
    }
    return scan.status().Prepend(Msg("log {}", {log}));
  });
}

Result<uint64_t> RocksStore::FindPosition(const std::string& log, const std::string& source,
                                          uint64_t position) const {
  std::optional<std::string> value;
  RETURN_IF_ERROR(index_->Read(log, [&]() -> Status {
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
  RETURN_IF_ERROR(index_->Read(log, [&]() -> Status {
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

}  // namespace kembar

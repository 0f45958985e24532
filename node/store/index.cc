// SPDX-License-Identifier: Apache-2.0
// index.cc — see index.h.
#include "node/store/index.h"

#include <rocksdb/options.h>
#include <rocksdb/perf_level.h>
#include <rocksdb/sst_file_writer.h>

#include <algorithm>

#include "node/store/keys.h"
#include "replicator/base/bytes.h"
#include "replicator/log/item_index.h"

namespace kembar {
namespace {

constexpr size_t kUnstoredBytesMax = size_t{8} << 20;
// With at least this many entries, a file costs less than single writes.
constexpr size_t kFileEntriesMin = 10'000;
constexpr size_t kNewestBytes = 8 + kBriefVersionBytes;

rocksdb::Slice SliceOf(std::string_view text) { return {text.data(), text.size()}; }

std::string IndexValue(uint64_t index) {
  std::string value;
  AppendBigEndian64(&value, index);
  return value;
}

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

}  // namespace

ItemScan::ItemScan(const View& view, Family some, Family many, const std::string& prefix)
    : some_(view, some, prefix), many_(view, many, prefix) {
  Seek(prefix);
}

void ItemScan::Seek(const std::string& target) {
  some_.Seek(target);
  many_.Seek(target);
  Choose();
}

void ItemScan::SkipTo(const std::string& target) {
  some_.SkipTo(target);
  many_.SkipTo(target);
  Choose();
}

void ItemScan::Next() {
  PrefixScan& other = at_ == &some_ ? many_ : some_;
  if (other.Valid() && other.key() == at_->key()) other.Next();
  at_->Next();
  Choose();
}

// Both families may have an item's newest version. Then the higher index is right, which has the
// lower value. After a crash, both may have the same version.
void ItemScan::Choose() {
  at_ = &some_;
  if (!many_.Valid()) return;
  const int order = some_.Valid() ? many_.key().compare(some_.key()) : -1;
  if (order < 0 || (order == 0 && many_.value() < some_.value())) at_ = &many_;
}

Status ItemScan::status() const {
  RETURN_IF_ERROR(some_.status());
  return many_.status();
}

void IndexEntries::Add(const std::string& log, std::span<const RecordView> records,
                       const LogEnd& end) {
  std::string key = keys::ItemsPrefix(log);
  const size_t names_at = key.size();
  std::string value;
  for (const RecordView& record : records) {
    if (IsItem(record.kind)) {
      EncodeItemVersion(record, &value);
      ForIndexedNames(record, [&](std::string_view name) {
        key.resize(names_at);
        key = keys::VersionKey(keys::WithItem(std::move(key), record.package, name), record.index);
        bytes += AddEntry(key, value, &versions[key.size()]);
      });
    }
    // All records of a source's batch share one position, which is written once.
    const RecordView* const next = &record == &records.back() ? nullptr : &record + 1;
    if (!record.source.empty() &&
        (next == nullptr || next->source != record.source || next->position != record.position)) {
      bytes += AddEntry(keys::PositionKey(log, record.source, record.position),
                        IndexValue(record.index), &positions);
    }
  }
  ends[log] = end;
}

void IndexEntries::Add(const IndexEntries& later) {
  for (const auto& [size, more] : later.versions) versions[size] += more;
  positions += later.positions;
  for (const auto& [log, end] : later.ends) ends[log] = end;
  bytes += later.bytes;
}

Status IndexWriter::Add(const IndexEntries& entries) {
  MutexLock lock(&mutex_);
  RETURN_IF_ERROR(failed_);
  const bool were_few = waiting_.bytes < kUnstoredBytesMax;
  waiting_.Add(entries);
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

Status IndexWriter::Rewind(rocksdb::WriteBatch* changes) {
  const MutexLock storing(&storing_);
  RETURN_IF_ERROR(StoreWaiting());
  RETURN_IF_ERROR(Remember(Write(changes)));
  return Remember(engine_.FlushIndex());
}

void IndexWriter::Forget() {
  const MutexLock storing(&storing_);
  const MutexLock lock(&mutex_);
  waiting_ = {};
  failed_ = {};
}

Status IndexWriter::StoreWaiting() {
  MutexLock lock(&mutex_);
  if (!failed_.ok() || waiting_.ends.empty()) return failed_;
  const IndexEntries entries = std::exchange(waiting_, {});
  lock.Unlock();
  return Remember(Store(entries));
}

Status IndexWriter::Remember(const Status& status) {
  const MutexLock lock(&mutex_);
  return failed_ = status;
}

Status IndexWriter::Store(const IndexEntries& entries) const {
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
    std::string values;  // of `newest`
    values.reserve(versions.size() * kNewestBytes);
    for (const auto& [key, value] : versions) {
      const std::string_view item = keys::ItemKeyOf(key);
      if (!newest.empty() && newest.back().first == item) continue;
      AppendNewest(key, value, &values);
      newest.emplace_back(item, std::string_view(values).substr(values.size() - kNewestBytes));
    }
    RETURN_IF_ERROR(StoreEntries(Family::kItems, Family::kManyItems, versions, &batch));
    RETURN_IF_ERROR(StoreEntries(Family::kNewest, Family::kManyNewest, newest, &batch));
  }
  for (const auto& [key, value] : EntriesOf(entries.positions)) {
    batch.Put(engine_.family(Family::kPositions), SliceOf(key), SliceOf(value));
  }
  for (const auto& [log, end] : entries.ends) {
    batch.Put(engine_.family(Family::kPositions), keys::AppliedKey(log), EncodeLogEnd(end));
  }
  return Write(&batch);
}

Status IndexWriter::StoreEntries(Family some, Family many, std::span<const IndexEntry> entries,
                                 rocksdb::WriteBatch* batch) const {
  if (entries.size() < kFileEntriesMin) {
    for (const auto& [key, value] : entries) {
      batch->Put(engine_.family(some), SliceOf(key), SliceOf(value));
    }
    return {};
  }
  rocksdb::DB* const db = engine_.db(many);
  rocksdb::ColumnFamilyHandle* const family = engine_.family(many);
  const std::string path = engine_.index_dir() + "/new";  // overwrites one left by a crash
  rocksdb::SstFileWriter file(rocksdb::EnvOptions(), db->GetOptions(family), family);
  rocksdb::Status status = file.Open(path);
  for (auto it = entries.begin(); status.ok() && it != entries.end(); ++it) {
    status = file.Put(SliceOf(it->first), SliceOf(it->second));
  }
  if (status.ok()) status = file.Finish();
  rocksdb::IngestExternalFileOptions options;
  options.move_files = true;
  options.write_global_seqno = false;
  if (status.ok()) status = db->IngestExternalFile(family, {path}, options);
  return RocksEngine::Map(status, "write " + path);
}

Status IndexWriter::Write(rocksdb::WriteBatch* batch) const {
  rocksdb::SetPerfLevel(rocksdb::PerfLevel::kDisable);  // see RocksWriter::Commit
  return RocksEngine::Map(engine_.db(Family::kItems)->Write(Unlogged(), batch),
                          "write " + engine_.index_dir());
}

void RemoveFromIndex(const RocksEngine& engine, const std::string& log,
                     rocksdb::WriteBatch* changes) {
  const std::string begin = keys::LogPrefix(log);
  for (const Family family : kIndexFamilies) {
    changes->DeleteRange(engine.family(family), begin, keys::PrefixEnd(begin));
  }
}

Status RemoveFromIndex(const RocksEngine& engine, const std::string& log, const RecordView& record,
                       uint64_t after, ItemScan* versions, rocksdb::WriteBatch* changes) {
  if (!record.source.empty()) {
    changes->Delete(engine.family(Family::kPositions),
                    keys::PositionKey(log, record.source, record.position));
  }
  if (!IsItem(record.kind)) return {};
  ForIndexedNames(record, [&](std::string_view name) {
    const std::string item = keys::ItemKey(log, record.package, name);
    for (const Family family : {Family::kItems, Family::kManyItems}) {
      changes->Delete(engine.family(family), keys::VersionKey(item, record.index));
    }
    changes->Delete(engine.family(Family::kManyNewest), item);
    versions->Seek(keys::VersionKey(item, after));
    if (versions->Valid() && versions->key().starts_with(item)) {
      std::string newest;
      AppendNewest(versions->key(), versions->value(), &newest);
      changes->Put(engine.family(Family::kNewest), item, newest);
    } else {
      changes->Delete(engine.family(Family::kNewest), item);
    }
  });
  return versions->status();
}

void EndPositionAt(const RocksEngine& engine, const std::string& log, const RecordView& record,
                   rocksdb::WriteBatch* changes) {
  if (record.source.empty()) return;
  changes->Put(engine.family(Family::kPositions),
               keys::PositionKey(log, record.source, record.position), IndexValue(record.index));
}

}  // namespace kembar

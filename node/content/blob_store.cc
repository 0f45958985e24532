// SPDX-License-Identifier: Apache-2.0
#include "node/content/blob_store.h"

#include <rocksdb/metadata.h>
#include <spdlog/spdlog.h>

#include <algorithm>
#include <filesystem>
#include <utility>

#include "node/service/clock.h"
#include "node/service/quotas.h"
#include "node/store/damaged_files.h"
#include "node/store/format.h"
#include "node/store/lost_ends.h"
#include "node/store/rescue.h"
#include "node/store/rocks_database.h"
#include "replicator/base/time.h"

namespace kembar {
namespace {

using blob::ChunkId;

constexpr char kDamagedHint[] =
    "if another node holds these documents, move this directory away and start: the chunks are "
    "fetched again; if this is the only copy, keep it and restore it from a backup";
constexpr size_t kDamagesMax = 65'536;
constexpr size_t kSeekBytes = 16'384;  // a smaller chunk takes as long to read
constexpr int64_t kUnnamedUs = 7 * kDayUs;
constexpr char kUnnamedPrefix[] = "unnamed/";
// After its log, a ledger's key holds a chunk's name and the index of a record that refers to it.
constexpr size_t kReferenceBytes = sizeof(Digest) + sizeof(uint64_t);

std::string Key(const std::string& log, const Digest& digest) {
  return keys::LogPrefix(log).append(AsBytes(digest));
}

std::string UnnamedKey(const std::string& log, const Digest& digest) {
  return kUnnamedPrefix + Key(log, digest);
}

// Reads an entry of family kChunkSizes: a chunk, and its size.
Result<std::pair<ChunkId, uint64_t>> ParseEntry(const PrefixScan& sizes) {
  const std::string log = keys::Parser(sizes.key()).Log();
  if (log.empty() || sizes.key().size() != 1 + log.size() + sizeof(Digest) ||
      sizes.value().size() != sizeof(uint64_t)) {
    return Status(Code::kCorrupt, "an entry of the index of chunks is malformed", kDamagedHint);
  }
  const Digest digest = DigestFromBytes(sizes.key().substr(1 + log.size()));
  return std::pair(ChunkId{log, digest}, ReadBigEndian64(sizes.value()));
}

// A value of family kUnnamed: the time since which a chunk waits for its record.
std::string WaitsFromNow() { return keys::WithNumber({}, static_cast<uint64_t>(WallUs())); }
bool WaitsFromBefore(std::string_view value, int64_t time_us) {
  return value.size() == sizeof(uint64_t) && static_cast<int64_t>(ReadBigEndian64(value)) < time_us;
}

// Names the kind of damage in an error of RocksDB, which distinguishes them only in its texts.
std::string KindOfDamage(const std::string& error) {
  const auto has = [&error](const char* word) { return error.find(word) != std::string::npos; };
  if (has("No such file")) return "missing";
  if (has("checksum") || has("CRC")) return "altered";
  // RocksDB looks for the footer at the end of the file, so these words mean a truncated file.
  for (const char* word : {"alformed", "runcated", "size", "beyond", "short", "footer"}) {
    if (has(word)) return "truncated";
  }
  return "altered";
}

// The blob files with chunks and with evidence, by their paths.
std::map<std::string, rocksdb::BlobMetaData> BlobFilesOf(const RocksDatabase& db) {
  std::map<std::string, rocksdb::BlobMetaData> files;
  for (const Family family : {Family::kChunks, Family::kAside}) {
    rocksdb::ColumnFamilyMetaData now;
    db.rocks()->GetColumnFamilyMetaData(db.family(family), &now);
    for (const auto& file : now.blob_files) {
      const bool slash = file.blob_file_name.starts_with('/');
      files[db.dir() + (slash ? "" : "/") + file.blob_file_name] = file;
    }
  }
  return files;
}

bool IsShort(const std::pair<const std::string, rocksdb::BlobMetaData>& file) {
  std::error_code error;
  const uintmax_t bytes = std::filesystem::file_size(file.first, error);
  return error || bytes < file.second.blob_file_size;
}

}  // namespace

// Reserves chunks for the thread that writes them. If two Puts have the same chunk, one writes it,
// and the other returns once it is durable. A thread reserves all its chunks at once, so that no
// two threads wait for each other.
std::shared_ptr<void> BlobStore::Reserve(std::set<ChunkId> ids) {
  MutexLock lock(&mutex_);
  const auto wanted = [&ids](const ChunkId& id) { return ids.contains(id); };
  while (std::any_of(busy_.begin(), busy_.end(), wanted)) free_.Wait(&lock);
  busy_.insert(ids.begin(), ids.end());
  return {nullptr, [this, own = std::move(ids)](void*) {
            const MutexLock releasing(&mutex_);
            for (const ChunkId& id : own) busy_.erase(id);
            free_.NotifyAll();
          }};
}

BlobStore::BlobStore() = default;
BlobStore::~BlobStore() = default;

Result<std::unique_ptr<BlobStore>> BlobStore::Open(const BlobStoreOptions& options) {
  const RocksDatabaseOptions database{
      .dir = options.dir,
      .families = {Family::kUnnamed, Family::kChunkSizes, Family::kChunks, Family::kAside,
                   Family::kLedger},
      .damage_hint = kDamagedHint,
      .cache = rocksdb::NewLRUCache(size_t{16} << 20),
      .write_buffer_bytes = options.write_buffer_bytes,
      .open_files_max = 512,
      .salvage = options.salvage};
  if (std::error_code error; options.salvage && std::filesystem::exists(options.dir, error))
    RETURN_IF_ERROR(KeepWals(options.dir, WallUs()));
  std::unique_ptr<BlobStore> store(new BlobStore());
  store->quotas_ = options.quotas;
  const auto may_lose = [self = store.get()](RocksDatabase*, Family family, bool) {
    ++self->doubts_;
    self->rescued_ = true;
    if (family == Family::kChunkSizes || family == Family::kLedger) self->ledgers_rescued_ = true;
    return Status();
  };
  ASSIGN_OR_RETURN(store->db_, Rescue::Open(database, may_lose));
  store->files_ = std::make_unique<Rescue>(store->db_.get(), may_lose);
  // A rescue before a crash may have concerned any family.
  if (store->files_->has_lost()) RETURN_IF_ERROR(may_lose(nullptr, Family::kLedger, false));
  // Missing and truncated blob files are found at once, before the scrub comes to them.
  if (std::ranges::any_of(BlobFilesOf(*store->db_), IsShort)) store->files_->CheckBlobFiles();
  Status loaded;
  do {
    store->files_->Run();
    loaded = store->Load(store->ledgers_rescued_);
  } while (loaded.code() == Code::kCorrupt && store->files_->Run());
  store->rescued_ = store->ledgers_rescued_ = false;
  RETURN_IF_ERROR(loaded.Prepend("open " + options.dir));
  return store;
}

Status BlobStore::Load(bool drop_ledgers) {
  if (rescued_) {
    rocksdb::WriteBatch batch;
    ASSIGN_OR_RETURN(const auto format, db_->Get(Family::kUnnamed, "format"));
    if (!format) batch.Put(db_->family(Family::kUnnamed), "format", kChunksFormat);
    if (drop_ledgers) batch.DeleteRange(db_->family(Family::kLedger), "", "\xff");
    if (batch.Count() > 0) RETURN_IF_ERROR(Write(&batch));
  }
  RETURN_IF_ERROR(db_->CheckFormat(Family::kUnnamed, "format", kChunksFormat));
  return CountAll();
}

Result<bool> BlobStore::RescueFiles() {
  files_->Run();
  if (rescued_) {
    ++doubts_;  // a check that began during the rescue does not count
    RETURN_IF_ERROR(Load(/*drop_ledgers=*/false));
    rescued_ = false;
  }
  if (!doubtful() && files_->has_lost()) RETURN_IF_ERROR(files_->Surveyed());
  return ledgers_rescued_.exchange(false);
}

// The index is small: some 50 bytes for each chunk.
Status BlobStore::CountAll() {
  const MutexLock lock(&mutex_);
  stats_.logs.clear();
  stats_.aside = 0;
  PrefixScan sizes(*db_, Family::kChunkSizes, "");
  for (sizes.SeekToFirst(); sizes.Valid(); sizes.Next()) {
    ASSIGN_OR_RETURN(const auto entry, ParseEntry(sizes));
    BlobStats::Log& log = stats_.logs[entry.first.log];
    ++log.chunks;
    log.bytes += entry.second;
  }
  RETURN_IF_ERROR(sizes.status());
  PrefixScan aside(*db_, Family::kAside, "");
  for (aside.SeekToFirst(); aside.Valid(); aside.Next()) {
    ++stats_.aside;
    const std::string log = keys::Parser(aside.key()).Log();
    ASSIGN_OR_RETURN(const auto size, db_->Get(Family::kChunkSizes, std::string(aside.key())));
    if (size || aside.key().size() != 1 + log.size() + sizeof(Digest)) continue;
    damaged_.insert({log, DigestFromBytes(aside.key().substr(1 + log.size()))});
  }
  // The node keeps damaged chunks only for people to examine. It can start without reading them.
  if (aside.status().code() == Code::kCorrupt) return {};
  return aside.status();
}

// Needs twice the bytes: they go to the write-ahead log first, and then to a blob file.
Result<bool> BlobStore::HasRoom(uint64_t bytes) const {
  ASSIGN_OR_RETURN(const uint64_t free, FreeBytesAt(db_->dir()));
  return free >= reserve_bytes_ + 2 * bytes;
}

void BlobStore::SetLimits(uint64_t reserve_bytes, std::map<std::string, std::string> refused) {
  reserve_bytes_ = reserve_bytes;
  const MutexLock lock(&mutex_);
  refused_ = std::move(refused);
}

std::string BlobStore::WhyRefused(const std::string& log) const {
  const MutexLock lock(&mutex_);
  const auto found = refused_.find(log);
  return found == refused_.end() ? std::string() : found->second;
}

Result<std::vector<Digest>> BlobStore::Put(const std::string& log,
                                           std::span<const std::string_view> chunks,
                                           uint64_t* fresh) {
  if (!keys::IsLogId(log)) return Status(Code::kInvalid, "chunks: their log has no valid name");
  std::vector<Digest> digests;
  std::set<ChunkId> ids;
  for (const std::string_view chunk : chunks) {
    if (chunk.empty() || chunk.size() > kChunkBytesMax) {
      return Status(Code::kInvalid, "a chunk of " + std::to_string(chunk.size()) +
                                        " bytes: must be 1 to " + std::to_string(kChunkBytesMax));
    }
    digests.push_back(Sha256({chunk}));
    ids.insert({log, digests.back()});
  }
  const auto reserved = Reserve(std::move(ids));
  RETURN_IF_ERROR(failure());
  ASSIGN_OR_RETURN(const std::vector<Digest> missing, Missing(log, digests));

  rocksdb::WriteBatch batch;
  std::set<Digest> wanted(missing.begin(), missing.end());
  uint64_t bytes = 0;
  for (size_t i = 0; i < chunks.size(); ++i) {
    if (wanted.erase(digests[i]) == 0) continue;
    const std::string key = Key(log, digests[i]);
    bytes += chunks[i].size();
    batch.Put(db_->family(Family::kChunks), key, chunks[i]);
    batch.Put(db_->family(Family::kChunkSizes), key, keys::WithNumber({}, chunks[i].size()));
    batch.Put(db_->family(Family::kUnnamed), UnnamedKey(log, digests[i]), WaitsFromNow());
  }
  if (!missing.empty()) {
    if (const std::string why = WhyRefused(log); !why.empty()) {
      return Status(Code::kFull, "contents of documents are refused: " + why);
    }
    ASSIGN_OR_RETURN(const bool has_room, HasRoom(bytes));
    if (!has_room) {
      MutexLock lock(&mutex_);
      stats_.refused_chunks += missing.size();
      return Status(Code::kFull,
                    "contents of documents are refused: the disk is nearly full, less than " +
                        std::to_string(reserve_bytes_ + 2 * bytes) + " bytes are free",
                    "free some space where " + db_->dir() + " is");
    }
    if (quotas_ != nullptr && !quotas_->Take(log, bytes)) return QuotaIsMeasured(log);
    RETURN_IF_ERROR(Write(&batch));
  }
  MutexLock lock(&mutex_);
  stats_.duplicates += digests.size() - missing.size();
  if (missing.empty()) return digests;
  for (const Digest& digest : missing) damaged_.erase({log, digest});
  stats_.put_chunks += missing.size();
  stats_.put_bytes += bytes;
  stats_.logs[log].chunks += missing.size();
  stats_.logs[log].bytes += bytes;
  lock.Unlock();
  if (fresh != nullptr) *fresh += missing.size();
  if (on_stored_) on_stored_(log, missing);
  return digests;
}

Status BlobStore::Write(rocksdb::WriteBatch* batch) {
  RETURN_IF_ERROR(failure());
  const Status status = db_->Write(batch);
  if (status.ok()) return {};
  const MutexLock lock(&mutex_);
  if (failed_.ok()) failed_ = status.Prepend("the store of chunks is closed after a failed write");
  return failed_;
}

Status BlobStore::WriteAndDelete(const std::string& log, const Digest& digest,
                                 rocksdb::WriteBatch* batch) {
  const std::string key = Key(log, digest);
  ASSIGN_OR_RETURN(const auto size, db_->Get(Family::kChunkSizes, key));
  if (!size) return Write(batch);
  batch->Delete(db_->family(Family::kChunks), key);
  batch->Delete(db_->family(Family::kChunkSizes), key);
  RETURN_IF_ERROR(Write(batch));
  const MutexLock lock(&mutex_);
  --stats_.logs[log].chunks;
  if (size->size() == sizeof(uint64_t)) stats_.logs[log].bytes -= ReadBigEndian64(*size);
  return {};
}

Status BlobStore::failure() const {
  MutexLock lock(&mutex_);
  return failed_;
}

Status BlobStore::Read(const std::string& log, const Digest& digest, std::string* chunk) const {
  const std::string key = Key(log, digest);
  auto read = db_->Get(Family::kChunks, key);
  const Status error = read.status();
  *chunk = error.ok() ? std::move(*read).value_or("") : "";
  if (!chunk->empty() && Sha256({*chunk}) == digest) return {};
  const std::string name = "chunk " + ToHex(digest);
  ASSIGN_OR_RETURN(const auto size, db_->Get(Family::kChunkSizes, key).Prepend("look up " + name));
  if (!size) return {Code::kNotFound, name + " is not held here"};
  if (!chunk->empty())
    return {Code::kCorrupt, name + " is altered: its content does not match its name"};
  if (error.ok()) return {Code::kCorrupt, name + " is missing: only the index lists it"};
  if (error.code() != Code::kCorrupt) return error.Prepend(name);
  return {Code::kCorrupt, name + " is " + KindOfDamage(error.message()) + ": " + error.message()};
}

// The chunk itself may be sound, while the way to it is not: a table, or an end of its blob file.
void BlobStore::RescueFor(const Status& damage) {
  if (TableNamedIn(damage.message()).empty() && MonoMs() > blob_files_checked_ms_ + 1'000) {
    files_->CheckBlobFiles();
    blob_files_checked_ms_ = MonoMs();
  }
  files_->Run();
}

Result<std::string> BlobStore::Get(const std::string& log, const Digest& digest) {
  std::string chunk;
  Status status = Read(log, digest, &chunk);
  if (status.code() == Code::kCorrupt) {
    RescueFor(status);
    status = SetAside(log, digest, &chunk);
  }
  if (!status.ok()) return status;
  return chunk;
}

Result<std::vector<Digest>> BlobStore::Missing(const std::string& log,
                                               std::span<const Digest> digests) const {
  std::vector<Digest> missing;
  std::set<Digest> seen;
  for (const Digest& digest : digests) {
    if (!seen.insert(digest).second) continue;
    ASSIGN_OR_RETURN(const auto size, db_->Get(Family::kChunkSizes, Key(log, digest)));
    if (!size) missing.push_back(digest);
  }
  return missing;
}

// A Put that comes between the two reads of Read makes the chunk look damaged. So this reads it
// once more while nobody writes it, and returns what Get returns.
Status BlobStore::SetAside(const std::string& log, const Digest& digest, std::string* chunk) {
  const auto reserved = Reserve({{log, digest}});
  RETURN_IF_ERROR(failure());
  Status status = Read(log, digest, chunk);
  // Behind a table that is still damaged, the chunk may be sound, and the last copy.
  if (status.code() != Code::kCorrupt || !TableNamedIn(status.message()).empty()) return status;
  if (chunk->empty()) *chunk = status.message();  // there is nothing else to keep
  const std::string key = Key(log, digest);
  const auto before = db_->Get(Family::kAside, key);  // the first evidence stays, if it is readable
  rocksdb::WriteBatch batch;
  if (!before.ok() || !*before) batch.Put(db_->family(Family::kAside), key, *chunk);
  RETURN_IF_ERROR(WriteAndDelete(log, digest, &batch));
  {
    MutexLock lock(&mutex_);
    if (before.ok() && !*before) ++stats_.aside;
    ++stats_.failed_checks;
    damaged_.insert({log, digest});
    if (damages_.size() < kDamagesMax) damages_[{log, digest}] = status.message();
  }
  spdlog::warn("log {}: {}; it is fetched again", log, status.message());
  if (on_damage_) on_damage_(log, digest);
  return status;
}

std::string BlobStore::TakeDamage(const std::string& log, const Digest& digest) {
  MutexLock lock(&mutex_);
  const auto taken = damages_.extract({log, digest});
  return taken ? taken.mapped() : std::string();
}

Status BlobStore::CheckAll(const std::function<bool()>& go_on) {
  Status trouble;
  uint64_t doubts = doubts_;
  PrefixScan sizes(*db_, Family::kChunkSizes, "");
  for (sizes.SeekToFirst(); sizes.Valid(); sizes.Next()) {
    ASSIGN_OR_RETURN(const auto entry, ParseEntry(sizes));
    const Status status = Get(entry.first.log, entry.first.digest).status();
    const bool is_known = status.code() == Code::kCorrupt || status.code() == Code::kNotFound;
    if (trouble.ok() && !is_known) trouble = status;
    if (!go_on()) return {Code::kCancelled, "not all chunks were checked"};
  }
  RETURN_IF_ERROR(sizes.status());
  if (trouble.ok()) doubts_.compare_exchange_strong(doubts, 0);
  return trouble;
}

Result<size_t> BlobStore::CheckSome(std::string* after, size_t bytes_max) {
  size_t bytes = 0;
  PrefixScan sizes(*db_, Family::kChunkSizes, "");
  for (sizes.Seek(*after + '\0'); sizes.Valid(); sizes.Next()) {
    if (bytes >= bytes_max) return bytes;
    ASSIGN_OR_RETURN(const auto entry, ParseEntry(sizes));
    const Status status = Get(entry.first.log, entry.first.digest).status();
    if (status.code() != Code::kCorrupt && status.code() != Code::kNotFound)
      RETURN_IF_ERROR(status);
    bytes += std::max<size_t>(entry.second, kSeekBytes);
    *after = sizes.key();
  }
  RETURN_IF_ERROR(sizes.status());
  after->clear();
  return bytes;
}

uint64_t BlobStore::FailedChecks() const {
  const MutexLock lock(&mutex_);
  return stats_.failed_checks;
}

std::set<ChunkId> BlobStore::Damaged() const {
  const MutexLock lock(&mutex_);
  return damaged_;
}

// ---- Chunks that no record names ----------------------------------------------------------------

Status BlobStore::Renew(const std::string& log, std::span<const Digest> digests) {
  std::set<ChunkId> old;
  rocksdb::WriteBatch batch;
  for (const Digest& digest : digests) {
    const auto since = db_->Get(Family::kUnnamed, UnnamedKey(log, digest));
    if (!since.ok() || !WaitsFromBefore(since->value_or(""), WallUs() - kDayUs)) continue;
    old.insert({log, digest});
    batch.Put(db_->family(Family::kUnnamed), UnnamedKey(log, digest), WaitsFromNow());
  }
  if (old.empty()) return {};
  const auto reserved = Reserve(std::move(old));
  return Write(&batch);
}

Status BlobStore::Keep(const std::string& log, std::span<const Digest> digests) {
  rocksdb::WriteBatch batch;
  for (const Digest& digest : digests) {
    batch.Delete(db_->family(Family::kUnnamed), UnnamedKey(log, digest));
  }
  return Write(&batch);
}

Status BlobStore::CollectUnnamed(const std::string& log, int64_t now_us) {
  const int64_t since_us = now_us - kUnnamedUs;
  std::vector<Digest> old;
  PrefixScan scan(*db_, Family::kUnnamed, kUnnamedPrefix + keys::LogPrefix(log));
  for (scan.SeekToFirst(); scan.Valid(); scan.Next()) {
    if (scan.rest().size() != sizeof(Digest) || !WaitsFromBefore(scan.value(), since_us)) continue;
    old.push_back(DigestFromBytes(scan.rest()));
  }
  RETURN_IF_ERROR(scan.status());
  for (const Digest& digest : old) {
    const auto reserved = Reserve({{log, digest}});
    // Somebody may have asked for it meanwhile.
    const auto since = db_->Get(Family::kUnnamed, UnnamedKey(log, digest));
    if (!since.ok() || !WaitsFromBefore(since->value_or(""), since_us)) continue;
    ASSIGN_OR_RETURN(const std::vector<uint64_t> documents, DocumentsWith(log, digest));
    rocksdb::WriteBatch batch;
    batch.Delete(db_->family(Family::kUnnamed), UnnamedKey(log, digest));
    RETURN_IF_ERROR(documents.empty() ? WriteAndDelete(log, digest, &batch) : Write(&batch));
  }
  return old.empty() ? Status() : db_->Compact(Family::kChunks, keys::LogPrefix(log));
}

Status BlobStore::Remove(const std::string& log) {
  RETURN_IF_ERROR(failure());
  const std::string prefix = keys::LogPrefix(log);
  RETURN_IF_ERROR(db_->Drop({Family::kUnnamed}, kUnnamedPrefix + prefix));
  RETURN_IF_ERROR(
      db_->Drop({Family::kChunkSizes, Family::kChunks, Family::kAside, Family::kLedger}, prefix));
  for (const auto& [path, file] : BlobFilesOf(*db_)) {
    if (file.garbage_blob_count > 0) RETURN_IF_ERROR(EraseBlobs(path, prefix));
  }
  const MutexLock lock(&mutex_);
  stats_.logs.erase(log);
  std::erase_if(damaged_, [&log](const ChunkId& id) { return id.log == log; });
  return {};
}

// ---- The ledgers of logs ------------------------------------------------------------------------

Status BlobStore::SaveLedger(const std::string& log, const LedgerStep& step) {
  const std::string prefix = keys::LogPrefix(log);
  rocksdb::ColumnFamilyHandle* const family = db_->family(Family::kLedger);
  rocksdb::WriteBatch batch;
  if (step.cut) {
    PrefixScan saved(*db_, Family::kLedger, prefix);
    for (saved.SeekToFirst(); saved.Valid(); saved.Next()) {
      if (saved.rest().size() == kReferenceBytes && saved.Number() > step.position.index) {
        batch.Delete(family, saved.key());
      }
    }
    RETURN_IF_ERROR(saved.status());
  }
  for (const DocumentChunks& document : step.documents) {
    for (const Digest& digest : document.chunks) {
      batch.Put(family, keys::WithNumber(Key(log, digest), document.index), {});
      batch.Delete(db_->family(Family::kUnnamed), UnnamedKey(log, digest));
    }
  }
  batch.Put(family, prefix, EncodeLedgerPosition(step.position));
  return Write(&batch);
}

// References and index are in the same order, so one pass over both finds the missing chunks.
Result<LedgerStep> BlobStore::LoadLedger(const std::string& log) const {
  LedgerStep ledger;
  std::map<uint64_t, std::vector<Digest>> missing;
  PrefixScan saved(*db_, Family::kLedger, keys::LogPrefix(log));
  PrefixScan held(*db_, Family::kChunkSizes, keys::LogPrefix(log));
  held.SeekToFirst();
  for (saved.SeekToFirst(); saved.Valid(); saved.Next()) {
    if (saved.rest().empty()) {
      ASSIGN_OR_RETURN(ledger.position, DecodeLedgerPosition(saved.value()));
      continue;
    }
    if (saved.rest().size() != kReferenceBytes) {
      return Status(Code::kCorrupt, "a ledger of documents is malformed", kDamagedHint);
    }
    const std::string_view digest = saved.rest().substr(0, sizeof(Digest));
    while (held.Valid() && held.rest() < digest) held.Next();
    if (held.Valid() && held.rest() == digest) continue;
    missing[saved.Number()].push_back(DigestFromBytes(digest));
  }
  RETURN_IF_ERROR(saved.status());
  RETURN_IF_ERROR(held.status());
  for (auto& [document, chunks] : missing) {
    ledger.documents.push_back({document, std::move(chunks)});
  }
  return ledger;
}

Result<BlobStore::Named> BlobStore::NamedChunk(const std::string& log,
                                               std::string_view from) const {
  const std::string prefix = keys::LogPrefix(log);
  PrefixScan saved(*db_, Family::kLedger, prefix);
  for (const std::string& start : {prefix + std::string(from), prefix + '\0'}) {
    saved.Seek(start);
    RETURN_IF_ERROR(saved.status());
    if (!saved.Valid() || saved.rest().size() != kReferenceBytes) continue;
    return Named{DigestFromBytes(saved.rest().substr(0, sizeof(Digest))), saved.Number()};
  }
  return Status(Code::kNotFound, "log " + log + " names no documents");
}

Result<std::vector<uint64_t>> BlobStore::DocumentsWith(const std::string& log,
                                                       const Digest& digest) const {
  std::vector<uint64_t> documents;
  PrefixScan saved(*db_, Family::kLedger, Key(log, digest));
  for (saved.SeekToFirst(); saved.Valid(); saved.Next()) documents.push_back(saved.Number());
  RETURN_IF_ERROR(saved.status());
  return documents;
}

// ---- Statistics --------------------------------------------------------------------------------

BlobStats BlobStore::Stats() const {
  MutexLock lock(&mutex_);
  BlobStats stats = stats_;
  lock.Unlock();
  for (const auto& [log, held] : stats.logs) {
    stats.chunks += held.chunks;
    stats.bytes += held.bytes;
  }
  const Result<bool> has_room = HasRoom(kChunkBytesMax);
  stats.disk_full = !has_room.ok() || !*has_room;
  return stats;
}

uint64_t BlobStore::DiskBytes() const { return DiskBytesAt(db_->dir()); }

}  // namespace kembar

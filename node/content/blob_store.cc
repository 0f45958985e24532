// SPDX-License-Identifier: Apache-2.0
// blob_store.cc — see blob_store.h.
#include "node/content/blob_store.h"

#include <algorithm>
#include <utility>

#include "node/content/blob_rocks.h"
#include "node/service/clock.h"
#include "node/store/keys.h"
#include "node/store/rocks_open.h"
#include "replicator/base/bytes.h"
#include "replicator/base/time.h"

namespace kembar {
namespace {

using blob::ChunkId;
using blob_rocks::BlobFamily;

constexpr size_t kDamagesMax = 65'536;
constexpr int64_t kUnnamedUs = 7 * kDayUs;
constexpr char kUnnamedPrefix[] = "unnamed/";

std::string Name(const Digest& digest) { return "chunk " + ToHex(digest); }

std::string Number(uint64_t value) {
  std::string bytes;
  AppendBigEndian64(&bytes, value);
  return bytes;
}

std::string Key(const std::string& log, const Digest& digest) {
  return keys::LogPrefix(log).append(AsBytes(digest));
}

std::string UnnamedKey(const std::string& log, const Digest& digest) {
  return kUnnamedPrefix + Key(log, digest);
}

// Reads an entry of the index: a chunk, and its size.
Result<std::pair<ChunkId, uint64_t>> ParseEntry(const rocksdb::Iterator& index) {
  const std::string_view key = index.key().ToStringView();
  const std::string_view size = index.value().ToStringView();
  keys::Parser parser(key);
  const std::string log(parser.Log());
  if (!parser.ok() || key.size() != 1 + log.size() + sizeof(Digest) ||
      size.size() != sizeof(uint64_t)) {
    return Status(Code::kCorrupt, "an entry of the index of chunks is malformed",
                  blob_rocks::kDamagedHint);
  }
  const Digest digest = DigestFromBytes(key.substr(key.size() - sizeof(Digest)));
  return std::pair(ChunkId{log, digest}, ReadBigEndian64(size));
}

}  // namespace

// Reserves chunks for the thread that writes them. If two Puts have the same chunk, one writes it,
// and the other returns once it is durable. A thread reserves all its chunks at once, so that no
// two threads wait for each other.
class BlobStore::Reservation {
 public:
  Reservation(BlobStore* store, std::set<ChunkId> ids) : store_(store), ids_(std::move(ids)) {
    MutexLock lock(&store_->mutex_);
    while (IsBusy()) store_->free_.Wait(&lock);
    store_->busy_.insert(ids_.begin(), ids_.end());
  }
  ~Reservation() {
    {
      MutexLock lock(&store_->mutex_);
      for (const ChunkId& id : ids_) store_->busy_.erase(id);
    }
    store_->free_.NotifyAll();
  }
  Reservation(const Reservation&) = delete;
  Reservation& operator=(const Reservation&) = delete;

 private:
  bool IsBusy() const REQUIRES(store_->mutex_) {
    for (const ChunkId& id : ids_) {
      if (store_->busy_.contains(id)) return true;
    }
    return false;
  }

  BlobStore* const store_;
  const std::set<ChunkId> ids_;
};

BlobStore::BlobStore(std::unique_ptr<blob_rocks::Database> rocks, const BlobStoreOptions& options)
    : rocks_(std::move(rocks)),
      reserve_bytes_(options.reserve_bytes),
      warn_(options.warn),
      doubtful_(rocks_->lost_files()) {}

BlobStore::~BlobStore() = default;

Result<std::unique_ptr<BlobStore>> BlobStore::Open(const BlobStoreOptions& options) {
  auto rocks = std::make_unique<blob_rocks::Database>();
  RETURN_IF_ERROR(rocks->Open(options));
  std::unique_ptr<BlobStore> store(new BlobStore(std::move(rocks), options));
  RETURN_IF_ERROR(store->CountAll().Prepend("open " + options.dir));
  return store;
}

// The index is small: some 50 bytes for each chunk.
Status BlobStore::CountAll() {
  MutexLock lock(&mutex_);
  std::unique_ptr<rocksdb::Iterator> index(rocks_->Scan(BlobFamily::kIndex));
  for (index->SeekToFirst(); index->Valid(); index->Next()) {
    ASSIGN_OR_RETURN(const auto entry, ParseEntry(*index));
    BlobStats::Log& log = stats_.logs[entry.first.log];
    ++log.chunks;
    log.bytes += entry.second;
  }
  RETURN_IF_ERROR(blob_rocks::Map(index->status(), "scan the index of chunks"));
  std::unique_ptr<rocksdb::Iterator> aside(rocks_->Scan(BlobFamily::kAside));
  for (aside->SeekToFirst(); aside->Valid(); aside->Next()) ++stats_.aside;
  if (blob_rocks::IsDamage(aside->status())) return {};  // the node works without these chunks
  return blob_rocks::Map(aside->status(), "scan the damaged chunks");
}

// Needs twice the bytes: they go to the write-ahead log first, and then to a blob file.
Result<bool> BlobStore::HasRoom(uint64_t bytes) const {
  ASSIGN_OR_RETURN(const uint64_t free, FreeBytesAt(rocks_->dir()));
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
  const Reservation reserved(this, std::move(ids));
  RETURN_IF_ERROR(failure());
  ASSIGN_OR_RETURN(const std::vector<Digest> missing, Missing(log, digests));

  rocksdb::WriteBatch batch;
  std::set<Digest> wanted(missing.begin(), missing.end());
  uint64_t bytes = 0;
  for (size_t i = 0; i < chunks.size(); ++i) {
    if (wanted.erase(digests[i]) == 0) continue;
    const std::string key = Key(log, digests[i]);
    bytes += chunks[i].size();
    batch.Put(rocks_->family(BlobFamily::kChunks), key, rocksdb::Slice(chunks[i]));
    batch.Put(rocks_->family(BlobFamily::kIndex), key, Number(chunks[i].size()));
    batch.Put(rocks_->family(BlobFamily::kDefault), UnnamedKey(log, digests[i]),
              Number(static_cast<uint64_t>(WallUs())));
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
                    "free some space where " + rocks_->dir() + " is");
    }
    RETURN_IF_ERROR(Fail(rocks_->Write(&batch)));
  }
  {
    MutexLock lock(&mutex_);
    stats_.duplicates += digests.size() - missing.size();
    stats_.put_chunks += missing.size();
    stats_.put_bytes += bytes;
    if (!missing.empty()) {
      stats_.logs[log].chunks += missing.size();
      stats_.logs[log].bytes += bytes;
    }
  }
  if (fresh != nullptr) *fresh += missing.size();
  if (on_stored_ && !missing.empty()) on_stored_(log, missing);
  return digests;
}

Status BlobStore::Fail(const Status& status) {
  if (status.ok()) return status;
  MutexLock lock(&mutex_);
  if (failed_.ok()) failed_ = status.Prepend("the store of chunks is closed after a failed write");
  return failed_;
}

Status BlobStore::failure() const {
  MutexLock lock(&mutex_);
  return failed_;
}

Status BlobStore::Read(const std::string& log, const Digest& digest, std::string* chunk) const {
  const std::string key = Key(log, digest);
  rocksdb::Status read = rocks_->Get(BlobFamily::kChunks, key, chunk);
  if (read.ok() && Sha256({*chunk}) == digest) return {};
  // A Put may have come in between, so chunk and index are read again, both at one moment.
  rocksdb::ManagedSnapshot moment = rocks_->Moment();
  read = rocks_->Get(BlobFamily::kChunks, key, chunk, &moment);
  if (read.ok() && Sha256({*chunk}) == digest) return {};
  if (!read.ok()) chunk->clear();  // RocksDB may leave other bytes in it
  std::string size;
  const rocksdb::Status known = rocks_->Get(BlobFamily::kIndex, key, &size, &moment);
  if (known.IsNotFound()) return {Code::kNotFound, Name(digest) + " is not held here"};
  RETURN_IF_ERROR(blob_rocks::Map(known, "look up " + Name(digest)));
  if (read.ok() || read.IsNotFound() || blob_rocks::IsDamage(read)) {
    return {Code::kCorrupt, Name(digest) + " is " +
                                (read.ok() ? "altered: its content does not match its name"
                                           : blob_rocks::DamageText(read))};
  }
  return blob_rocks::Map(read, "read " + Name(digest));
}

Result<std::string> BlobStore::Get(const std::string& log, const Digest& digest) {
  std::string chunk;
  Status status = Read(log, digest, &chunk);
  if (status.code() == Code::kCorrupt) status = SetAside(log, digest, &chunk);
  if (!status.ok()) return status;
  return chunk;
}

Result<std::vector<Digest>> BlobStore::Missing(const std::string& log,
                                               std::span<const Digest> digests) const {
  std::vector<Digest> asked;
  std::set<Digest> seen;
  for (const Digest& digest : digests) {
    if (seen.insert(digest).second) asked.push_back(digest);
  }
  std::vector<std::string> keys;
  keys.reserve(asked.size());
  for (const Digest& digest : asked) keys.push_back(Key(log, digest));
  std::vector<rocksdb::PinnableSlice> sizes(asked.size());
  std::vector<rocksdb::Status> found(asked.size());
  rocks_->MultiGet(BlobFamily::kIndex, {keys.begin(), keys.end()}, &sizes, &found);
  std::vector<Digest> missing;
  for (size_t i = 0; i < asked.size(); ++i) {
    if (found[i].IsNotFound()) {
      missing.push_back(asked[i]);
    } else {
      RETURN_IF_ERROR(blob_rocks::Map(found[i], "look up " + Name(asked[i])));
    }
  }
  return missing;
}

// Reads the chunk once more while nobody writes it, and returns what Get returns.
Status BlobStore::SetAside(const std::string& log, const Digest& digest, std::string* chunk) {
  const Reservation reserved(this, {{log, digest}});
  RETURN_IF_ERROR(failure());
  Status status = Read(log, digest, chunk);
  if (status.code() != Code::kCorrupt) return status;
  if (chunk->empty()) *chunk = status.message();  // there is nothing else to keep
  const std::string key = Key(log, digest);
  std::string size, before;
  const rocksdb::Status known = rocks_->Get(BlobFamily::kIndex, key, &size);
  RETURN_IF_ERROR(blob_rocks::Map(known, "look up " + Name(digest)));
  const rocksdb::Status kept = rocks_->Get(BlobFamily::kAside, key, &before);
  rocksdb::WriteBatch batch;
  if (!kept.ok()) batch.Put(rocks_->family(BlobFamily::kAside), key, *chunk);
  batch.Delete(rocks_->family(BlobFamily::kChunks), key);
  batch.Delete(rocks_->family(BlobFamily::kIndex), key);
  RETURN_IF_ERROR(Fail(rocks_->Write(&batch)));
  {
    MutexLock lock(&mutex_);
    BlobStats::Log& held = stats_.logs[log];
    --held.chunks;
    if (size.size() == sizeof(uint64_t)) held.bytes -= ReadBigEndian64(size);
    if (kept.IsNotFound()) ++stats_.aside;
    ++stats_.failed_checks;
    if (damages_.size() < kDamagesMax) damages_[{log, digest}] = status.message();
  }
  if (warn_) warn_("log " + log + ": " + status.message() + "; it is fetched again");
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
  std::unique_ptr<rocksdb::Iterator> index(rocks_->Scan(BlobFamily::kIndex));
  for (index->SeekToFirst(); index->Valid(); index->Next()) {
    ASSIGN_OR_RETURN(const auto entry, ParseEntry(*index));
    const Status status = Get(entry.first.log, entry.first.digest).status();
    const bool is_known = status.code() == Code::kCorrupt || status.code() == Code::kNotFound;
    if (trouble.ok() && !is_known) trouble = status;
    if (!go_on()) return {Code::kCancelled, "not all chunks were checked"};
  }
  RETURN_IF_ERROR(blob_rocks::Map(index->status(), "scan the index of chunks"));
  if (trouble.ok()) doubtful_ = false;
  return trouble;
}

// ---- Chunks that no record names ----------------------------------------------------------------

Status BlobStore::Renew(const std::string& log, std::span<const Digest> digests) {
  const auto now_us = static_cast<uint64_t>(WallUs());
  std::set<ChunkId> old;
  for (const Digest& digest : digests) {
    std::string since;
    const rocksdb::Status read = rocks_->Get(BlobFamily::kDefault, UnnamedKey(log, digest), &since);
    if (read.ok() && ReadBigEndian64(since) + kDayUs < now_us) old.insert({log, digest});
  }
  if (old.empty()) return {};
  const Reservation reserved(this, old);
  rocksdb::WriteBatch batch;
  for (const ChunkId& id : old) {
    batch.Put(rocks_->family(BlobFamily::kDefault), UnnamedKey(log, id.digest), Number(now_us));
  }
  RETURN_IF_ERROR(failure());
  return Fail(rocks_->Write(&batch));
}

Status BlobStore::CollectUnnamed(const std::string& log, int64_t now_us) {
  const std::string prefix = kUnnamedPrefix + keys::LogPrefix(log);
  const int64_t since_us = now_us - kUnnamedUs;
  std::vector<Digest> old;
  std::unique_ptr<rocksdb::Iterator> unnamed(rocks_->Scan(BlobFamily::kDefault));
  for (unnamed->Seek(prefix); unnamed->Valid() && unnamed->key().starts_with(prefix);
       unnamed->Next()) {
    const std::string_view digest = unnamed->key().ToStringView().substr(prefix.size());
    if (digest.size() != sizeof(Digest) || unnamed->value().size() != sizeof(uint64_t)) continue;
    const uint64_t put_us = ReadBigEndian64(unnamed->value().ToStringView());
    if (static_cast<int64_t>(put_us) < since_us) old.push_back(DigestFromBytes(digest));
  }
  RETURN_IF_ERROR(blob_rocks::Map(unnamed->status(), "look for chunks without a record"));
  for (const Digest& digest : old) RETURN_IF_ERROR(Collect(log, digest, since_us));
  if (old.empty()) return {};
  const std::string begin = keys::LogPrefix(log);
  return rocks_->Compact(BlobFamily::kChunks, begin, keys::PrefixEnd(begin));
}

Status BlobStore::Collect(const std::string& log, const Digest& digest, int64_t since_us) {
  const Reservation reserved(this, {{log, digest}});
  RETURN_IF_ERROR(failure());
  const std::string key = Key(log, digest);
  std::string put, size;
  // Somebody may have asked for it meanwhile.
  const rocksdb::Status found = rocks_->Get(BlobFamily::kDefault, UnnamedKey(log, digest), &put);
  if (!found.ok() || static_cast<int64_t>(ReadBigEndian64(put)) >= since_us) return {};
  ASSIGN_OR_RETURN(const std::vector<uint64_t> documents, DocumentsWith(log, digest));
  rocksdb::WriteBatch batch;
  batch.Delete(rocks_->family(BlobFamily::kDefault), UnnamedKey(log, digest));
  const bool held = documents.empty() && rocks_->Get(BlobFamily::kIndex, key, &size).ok();
  if (held) {
    batch.Delete(rocks_->family(BlobFamily::kChunks), key);
    batch.Delete(rocks_->family(BlobFamily::kIndex), key);
  }
  RETURN_IF_ERROR(Fail(rocks_->Write(&batch)));
  if (!held) return {};
  MutexLock lock(&mutex_);
  --stats_.logs[log].chunks;
  stats_.logs[log].bytes -= ReadBigEndian64(size);
  return {};
}

Status BlobStore::Remove(const std::string& log) {
  RETURN_IF_ERROR(failure());
  const std::string prefix = keys::LogPrefix(log);
  RETURN_IF_ERROR(rocks_->Drop(BlobFamily::kDefault, kUnnamedPrefix + prefix));
  for (const BlobFamily family :
       {BlobFamily::kIndex, BlobFamily::kChunks, BlobFamily::kAside, BlobFamily::kLedger}) {
    RETURN_IF_ERROR(rocks_->Drop(family, prefix));
  }
  const MutexLock lock(&mutex_);
  stats_.logs.erase(log);
  return {};
}

// ---- The ledgers of logs ------------------------------------------------------------------------

Status BlobStore::SaveLedger(const std::string& log, const LedgerStep& step) {
  const std::string prefix = keys::LogPrefix(log);
  rocksdb::ColumnFamilyHandle* const family = rocks_->family(BlobFamily::kLedger);
  RETURN_IF_ERROR(failure());
  rocksdb::WriteBatch batch;
  if (step.cut) {
    std::unique_ptr<rocksdb::Iterator> saved(rocks_->Scan(BlobFamily::kLedger));
    for (saved->Seek(prefix); saved->Valid() && saved->key().starts_with(prefix); saved->Next()) {
      const std::string_view key = saved->key().ToStringView();
      const std::string_view index =
          key.substr(key.size() - std::min(key.size(), sizeof(uint64_t)));
      if (key != prefix && ReadBigEndian64(index) > step.position.index) {
        batch.Delete(family, saved->key());
      }
    }
    RETURN_IF_ERROR(blob_rocks::Map(saved->status(), "read a ledger of documents"));
  }
  for (const DocumentChunks& document : step.documents) {
    for (const Digest& digest : document.chunks) {
      batch.Put(family, Key(log, digest) + Number(document.index), {});
      batch.Delete(rocks_->family(BlobFamily::kDefault), UnnamedKey(log, digest));
    }
  }
  batch.Put(family, prefix, EncodeLedgerPosition(step.position));
  return Fail(rocks_->Write(&batch));
}

// References and index are in the same order, so one pass over both finds the missing chunks.
Result<LedgerStep> BlobStore::LoadLedger(const std::string& log) const {
  const std::string prefix = keys::LogPrefix(log);
  LedgerStep ledger;
  std::map<uint64_t, std::vector<Digest>> missing;
  std::unique_ptr<rocksdb::Iterator> saved(rocks_->Scan(BlobFamily::kLedger));
  std::unique_ptr<rocksdb::Iterator> index(rocks_->Scan(BlobFamily::kIndex));
  index->Seek(prefix);
  for (saved->Seek(prefix); saved->Valid() && saved->key().starts_with(prefix); saved->Next()) {
    std::string_view key = saved->key().ToStringView();
    if (key == prefix) {
      ASSIGN_OR_RETURN(ledger.position, DecodeLedgerPosition(saved->value().ToStringView()));
      continue;
    }
    if (key.size() != prefix.size() + sizeof(Digest) + sizeof(uint64_t)) {
      return Status(Code::kCorrupt, "a ledger of documents is malformed", blob_rocks::kDamagedHint);
    }
    const uint64_t document = ReadBigEndian64(key.substr(key.size() - sizeof(uint64_t)));
    key.remove_suffix(sizeof(uint64_t));
    while (index->Valid() && index->key().ToStringView() < key) index->Next();
    if (index->Valid() && index->key().ToStringView() == key) continue;
    missing[document].push_back(DigestFromBytes(key.substr(prefix.size())));
  }
  RETURN_IF_ERROR(blob_rocks::Map(saved->status(), "read a ledger of documents"));
  RETURN_IF_ERROR(blob_rocks::Map(index->status(), "scan the index of chunks"));
  for (auto& [document, chunks] : missing) {
    ledger.documents.push_back({document, std::move(chunks)});
  }
  return ledger;
}

Result<BlobStore::Named> BlobStore::NamedChunk(const std::string& log,
                                               std::string_view from) const {
  const std::string prefix = keys::LogPrefix(log);
  std::unique_ptr<rocksdb::Iterator> saved(rocks_->Scan(BlobFamily::kLedger));
  for (const std::string& start : {prefix + std::string(from), prefix + '\0'}) {
    saved->Seek(start);
    RETURN_IF_ERROR(blob_rocks::Map(saved->status(), "read a ledger of documents"));
    if (!saved->Valid() || !saved->key().starts_with(prefix)) continue;
    const std::string_view rest = saved->key().ToStringView().substr(prefix.size());
    if (rest.size() != sizeof(Digest) + sizeof(uint64_t)) continue;
    return Named{DigestFromBytes(rest.substr(0, sizeof(Digest))),
                 ReadBigEndian64(rest.substr(sizeof(Digest)))};
  }
  return Status(Code::kNotFound, "log " + log + " names no documents");
}

Result<std::vector<uint64_t>> BlobStore::DocumentsWith(const std::string& log,
                                                       const Digest& digest) const {
  const std::string prefix = Key(log, digest);
  std::vector<uint64_t> documents;
  std::unique_ptr<rocksdb::Iterator> saved(rocks_->Scan(BlobFamily::kLedger));
  for (saved->Seek(prefix); saved->Valid() && saved->key().starts_with(prefix); saved->Next()) {
    documents.push_back(ReadBigEndian64(saved->key().ToStringView().substr(prefix.size())));
  }
  RETURN_IF_ERROR(blob_rocks::Map(saved->status(), "read a ledger of documents"));
  return documents;
}

// ---- Statistics --------------------------------------------------------------------------------

BlobStats BlobStore::Stats() const {
  BlobStats stats;
  {
    MutexLock lock(&mutex_);
    stats = stats_;
  }
  for (const auto& [log, held] : stats.logs) {
    stats.chunks += held.chunks;
    stats.bytes += held.bytes;
  }
  const Result<bool> has_room = HasRoom(kChunkBytesMax);
  stats.disk_full = !has_room.ok() || !*has_room;
  return stats;
}

uint64_t BlobStore::DiskBytes() const { return DiskBytesAt(rocks_->dir()); }

}  // namespace kembar

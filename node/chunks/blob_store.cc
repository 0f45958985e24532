// SPDX-License-Identifier: Apache-2.0
#include "node/chunks/blob_store.h"

#include <rocksdb/metadata.h>

#include <algorithm>
#include <atomic>
#include <filesystem>

#include "node/chunks/chunk_checks.h"
#include "node/chunks/chunk_index.h"
#include "node/chunks/collector.h"
#include "node/chunks/local_packs.h"
#include "node/chunks/old_chunks.h"
#include "node/chunks/pack_recovery.h"
#include "node/chunks/pack_writer.h"
#include "node/chunks/saved_ledgers.h"
#include "node/service/clock.h"
#include "node/service/log.h"
#include "node/service/quotas.h"
#include "node/store/damaged_files.h"
#include "node/store/format.h"
#include "node/store/lost_ends.h"
#include "node/store/rescue.h"
#include "replicator/base/cause.h"

namespace kembar {
namespace {

using blob::ChunkId;

// Open reads this many pieces of packs for the index. The rest is read while the node works.
constexpr int kPiecesAtOpen = 64;
constexpr int64_t kReplaceAgainMs = 10'000;
constexpr uint64_t kLeftByMovesBytes = uint64_t{128} << 20;

// Blob files are never rewritten, so the deleted contents are cut out of them.
Status EraseEvidence(const RocksDatabase& db,
                     const std::function<bool(const std::string& key)>& goes) {
  rocksdb::ColumnFamilyMetaData evidence;
  db.rocks()->GetColumnFamilyMetaData(db.family(Family::kAside), &evidence);
  for (const rocksdb::BlobMetaData& file : evidence.blob_files) {
    if (file.garbage_blob_count > 0)
      RETURN_IF_ERROR(EraseBlobs(db.dir() + "/" + file.blob_file_name, goes));
  }
  return {};
}

std::vector<HashedChunk> HashEachChunk(std::span<const std::string_view> chunks,
                                       std::vector<Digest>* digests) {
  std::vector<HashedChunk> hashed;
  hashed.reserve(chunks.size());
  for (const std::string_view chunk : chunks)
    hashed.push_back({digests->emplace_back(Sha256({chunk})), chunk});
  return hashed;
}

}  // namespace

// The parts are destroyed in the reverse order, so each may use those above it.
struct BlobStore::Parts {
  Status OpenIndex(const BlobStoreOptions& options);
  Status OpenPacks(const BlobStoreOptions& options, BlobStore* store);
  Status MayLose(Family family);
  void Suspect(const std::set<PackId>& found) EXCLUDES(mutex);
  // Whether a file was rescued, and the chunks of this log were not read since.
  bool IsUnchecked(const std::string& log) const EXCLUDES(mutex);
  // kFull: after this many more bytes, less than `reserve` would be free.
  Status CheckSpace(uint64_t bytes, uint64_t reserve) const;
  Status Admit(const std::string& log, size_t chunks, uint64_t bytes);

  Quotas* quotas = nullptr;
  std::atomic<uint64_t> reserve_bytes = 0;
  // The largest Put that has found no space. While it would not fit, the disk counts as full.
  std::atomic<uint64_t> refused_bytes = kChunkBytesMax;
  std::atomic<uint64_t> doubts = 0;  // how often a file was rescued since CheckAll has ended
  // What was rescued since RescueFiles last ran: anything, the ledgers, the locations of chunks.
  std::atomic<bool> rescued = false, ledgers_rescued = false, index_rescued = false;
  std::atomic<int64_t> replace_at_ms = 0;
  bool new_index = false;

  mutable Mutex mutex;
  std::map<std::string, Status> refused GUARDED_BY(mutex);
  std::set<PackId> short_packs GUARDED_BY(mutex);             // their chunks have not been read yet
  std::map<std::string, uint64_t> checked GUARDED_BY(mutex);  // `doubts` when a log was read
  BlobStats totals GUARDED_BY(mutex);                         // only what counts from the start

  std::unique_ptr<RocksDatabase> db;
  std::unique_ptr<DatabaseRescue> files;
  std::unique_ptr<ChunkIndex> index;
  std::unique_ptr<PackStore> packs;
  std::unique_ptr<PackWriter> writer;
  std::unique_ptr<ChunkChecks> checks;
  std::unique_ptr<PackRecovery> recovery;
  std::unique_ptr<ChunkCollector> collector;
};

// ---- Opening -----------------------------------------------------------------------------------

BlobStore::BlobStore() : parts_(std::make_unique<Parts>()) {}
BlobStore::~BlobStore() = default;

Result<std::unique_ptr<BlobStore>> BlobStore::Open(const BlobStoreOptions& options) {
  std::unique_ptr<BlobStore> store(new BlobStore());
  store->parts_->quotas = options.quotas;
  RETURN_IF_ERROR(store->parts_->OpenIndex(options));
  RETURN_IF_ERROR(
      store->parts_->OpenPacks(options, store.get()).Prepend(Msg("open {}", {options.dir})));
  return store;
}

// DatabaseRescue calls this before it gives up damaged entries. It notes what must be rebuilt.
Status BlobStore::Parts::MayLose(Family family) {
  ++doubts;
  if (family == Family::kChunkSizes || family == Family::kLedger) ledgers_rescued = true;
  if (family == Family::kChunkSizes || family == Family::kUnnamed) index_rescued = true;
  rescued = true;
  return {};
}

Status BlobStore::Parts::OpenIndex(const BlobStoreOptions& options) {
  RocksDatabaseOptions database = ChunkDatabaseOptions(options.dir, options.write_buffer_bytes);
  database.salvage = options.salvage;
  if (options.cache_of != nullptr) database.cache = options.cache_of->cache();
  if (std::error_code error; options.salvage && std::filesystem::exists(options.dir, error)) {
    RETURN_IF_ERROR(KeepWals(options.dir, WallUs()));
  }
  const auto may_lose = [this](RocksDatabase*, Family family, bool) { return MayLose(family); };
  ASSIGN_OR_RETURN(db, DatabaseRescue::Open(database, may_lose));
  new_index = db->rocks()->GetLatestSequenceNumber() == 0;
  files = std::make_unique<DatabaseRescue>(db.get(), may_lose);
  index = std::make_unique<ChunkIndex>(db.get());
  // A rescue before a crash may have concerned any family.
  if (files->has_lost()) RETURN_IF_ERROR(MayLose(Family::kChunkSizes));
  // Missing and truncated blob files are found at once, before the scrub comes to them.
  RETURN_IF_ERROR(files->CheckSizes());
  rocksdb::WriteBatch first;
  if (options.wrap_packs) PackRecovery::MarkUnlisted(*db, &first);
  Status loaded;
  do {
    files->Run();
    loaded = index->Load(rescued, first);
  } while (loaded.code() == Code::kCorrupt && files->Run());
  if (loaded.ok() && ledgers_rescued) loaded = saved_ledgers::DropAll(index.get());
  rescued = ledgers_rescued = false;
  return loaded.Prepend(Msg("open {}", {options.dir}));
}

Status BlobStore::Parts::OpenPacks(const BlobStoreOptions& options, BlobStore* store) {
  ASSIGN_OR_RETURN(packs, OpenLocalPacks(options.dir + kPacksFolder));
  ASSIGN_OR_RETURN(const uint64_t free_bytes, FreeBytesAt(options.dir));
  RETURN_IF_ERROR(
      MoveOldChunks(index.get(), files.get(), packs.get(), options.pack_bytes, free_bytes));
  if (options.wrap_packs) {
    ASSIGN_OR_RETURN(packs, options.wrap_packs(std::move(packs)));
  }
  writer = std::make_unique<PackWriter>(index.get(), packs.get(), options.pack_bytes);
  checks = std::make_unique<ChunkChecks>(index.get(), packs.get(), files.get(),
                                         [store](const std::string& log, const Digest& digest) {
                                           if (store->on_damage_) store->on_damage_(log, digest);
                                         });
  recovery = std::make_unique<PackRecovery>(index.get(), packs.get(),
                                            [this, store](const std::string& log, auto digests) {
                                              checks->NoteRepaired(log, digests);
                                              collector->NoteFound(log, digests);
                                              if (store->on_stored_)
                                                store->on_stored_(log, digests);
                                            });
  // Replacing a pack frees space, so it may use nearly all of the reserve.
  collector = std::make_unique<ChunkCollector>(ChunkCollector::Parts{
      .index = index.get(),
      .packs = packs.get(),
      .writer = writer.get(),
      .checks = checks.get(),
      .index_is_whole =
          [this](const std::string& log) {
            return !rescued && !IsUnchecked(log) && !recovery->pending(log);
          },
      .check_space =
          [this](uint64_t bytes) {
            return CheckSpace(bytes, std::min(reserve_bytes / 16, kLeftByMovesBytes));
          }});

  if (options.salvage && packs->has_remote()) {
    index->Add([this](rocksdb::WriteBatch* batch) { PackRecovery::MarkUnlisted(*db, batch); });
    RETURN_IF_ERROR(index->Save());
  }
  RETURN_IF_ERROR(checks->Load());
  if (index_rescued.exchange(false)) recovery->ReadAllAgain();
  RETURN_IF_ERROR(recovery->Start(new_index));
  for (const PackId& pack : index->DamagedPacks()) {
    if (checks->Awaits(pack.log)) recovery->ReadAgain(pack);
  }
  Suspect(checks->ShortPacks());
  RETURN_IF_ERROR(writer->Resume());
  if (!packs->has_remote()) {
    const Status read = recovery->Run([left = kPiecesAtOpen]() mutable { return left-- > 0; });
    if (read.code() != Code::kCancelled) RETURN_IF_ERROR(read);
  }
  return {};
}

// EndDoubts then reads their chunks, and sets the lost ones aside.
void BlobStore::Parts::Suspect(const std::set<PackId>& found) {
  for (const PackId& pack : found) {
    // A pack that is wasteful already was being deleted, or its damage is known.
    if (index->MarkWasteful(pack))
      LogError("file_damaged error=\"pack {} is missing or too short\"", PackPath(pack));
    const MutexLock lock(&mutex);
    short_packs.insert(pack);
  }
}

// ---- Storing and reading -----------------------------------------------------------------------

Status BlobStore::Parts::CheckSpace(uint64_t bytes, uint64_t reserve) const {
  ASSIGN_OR_RETURN(const uint64_t free, FreeBytesAt(db->dir()));
  if (free >= reserve + bytes) return {};
  return Status(Code::kFull,
                Msg("the disk is nearly full, less than {} bytes are free", {reserve + bytes}),
                Msg("free some space where {} is", {db->dir()}))
      .Because(Cause::kNoSpace);
}

Status BlobStore::Parts::Admit(const std::string& log, size_t chunks, uint64_t bytes) {
  constexpr MsgPattern kRefused("contents of documents are refused");
  const Status space = CheckSpace(bytes, reserve_bytes);
  MutexLock lock(&mutex);
  if (const auto why = refused.find(log); why != refused.end()) {
    return why->second.Prepend(kRefused);
  }
  if (space.code() == Code::kFull) {
    totals.refused_chunks += chunks;
    refused_bytes = std::max(refused_bytes.load(), bytes);
  }
  lock.Unlock();
  RETURN_IF_ERROR(space.Prepend(kRefused));
  return quotas == nullptr || quotas->Take(log, bytes) ? Status() : QuotaIsMeasured(log);
}

void BlobStore::SetLimits(uint64_t reserve_bytes, std::map<std::string, Status> refused) {
  parts_->reserve_bytes = reserve_bytes;
  const MutexLock lock(&parts_->mutex);
  parts_->refused = std::move(refused);
}

Status BlobStore::CheckAccepts(const std::string& log) const {
  const MutexLock lock(&parts_->mutex);
  const auto found = parts_->refused.find(log);
  return found == parts_->refused.end() ? Status() : found->second;
}

Result<std::vector<Digest>> BlobStore::Put(const std::string& log,
                                           std::span<const std::string_view> chunks,
                                           uint64_t* fresh) {
  std::vector<Digest> digests;
  RETURN_IF_ERROR(PutHashed(log, HashEachChunk(chunks, &digests), fresh));
  return digests;
}

Result<std::vector<Digest>> BlobStore::PutAsked(const std::string& log,
                                                std::span<const std::string_view> chunks,
                                                const blob::UploadClaim& claim) {
  std::vector<Digest> digests;
  const std::vector<HashedChunk> hashed = HashEachChunk(chunks, &digests);
  RETURN_IF_ERROR(parts_->collector->NoteAsked(log, digests, claim));
  RETURN_IF_ERROR(PutHashed(log, hashed));
  // Only the index says that these chunks are carried, and so may be evicted. Their pack does not.
  if (claim.uploader == kCarrier) RETURN_IF_ERROR(parts_->index->Save());
  return digests;
}

// If two Puts have the same chunk, one writes it, and the other returns once it is durable.
Status BlobStore::PutHashed(const std::string& log, std::span<const HashedChunk> chunks,
                            uint64_t* fresh) {
  if (!keys::IsLogId(log)) return {Code::kInvalid, Msg("chunks: their log has no valid name")};
  std::set<ChunkId> ids;
  for (const HashedChunk& chunk : chunks) {
    if (chunk.bytes.empty() || chunk.bytes.size() > kChunkBytesMax) {
      return {Code::kInvalid,
              Msg("a chunk of {} bytes: must be 1 to {}", {chunk.bytes.size(), kChunkBytesMax})};
    }
    ids.insert({log, chunk.digest});
  }
  const auto reserved = parts_->index->Reserve(ids);
  RETURN_IF_ERROR(failure());
  std::vector<PackWriter::Chunk> written;
  std::vector<Digest> digests;
  uint64_t bytes = 0;
  for (const HashedChunk& chunk : chunks) {
    if (ids.erase({log, chunk.digest}) == 0) continue;
    ASSIGN_OR_RETURN(const auto location, parts_->index->Find({log, chunk.digest}));
    if (location) continue;
    written.push_back({chunk.digest, chunk.bytes, std::nullopt});
    digests.push_back(chunk.digest);
    bytes += chunk.bytes.size();
  }
  if (!written.empty()) {
    RETURN_IF_ERROR(parts_->Admit(log, written.size(), bytes));
    RETURN_IF_ERROR(parts_->collector->WriteNew(log, written));
    parts_->checks->NoteRepaired(log, digests);
  }
  {
    const MutexLock lock(&parts_->mutex);
    parts_->totals.duplicates += chunks.size() - written.size();
    parts_->totals.put_chunks += written.size();
    parts_->totals.put_bytes += bytes;
  }
  if (fresh != nullptr) *fresh += written.size();
  if (on_stored_ && !digests.empty()) on_stored_(log, digests);
  return {};
}

Result<std::string> BlobStore::Get(const std::string& log, const Digest& digest, PackRead how) {
  return parts_->checks->Get({log, digest}, how);
}

Result<std::string> BlobStore::GetUnchecked(const std::string& log, const Digest& digest) {
  const Result<std::optional<ChunkLocation>> found = parts_->index->Find({log, digest});
  if (const ChunkLocation location =
          found.ok() ? found->value_or(ChunkLocation()) : ChunkLocation();
      location.pack != 0) {
    Result<std::string> read = parts_->packs->Read({log, location.pack}, location.offset,
                                                   location.size, PackRead::kCached);
    if (read.ok() && read->size() == location.size) return read;
  }
  return Get(log, digest);
}

Result<std::vector<Digest>> BlobStore::Missing(const std::string& log,
                                               std::span<const Digest> digests) const {
  std::vector<Digest> missing;
  std::set<Digest> seen;
  for (const Digest& digest : digests) {
    if (!seen.insert(digest).second) continue;
    ASSIGN_OR_RETURN(const auto location, parts_->index->Find({log, digest}));
    if (!location) missing.push_back(digest);
  }
  return missing;
}

Status BlobStore::failure() const { return parts_->index->failure(); }

// ---- Damage ------------------------------------------------------------------------------------

bool BlobStore::recovering(const std::string& log) const { return parts_->recovery->pending(log); }

bool BlobStore::adopting() const { return parts_->recovery->unlisted(); }

std::optional<uint64_t> BlobStore::PercentRecovered(const std::string& log) const {
  return parts_->recovery->PercentRead(log);
}

bool BlobStore::Parts::IsUnchecked(const std::string& log) const {
  const MutexLock lock(&mutex);
  return doubts != 0 && (!checked.contains(log) || checked.at(log) != doubts);
}

bool BlobStore::doubtful(const std::string& log) const {
  if (parts_->IsUnchecked(log) || recovering(log)) return true;
  const MutexLock lock(&parts_->mutex);
  return std::ranges::count(parts_->short_packs, log, &PackId::log) > 0;
}

bool BlobStore::doubtful() const {
  if (parts_->doubts != 0 || parts_->recovery->pending()) return true;
  const MutexLock lock(&parts_->mutex);
  return !parts_->short_packs.empty();
}

Result<bool> BlobStore::RescueFiles() {
  Parts& own = *parts_;
  own.files->Run();
  if (own.rescued) {
    if (own.index_rescued.exchange(false)) own.recovery->ReadAllAgain();
    ++own.doubts;  // a check that began during the rescue does not count
    RETURN_IF_ERROR(own.index->Load(/*rescued=*/true));
    RETURN_IF_ERROR(own.checks->Load());
    own.rescued = false;
  }
  if (!doubtful() && own.files->has_lost()) RETURN_IF_ERROR(own.files->Surveyed());
  return own.ledgers_rescued.exchange(false);
}

Status BlobStore::CheckAll(const std::function<bool()>& go_on) {
  uint64_t doubts = parts_->doubts;
  RETURN_IF_ERROR(parts_->recovery->Run(go_on));
  std::multimap<uint64_t, std::string> logs;  // the smallest first
  for (const auto& [log, held] : parts_->index->Counts()) logs.emplace(held.bytes, log);
  Status first_error;
  for (const auto& [bytes, log] : logs) {
    Status read = parts_->checks->CheckEach(
        keys::LogPrefix(log), [](const HeldChunk&) { return true; }, go_on);
    if (read.code() == Code::kCancelled) return read;
    if (first_error.ok()) first_error = read;
    const MutexLock lock(&parts_->mutex);
    if (read.ok()) parts_->checked[log] = doubts;
  }
  RETURN_IF_ERROR(first_error);
  const MutexLock lock(&parts_->mutex);
  parts_->checked.clear();
  // A rescue during this check has raised `doubts`, and then the doubt stays.
  parts_->doubts.compare_exchange_strong(doubts, 0);
  return {};
}

Status BlobStore::EndDoubts(const std::function<bool()>& go_on) {
  if (parts_->doubts != 0) RETURN_IF_ERROR(CheckAll(go_on));
  if (parts_->recovery->pending()) RETURN_IF_ERROR(parts_->recovery->Run(go_on));
  MutexLock lock(&parts_->mutex);
  const std::set<PackId> suspects = parts_->short_packs;
  lock.Unlock();
  if (suspects.empty()) return {};
  const auto is_suspect = [&suspects](const HeldChunk& chunk) {
    return suspects.contains({chunk.id.log, chunk.location.pack});
  };
  RETURN_IF_ERROR(parts_->checks->CheckEach({}, is_suspect, go_on));
  lock.Lock();
  for (const PackId& pack : suspects) parts_->short_packs.erase(pack);  // more may have come
  return {};
}

void BlobStore::CheckPackSizes(PackId* after, size_t most) {
  parts_->Suspect(parts_->packs->FindShort(after, most));
}

Result<size_t> BlobStore::CheckSome(std::string* after, size_t bytes_max) {
  return parts_->checks->CheckSome(after, bytes_max);
}

std::string BlobStore::TakeDamage(const std::string& log, const Digest& digest) {
  return parts_->checks->TakeDamage({log, digest});
}

std::set<ChunkId> BlobStore::Damaged() const { return parts_->checks->Damaged(); }
uint64_t BlobStore::FailedChecks() const { return parts_->checks->failed_checks(); }
DatabaseRescue& BlobStore::files() const { return *parts_->files; }

// ---- Reclaiming space --------------------------------------------------------------------------

void BlobStore::NoteAsks(const std::string& log, bool on) { parts_->collector->NoteAsks(log, on); }

Status BlobStore::NoteAsked(const std::string& log, std::span<const Digest> digests,
                            const blob::UploadClaim& claim) {
  if (claim.uploader != kCarrier) return parts_->collector->NoteAsked(log, digests, claim);
  // A disk may have far more than fits. To await all that would make the site forget who has asked.
  ASSIGN_OR_RETURN(std::vector<Digest> missing, Missing(log, digests));
  std::ranges::sort(missing);
  std::vector<Digest> held(digests.begin(), digests.end());
  std::erase_if(held, [&](const Digest& one) { return std::ranges::binary_search(missing, one); });
  return parts_->collector->NoteAsked(log, held, claim);
}

void BlobStore::Abandon(blob::Abandon abandon) { parts_->collector->Abandon(std::move(abandon)); }

std::set<std::string> BlobStore::LogsWithGivenUp() const {
  return parts_->collector->LogsWithGivenUp();
}

Status BlobStore::CollectGivenUp(const std::string& log, const RecordsHere& here, int64_t now_us,
                                 const KeepNeededFn& keep_needed) {
  return parts_->collector->CollectGivenUp(log, here, now_us, keep_needed);
}

bool BlobStore::AwaitsNeeded(const std::string& log) const {
  return parts_->collector->AwaitsNeeded(log);
}

Status BlobStore::CollectCarried(const std::string& log, int64_t now_us,
                                 const KeepNeededFn& keep_needed) {
  return parts_->collector->CollectCarried(log, now_us, keep_needed);
}

Status BlobStore::DeleteErased(const std::string& log, std::span<const Digest> digests,
                               bool again) {
  if (doubtful(log)) return {Code::kUnavailable, Msg("not all chunks were checked")};
  ASSIGN_OR_RETURN(const std::set<std::string> gone,
                   parts_->collector->DeleteErased(log, digests, again));
  if (again || gone.empty()) return {};
  if (parts_->checks->aside() > 0)
    RETURN_IF_ERROR(parts_->db->Compact(Family::kAside, keys::LogPrefix(log)));
  return EraseEvidence(*parts_->db, [&gone](const std::string& key) { return gone.contains(key); });
}

Status BlobStore::Keep(const std::string& log, std::span<const Digest> digests) {
  return parts_->collector->Keep(log, digests);
}

Status BlobStore::CollectUnnamed(const std::string& log, int64_t now_us,
                                 const KeepNeededFn& keep_needed) {
  return parts_->collector->CollectUnnamed(log, now_us, keep_needed);
}

Status BlobStore::BeginWeekOfFound(const std::string& log, int64_t now_us) {
  return parts_->collector->BeginWeekOfFound(log, now_us);
}

Status BlobStore::Maintain() {
  RETURN_IF_ERROR(parts_->index->Save());
  RETURN_IF_ERROR(parts_->writer->SealWanted());
  if (MonoMs() < parts_->replace_at_ms) return {};
  const Status replaced = parts_->collector->ReplaceSomePacks();
  if (!replaced.ok()) parts_->replace_at_ms = MonoMs() + kReplaceAgainMs;
  return replaced.Prepend(Msg("rewrite a pack"));
}

// The index goes first. A pack that a crash leaves then is no damage, and the next call deletes it.
Status BlobStore::Remove(const std::string& log) {
  RETURN_IF_ERROR(failure());
  const auto reserved = parts_->index->ReserveLog(log);
  parts_->recovery->Forget(log);
  RETURN_IF_ERROR(parts_->index->RemoveLog(log));
  RETURN_IF_ERROR(parts_->writer->RemoveLog(log));
  const auto is_of_log = [prefix = keys::LogPrefix(log)](const std::string& key) {
    return key.starts_with(prefix);
  };
  RETURN_IF_ERROR(EraseEvidence(*parts_->db, is_of_log));
  parts_->checks->Forget(log);
  parts_->collector->Forget(log);
  return {};
}

// ---- The ledgers of logs -----------------------------------------------------------------------

Status BlobStore::SaveLedger(const std::string& log, const LedgerStep& step, uint64_t ordered_to) {
  return saved_ledgers::Save(parts_->index.get(), log, step, ordered_to);
}

Result<LedgerStep> BlobStore::LoadLedger(const std::string& log) const {
  return saved_ledgers::Load(parts_->index.get(), log);
}

Status BlobStore::Unname(const std::string& log, std::span<const DocumentChunks> documents) {
  return saved_ledgers::Unname(parts_->index.get(), log, documents);
}

Result<BlobStore::Named> BlobStore::NamedChunk(const std::string& log,
                                               std::string_view from) const {
  return saved_ledgers::NamedChunk(*parts_->db, log, from);
}

Result<std::vector<uint64_t>> BlobStore::DocumentsWith(const std::string& log,
                                                       const Digest& digest) const {
  return saved_ledgers::DocumentsWith(*parts_->db, {log, digest});
}

// ---- Statistics --------------------------------------------------------------------------------

BlobStats BlobStore::Stats() const {
  MutexLock lock(&parts_->mutex);
  BlobStats stats = parts_->totals;
  lock.Unlock();
  stats.logs = parts_->index->Counts();
  for (const auto& [log, held] : stats.logs) {
    stats.chunks += held.chunks;
    stats.bytes += held.bytes;
  }
  stats.aside = parts_->checks->aside();
  stats.failed_checks = FailedChecks();
  stats.disk_full = !parts_->CheckSpace(parts_->refused_bytes, parts_->reserve_bytes).ok();
  return stats;
}

uint64_t BlobStore::DiskBytes() const {
  return DiskBytesAt(parts_->db->dir()) + parts_->packs->LocalBytes();
}

}  // namespace kembar

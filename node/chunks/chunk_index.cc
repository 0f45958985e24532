// SPDX-License-Identifier: Apache-2.0
#include "node/chunks/chunk_index.h"

#include <algorithm>

#include "node/service/clock.h"
#include "node/service/log.h"
#include "node/store/format.h"

namespace kembar {
namespace {

using blob::ChunkId;

constexpr MsgPattern kChunksDamagedHint(
    "move this directory away, put its folder \"packs\" back into an empty one, and start: the "
    "index is made from the packs, and what they lack is fetched from another node; keep the old "
    "directory if this is the only copy");
constexpr char kChunksFormatKey[] = "format";
constexpr char kPackKeyPrefix[] = "pack/";
constexpr uint32_t kUnsavedChangesMax = 8'192;

std::string PackKey(const PackId& pack) {
  return keys::WithNumber(kPackKeyPrefix + keys::LogPrefix(pack.log), pack.number);
}

Status MalformedIndexEntry() {
  return {Code::kCorrupt, Msg("an entry of the index of chunks is malformed"), kChunksDamagedHint};
}

std::string EncodeChunkLocation(const ChunkLocation& location) {
  return keys::WithNumber(keys::WithNumber(keys::WithNumber({}, location.size), location.pack),
                          location.offset);
}

Result<ChunkLocation> DecodeChunkLocation(std::string_view bytes) {
  keys::Parser in(bytes);
  ChunkLocation location{.size = in.Number()};
  if (!in.AtEnd()) {
    location.pack = in.Number();
    location.offset = in.Number();
  }
  if (!in.AtEnd() || location.size > kChunkBytesMax) return MalformedIndexEntry();
  return location;
}

Result<HeldChunk> HeldChunkAt(const PrefixScan& scan) {
  std::string log = keys::Parser(scan.key()).Log();
  const size_t prefix = 1 + log.size();
  if (log.empty() || scan.key().size() != prefix + sizeof(Digest)) return MalformedIndexEntry();
  ASSIGN_OR_RETURN(const ChunkLocation location, DecodeChunkLocation(scan.value()));
  return HeldChunk{{std::move(log), DigestFromBytes(scan.key().substr(prefix))}, location};
}

}  // namespace

RocksDatabaseOptions ChunkDatabaseOptions(const std::string& dir, size_t write_buffer_bytes) {
  return {.dir = dir,
          .families = {Family::kUnnamed, Family::kChunkSizes, Family::kChunks, Family::kAside,
                       Family::kLedger},
          .damage_hint = kChunksDamagedHint,
          .cache = NewBlockCache(size_t{16} << 20),
          .write_buffer_bytes = write_buffer_bytes,
          .open_files_max = 512};
}

std::string ChunkKey(const ChunkId& chunk) {
  return keys::LogPrefix(chunk.log).append(AsBytes(chunk.digest));
}
std::string UnnamedPrefix(const std::string& log) { return "unnamed/" + keys::LogPrefix(log); }
std::string UnnamedKey(const ChunkId& chunk) {
  return UnnamedPrefix(chunk.log).append(AsBytes(chunk.digest));
}
std::string ClaimKey(const ChunkId& chunk) { return UnnamedKey(chunk) + "claim"; }

// What is not saved is found in the packs at the next start.
ChunkIndex::~ChunkIndex() {
  if (!failure().ok()) return;
  const Status saved = Save();
  if (!saved.ok()) LogError("chunk_index_not_saved error=\"{}\"", saved.ToString());
}

// ---- Loading -----------------------------------------------------------------------------------

Status ChunkIndex::CheckFormat(bool rescued, rocksdb::WriteBatch first) {
  ASSIGN_OR_RETURN(const auto format, db_->Get(Family::kUnnamed, kChunksFormatKey));
  if (format == kChunksFormatWithoutPacks) return {};
  if (!format && rescued) return RaiseFormat();  // the rescue has lost the key
  return db_->CheckFormat(Family::kUnnamed, kChunksFormatKey, kChunksFormat, std::move(first));
}

// No change may come between the last write and the count.
Status ChunkIndex::Load(bool rescued, rocksdb::WriteBatch first) {
  RETURN_IF_ERROR(CheckFormat(rescued, std::move(first)));
  while (true) {
    RETURN_IF_ERROR(Save());
    const MutexLock saving(&saving_);
    const MutexLock lock(&mutex_);
    if (batch_.Count() == 0) return ReadAll();
  }
}

// The index is small: some 70 bytes for each chunk.
Status ChunkIndex::ReadAll() {
  std::map<std::string, HeldChunks> counts;
  uint64_t old_bytes = 0;
  PrefixScan chunks(*db_, Family::kChunkSizes, "");
  for (chunks.SeekToFirst(); chunks.Valid(); chunks.Next()) {
    ASSIGN_OR_RETURN(const HeldChunk chunk, HeldChunkAt(chunks));
    HeldChunks& log = counts[chunk.id.log];
    ++log.chunks;
    log.bytes += chunk.location.size;
    if (chunk.location.pack == 0) old_bytes += chunk.location.size;
  }
  RETURN_IF_ERROR(chunks.status());
  counts_ = std::move(counts);
  old_bytes_ = old_bytes;
  PrefixScan packs(*db_, Family::kUnnamed, kPackKeyPrefix);
  for (packs.SeekToFirst(); packs.Valid(); packs.Next()) {
    keys::Parser key(packs.rest()), value(packs.value());
    const PackId pack{key.Log(), key.Number()};
    packs_[pack] = value.Number();
    const uint64_t state = value.Number();
    if (state >= 1) wasteful_.insert(pack);
    if (state >= 2) damaged_.insert(pack);
    if (!key.AtEnd() || !value.AtEnd()) return MalformedIndexEntry();
  }
  return packs.status();
}

Status ChunkIndex::RaiseFormat() {
  ASSIGN_OR_RETURN(const auto format, db_->Get(Family::kUnnamed, kChunksFormatKey));
  if (format == kChunksFormat) return {};
  Add([this](rocksdb::WriteBatch* batch) {
    batch->Put(db_->family(Family::kUnnamed), kChunksFormatKey, kChunksFormat);
  });
  return Save();
}

// ---- Reservations ------------------------------------------------------------------------------

bool ChunkIndex::IsFree(const std::set<ChunkId>& chunks) const {
  for (const ChunkId& chunk : chunks) {
    if (reserved_.contains(chunk) || reserved_logs_.contains(chunk.log)) return false;
  }
  return true;
}

ChunkIndex::Reservation ChunkIndex::Reserve(std::set<ChunkId> chunks) {
  MutexLock lock(&reserving_);
  while (!IsFree(chunks)) released_.Wait(&lock);
  reserved_.insert(chunks.begin(), chunks.end());
  return {nullptr, [this, own = std::move(chunks)](void*) {
            const MutexLock releasing(&reserving_);
            for (const ChunkId& chunk : own) reserved_.erase(chunk);
            released_.NotifyAll();
          }};
}

// The log is entered first, and then its reservations drain. So new ones cannot starve the caller.
ChunkIndex::Reservation ChunkIndex::ReserveLog(const std::string& log) {
  MutexLock lock(&reserving_);
  while (!reserved_logs_.insert(log).second) released_.Wait(&lock);
  while (true) {
    const auto first = reserved_.lower_bound({log, {}});
    if (first == reserved_.end() || first->log != log) break;
    released_.Wait(&lock);
  }
  return {nullptr, [this, log](void*) {
            const MutexLock releasing(&reserving_);
            reserved_logs_.erase(log);
            released_.NotifyAll();
          }};
}

// ---- Chunks ------------------------------------------------------------------------------------

Result<std::optional<ChunkLocation>> ChunkIndex::Find(const ChunkId& chunk) const {
  {
    const MutexLock lock(&mutex_);
    if (const auto found = unsaved_.find(chunk); found != unsaved_.end()) {
      return found->second.location;
    }
  }
  ASSIGN_OR_RETURN(const auto value, db_->Get(Family::kChunkSizes, ChunkKey(chunk)));
  if (!value) return std::optional<ChunkLocation>();
  ASSIGN_OR_RETURN(const ChunkLocation location, DecodeChunkLocation(*value));
  return std::optional(location);
}

Status ChunkIndex::Scan(const std::string& prefix, const std::string& after,
                        const std::function<bool(const HeldChunk&)>& visit) {
  RETURN_IF_ERROR(Save());
  PrefixScan scan(*db_, Family::kChunkSizes, prefix);
  for (scan.Seek(std::max(prefix, after + '\0')); scan.Valid(); scan.Next()) {
    ASSIGN_OR_RETURN(const HeldChunk chunk, HeldChunkAt(scan));
    if (!visit(chunk)) return {};
  }
  return scan.status();
}

void ChunkIndex::Change(const ChunkId& chunk, const std::optional<ChunkLocation>& before,
                        const std::optional<ChunkLocation>& after) {
  if (before == after) return;
  const std::string key = ChunkKey(chunk);
  const MutexLock lock(&mutex_);
  HeldChunks& count = counts_[chunk.log];
  if (before) {
    --count.chunks;
    count.bytes -= before->size;
    if (before->pack == 0) batch_.Delete(db_->family(Family::kChunks), key);
    MarkWastefulLocked({chunk.log, before->pack});
  }
  if (after) {
    ++count.chunks;
    count.bytes += after->size;
    batch_.Put(db_->family(Family::kChunkSizes), key, EncodeChunkLocation(*after));
  } else {
    batch_.Delete(db_->family(Family::kChunkSizes), key);
  }
  unsaved_[chunk] = {after, next_save_};
}

Result<std::optional<ChunkMark>> ChunkIndex::MarkOf(const ChunkId& chunk) const {
  {
    const MutexLock lock(&mutex_);
    const auto found = unsaved_marks_.find(chunk);
    if (found != unsaved_marks_.end()) return found->second.mark;
  }
  ASSIGN_OR_RETURN(const auto value, db_->Get(Family::kUnnamed, UnnamedKey(chunk)));
  if (!value) return std::optional<ChunkMark>();
  ASSIGN_OR_RETURN(const auto claim, db_->Get(Family::kUnnamed, ClaimKey(chunk)));
  return std::optional(DecodeChunkMark(*value, claim.value_or("")));
}

void ChunkIndex::SetMark(const ChunkId& chunk, const std::optional<ChunkMark>& mark) {
  const MutexLock lock(&mutex_);
  if (mark) {
    batch_.Put(db_->family(Family::kUnnamed), UnnamedKey(chunk), EncodeChunkMark(*mark));
  } else {
    batch_.Delete(db_->family(Family::kUnnamed), UnnamedKey(chunk));
  }
  if (const std::string claim = mark ? EncodeClaimOfMark(*mark) : ""; !claim.empty()) {
    batch_.Put(db_->family(Family::kUnnamed), ClaimKey(chunk), claim);
  } else {
    batch_.Delete(db_->family(Family::kUnnamed), ClaimKey(chunk));
  }
  unsaved_marks_[chunk] = {mark, next_save_};
}

void ChunkIndex::MarkUnnamed(const ChunkId& chunk, const std::optional<ChunkMark>& fresh) {
  const Result<std::optional<ChunkMark>> before = MarkOf(chunk);
  if (!before.ok()) LogError("chunks_unreadable error=\"{}\"", before.status().ToString());
  // An unreadable mark counts as DecodeChunkMark({}), which has `asked` set and no claim. The new
  // mark inherits `asked`, so a read error cannot expose the chunk to an open erasure.
  SetMark(chunk, MarkOfStored(before.ok() ? *before : DecodeChunkMark({}),
                              fresh.value_or(ChunkMark{.since_us = WallUs()})));
}

std::map<std::string, HeldChunks> ChunkIndex::Counts() const {
  const MutexLock lock(&mutex_);
  return counts_;
}

// ---- Packs -------------------------------------------------------------------------------------

void ChunkIndex::PutPack(const PackId& pack) {
  // 0: sound, 1: wasteful, 2: damaged, which implies wasteful.
  const uint64_t state = wasteful_.count(pack) + damaged_.count(pack);
  const std::string value = keys::WithNumber(keys::WithNumber({}, packs_.at(pack)), state);
  batch_.Put(db_->family(Family::kUnnamed), PackKey(pack), value);
}

void ChunkIndex::Cover(const PackId& pack, uint64_t bytes) {
  const MutexLock lock(&mutex_);
  uint64_t& covered = packs_[pack];
  covered = std::max(covered, bytes);
  PutPack(pack);
}

bool ChunkIndex::MarkWastefulLocked(const PackId& pack) {
  if (!packs_.contains(pack) || !wasteful_.insert(pack).second) return false;
  PutPack(pack);
  return true;
}

bool ChunkIndex::MarkWasteful(const PackId& pack) {
  const MutexLock lock(&mutex_);
  return MarkWastefulLocked(pack);
}

void ChunkIndex::MarkDamaged(const PackId& pack) {
  const MutexLock lock(&mutex_);
  MarkWastefulLocked(pack);
  if (packs_.contains(pack) && damaged_.insert(pack).second) PutPack(pack);
}

void ChunkIndex::ForgetPack(const PackId& pack) {
  const MutexLock lock(&mutex_);
  packs_.erase(pack);
  wasteful_.erase(pack);
  damaged_.erase(pack);
  batch_.Delete(db_->family(Family::kUnnamed), PackKey(pack));
}

std::optional<IndexedPack> ChunkIndex::PackFrom(const PackId& from) const {
  const MutexLock lock(&mutex_);
  const auto found = packs_.lower_bound(from);
  if (found == packs_.end()) return std::nullopt;
  return IndexedPack{found->first, found->second, wasteful_.contains(found->first)};
}

std::optional<IndexedPack> ChunkIndex::FindPack(const PackId& pack) const {
  std::optional<IndexedPack> found = PackFrom(pack);
  if (found && found->id != pack) found.reset();
  return found;
}

std::vector<IndexedPack> ChunkIndex::Packs() const {
  const MutexLock lock(&mutex_);
  std::vector<IndexedPack> all;
  all.reserve(packs_.size());
  for (const auto& [pack, bytes] : packs_) all.push_back({pack, bytes, wasteful_.contains(pack)});
  return all;
}

std::set<PackId> ChunkIndex::Wasteful() const {
  const MutexLock lock(&mutex_);
  return wasteful_;
}

std::set<PackId> ChunkIndex::DamagedPacks() const {
  const MutexLock lock(&mutex_);
  return damaged_;
}

// ---- Writing -----------------------------------------------------------------------------------

void ChunkIndex::Add(const std::function<void(rocksdb::WriteBatch*)>& add) {
  const MutexLock lock(&mutex_);
  add(&batch_);
}

// Group commit. `saving_` keeps the batches in order, and `mutex_` is free during the write, so
// that others fill the next batch.
Status ChunkIndex::Save() {
  const MutexLock saving(&saving_);
  MutexLock lock(&mutex_);
  if (!failed_.ok() || batch_.Count() == 0) return failed_;
  rocksdb::WriteBatch batch = std::exchange(batch_, rocksdb::WriteBatch());
  const uint64_t save = next_save_++;
  lock.Unlock();
  if (const Status written = db_->Write(&batch); !written.ok()) return Close(written);
  lock.Lock();
  const auto is_saved = [save](const auto& change) { return change.second.save <= save; };
  std::erase_if(unsaved_, is_saved);
  std::erase_if(unsaved_marks_, is_saved);
  return {};
}

Status ChunkIndex::SaveIfMany() {
  MutexLock lock(&mutex_);
  const bool many = batch_.Count() >= kUnsavedChangesMax;
  lock.Unlock();
  return many ? Save() : Status();
}

Status ChunkIndex::RemoveLog(const std::string& log) {
  for (const IndexedPack& pack : Packs()) {
    if (pack.id.log == log) ForgetPack(pack.id);
  }
  RETURN_IF_ERROR(Save());
  RETURN_IF_ERROR(db_->Drop({Family::kUnnamed}, UnnamedPrefix(log)));
  RETURN_IF_ERROR(
      db_->Drop({Family::kChunkSizes, Family::kAside, Family::kLedger}, keys::LogPrefix(log)));
  const MutexLock lock(&mutex_);
  counts_.erase(log);
  return {};
}

Status ChunkIndex::Close(const Status& why) {
  const MutexLock lock(&mutex_);
  if (failed_.ok())
    failed_ = why.Prepend(Msg("the store of chunks is closed after a failed write"));
  return failed_;
}

Status ChunkIndex::failure() const {
  const MutexLock lock(&mutex_);
  return failed_;
}

}  // namespace kembar

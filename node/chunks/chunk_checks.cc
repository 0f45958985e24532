// SPDX-License-Identifier: Apache-2.0
#include "node/chunks/chunk_checks.h"

#include <algorithm>
#include <optional>

#include "node/chunks/local_packs.h"
#include "node/service/log.h"
#include "node/store/format.h"

namespace kembar {
namespace {

using blob::ChunkId;

constexpr size_t kDamagesMax = 65'536;
constexpr size_t kSeekBytes = 16'384;  // a smaller read takes as long

// A cursor of CheckSome begins with this. Any other one means the beginning.
constexpr char kAmongPacks = '\0';
std::string CursorInPack(const PackId& pack, uint64_t offset) {
  return keys::WithNumber(keys::WithNumber(kAmongPacks + keys::LogPrefix(pack.log), pack.number),
                          offset);
}

Msg ChunkName(const ChunkId& chunk) { return Msg("chunk {}", {ToHex(chunk.digest)}); }

bool ConcernsOneChunk(const Status& status) {
  return status.code() == Code::kCorrupt || status.code() == Code::kNotFound;
}

}  // namespace

Status ChunkChecks::Load() {
  uint64_t count = 0;
  PrefixScan aside(index_->db(), Family::kAside, "");
  for (aside.SeekToFirst(); aside.Valid(); aside.Next()) {
    ++count;
    const std::string log = keys::Parser(aside.key()).Log();
    if (aside.key().size() != 1 + log.size() + sizeof(Digest)) continue;
    const ChunkId chunk{log, DigestFromBytes(aside.key().substr(1 + log.size()))};
    const MutexLock lock(&mutex_);  // so that NoteRepaired comes afterwards, if it is just stored
    ASSIGN_OR_RETURN(const auto location, index_->Find(chunk));
    if (!location) damaged_.insert(chunk);
  }
  aside_ = count;
  // The node keeps damaged chunks only for people to examine. It can start without reading them.
  if (aside.status().code() == Code::kCorrupt) return {};
  return aside.status();
}

// ---- One chunk ---------------------------------------------------------------------------------

Status ChunkChecks::Read(const ChunkId& chunk, PackRead how, std::string* content) const {
  content->clear();
  const Result<std::optional<ChunkLocation>> found = index_->Find(chunk);
  if (!found.ok()) return found.status().Prepend(Msg("look up {}", {ChunkName(chunk)}));
  if (!*found) return {Code::kNotFound, Msg("{} is not held here", {ChunkName(chunk)})};
  const ChunkLocation location = **found;
  const PackId pack{chunk.log, location.pack};
  Result<std::string> read =
      pack::ReadAllThatIsLeft(packs_, pack, location.offset, location.size, how);
  if (read.status().code() == Code::kNotFound) {
    return {Code::kCorrupt, Msg("{} is missing: {}", {ChunkName(chunk), read.status().what()})};
  }
  if (!read.ok()) return read.status().Prepend(ChunkName(chunk));
  *content = *std::move(read);
  if (Sha256({*content}) == chunk.digest) return {};
  const MsgPattern what =
      content->size() < location.size
          ? MsgPattern("{} is truncated: the file ends too early: {}")
          : MsgPattern("{} is altered: its content does not match its name, in {}");
  return {Code::kCorrupt, Msg(what, {ChunkName(chunk), PackPath(pack)})};
}

Result<std::string> ChunkChecks::Get(const ChunkId& chunk, PackRead how) {
  std::string content;
  Status status = Read(chunk, how, &content);
  if (status.code() == Code::kCorrupt) {
    files_->Run();  // the chunk may be sound, while a table on the way to it is not
    status = SetAside(chunk, how, &content);
  }
  if (!status.ok()) return status;
  return content;
}

// A chunk that moves to another pack while it is read looks damaged. So this reads it once more
// while nobody changes it, and returns what Get returns.
Status ChunkChecks::SetAside(const ChunkId& chunk, PackRead how, std::string* content) {
  const auto reserved = index_->Reserve({chunk});
  RETURN_IF_ERROR(index_->failure());
  Status status = Read(chunk, how, content);
  // Behind a table that is still damaged, the chunk may be sound, and the last copy.
  if (status.code() != Code::kCorrupt || !TableNamedIn(status.message()).empty()) return status;
  ASSIGN_OR_RETURN(const auto location, index_->Find(chunk));
  if (content->empty()) *content = status.message();  // there is nothing else to keep
  RocksDatabase& db = index_->db();
  const std::string key = ChunkKey(chunk);
  const auto before = db.Get(Family::kAside, key);  // the first evidence stays, if it is readable
  index_->Add([&](rocksdb::WriteBatch* batch) {
    if (!before.ok() || !*before) batch->Put(db.family(Family::kAside), key, *content);
  });
  // These come before the change, because they keep the pack from being deleted.
  {
    const MutexLock lock(&mutex_);
    damaged_.insert(chunk);
    if (damages_.size() < kDamagesMax) damages_[chunk] = status.message();
  }
  if (location) index_->MarkDamaged({chunk.log, location->pack});
  index_->Change(chunk, location, std::nullopt);
  RETURN_IF_ERROR(index_->Save());
  if (before.ok() && !*before) ++aside_;
  ++failed_checks_;
  LogWarning("log {}: {}; it is fetched again", chunk.log, status.message());
  on_damage_(chunk.log, chunk.digest);
  return status;
}

// ---- Many chunks -------------------------------------------------------------------------------

std::set<PackId> ChunkChecks::ShortPacks() const {
  std::map<PackId, uint64_t> local;
  for (const PackInfo& pack : packs_->ListLocal()) local[pack.id] = pack.bytes;
  std::set<PackId> found;
  for (const IndexedPack& pack : index_->Packs()) {
    const auto here = local.find(pack.id);
    const bool gone = here == local.end();
    if (gone ? !packs_->has_remote() : here->second < pack.bytes) found.insert(pack.id);
  }
  return found;
}

Status ChunkChecks::CheckEach(const std::string& prefix,
                              const std::function<bool(const HeldChunk&)>& wanted,
                              const std::function<bool()>& go_on) {
  Status trouble;
  RETURN_IF_ERROR(index_->Scan(prefix, {}, [&](const HeldChunk& chunk) {
    if (!wanted(chunk)) return true;
    const Status status = Get(chunk.id, PackRead::kFresh).status();
    if (trouble.ok() && !ConcernsOneChunk(status)) trouble = status;
    if (status.code() == Code::kUnavailable) return false;  // so are the others, probably
    if (go_on()) return true;
    trouble = {Code::kCancelled, Msg("not all chunks were checked")};
    return false;
  }));
  return trouble;
}

bool ChunkChecks::CheckTable(const IndexedPack& pack, const std::vector<pack::Entry>& entries) {
  const Result<std::string> table = packs_->ReadTable(pack.id, pack.bytes);
  if (table.status().code() == Code::kPrecondition) return true;  // it needs none: NeedsNoTable
  const auto listed = table.ok() ? pack::DecodeTable(pack.id, pack.bytes, *table) : std::nullopt;
  if (listed) return *listed == entries;
  const auto kept = index_->KeepLog(pack.id.log);  // no pack is deleted meanwhile
  // The pack may have grown since it was read, or be gone.
  if (index_->FindPack(pack.id).value_or(IndexedPack()).bytes != pack.bytes) return true;
  const Status written = packs_->WriteTable(pack.id, pack::EncodeTable(pack.id, entries));
  if (!written.ok()) LogWarning("table_not_stored error=\"{}\"", written.ToString());
  return true;
}

// A pack without a flaw holds what its writer has put there, so its chunks need no look-up.
// But the index may have been made from its table, so that must agree.
Result<uint64_t> ChunkChecks::CheckPiece(const IndexedPack& pack, uint64_t at) {
  std::string bytes;
  const Result<pack::Piece> piece = pack::ReadPiece(packs_, pack.id, at, pack.bytes, &bytes);
  if (piece.ok() && !piece->flawed) {
    if (!packs_->has_remote()) return piece->next;
    if (at == 0) scrubbed_.clear();
    scrubbed_.insert(scrubbed_.end(), piece->entries.begin(), piece->entries.end());
    scrubbed_to_ = CursorInPack(pack.id, piece->next);
    if (piece->next < pack.bytes || CheckTable(pack, scrubbed_)) return piece->next;
  }
  if (piece.status().code() != Code::kNotFound) RETURN_IF_ERROR(piece.status());
  RETURN_IF_ERROR(CheckEach(
      keys::LogPrefix(pack.id.log),
      [&pack](const HeldChunk& chunk) { return chunk.location.pack == pack.id.number; },
      [] { return true; }));
  // The flaw may be between the chunks, or the pack may have been deleted on purpose.
  const auto kept = index_->KeepLog(pack.id.log);
  if (index_->MarkWasteful(pack.id)) {
    ++failed_checks_;
    LogError("file_damaged error=\"pack {} is altered; it is written anew\"", PackPath(pack.id));
  }
  return pack.bytes;
}

Result<size_t> ChunkChecks::CheckSome(std::string* after, size_t bytes_max) {
  const MutexLock scrubbing(&scrubbing_);
  size_t bytes = 0;
  if (!after->starts_with(kAmongPacks)) *after = std::string(1, kAmongPacks);
  while (after->starts_with(kAmongPacks) && bytes < bytes_max) {
    keys::Parser cursor(std::string_view(*after).substr(1));
    const PackId from{cursor.Log(), cursor.Number()};
    const uint64_t offset = cursor.Number();
    const std::optional<IndexedPack> pack = index_->PackFrom(from);
    if (!pack) {
      after->clear();
      break;
    }
    // A table needs all entries of its pack, so after a restart that pack is read again.
    const bool goes_on = pack->id == from && (!packs_->has_remote() || *after == scrubbed_to_);
    uint64_t next = goes_on ? offset : 0;
    if (const uint64_t at = next; at < pack->bytes) {
      ASSIGN_OR_RETURN(next, CheckPiece(*pack, at));
      bytes += std::max<size_t>(next - at, kSeekBytes);
    }
    *after = next < pack->bytes ? CursorInPack(pack->id, next)
                                : CursorInPack({pack->id.log, pack->id.number + 1}, 0);
  }
  return bytes;
}

// ---- What is known about damage ----------------------------------------------------------------

std::string ChunkChecks::TakeDamage(const ChunkId& chunk) {
  const MutexLock lock(&mutex_);
  const auto taken = damages_.extract(chunk);
  return taken ? taken.mapped() : std::string();
}

std::set<ChunkId> ChunkChecks::Damaged() const {
  const MutexLock lock(&mutex_);
  return damaged_;
}

void ChunkChecks::NoteRepaired(const std::string& log, std::span<const Digest> digests) {
  const MutexLock lock(&mutex_);
  if (damaged_.empty()) return;
  for (const Digest& digest : digests) damaged_.erase({log, digest});
}

bool ChunkChecks::Awaits(const std::string& log) const {
  const MutexLock lock(&mutex_);
  const auto first = damaged_.lower_bound({log, {}});
  return first != damaged_.end() && first->log == log;
}

void ChunkChecks::Forget(const std::string& log) {
  const MutexLock lock(&mutex_);
  std::erase_if(damaged_, [&log](const ChunkId& chunk) { return chunk.log == log; });
}

}  // namespace kembar

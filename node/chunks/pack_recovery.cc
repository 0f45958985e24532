// SPDX-License-Identifier: Apache-2.0
#include "node/chunks/pack_recovery.h"

#include <algorithm>
#include <set>
#include <vector>

#include "node/chunks/local_packs.h"
#include "node/service/log.h"

namespace kembar {
namespace {

constexpr char kUnlistedKey[] = "unlisted";

}  // namespace

void PackRecovery::MarkUnlisted(const RocksDatabase& db, rocksdb::WriteBatch* batch) {
  batch->Put(db.family(Family::kUnnamed), kUnlistedKey, {});
}

Result<bool> PackRecovery::IsUnlisted(const RocksDatabase& db) {
  ASSIGN_OR_RETURN(const auto mark, db.Get(Family::kUnnamed, kUnlistedKey));
  return mark.has_value();
}

Status PackRecovery::Start(bool new_index) {
  ASSIGN_OR_RETURN(const bool unlisted, IsUnlisted(index_->db()));
  {
    const MutexLock lock(&mutex_);
    unlisted_ = unlisted;
    if (unlisted) listed_ = false;
  }
  for (const PackInfo& pack : packs_->ListLocal()) {
    RETURN_IF_ERROR(index_->AllowPacks());
    if (pack.sealed) {
      Consider(pack, /*wholly=*/false, /*after_crash=*/false);
    } else {
      RETURN_IF_ERROR(RecoverOpen(pack, new_index));
    }
  }
  return index_->Save();
}

Status PackRecovery::RecoverOpen(const PackInfo& pack, bool new_index) {
  Consider(pack, /*wholly=*/false, /*after_crash=*/!new_index);
  for (bool synced = false;; synced = true) {
    {
      const MutexLock lock(&mutex_);
      if (!unread_.contains(pack.id)) return {};
    }
    // A process that was killed may have written these bytes without syncing them.
    if (!synced) RETURN_IF_ERROR(packs_->Append(pack.id, pack.bytes, {}));
    RETURN_IF_ERROR(ReadPieceOf(pack.id));
  }
}

void PackRecovery::Consider(const PackInfo& pack, bool wholly, bool after_crash) {
  const std::optional<IndexedPack> indexed = wholly ? std::nullopt : index_->FindPack(pack.id);
  if (indexed && indexed->bytes >= pack.bytes) return;
  const MutexLock lock(&mutex_);
  unread_[pack.id] = {indexed ? indexed->bytes : 0, pack.bytes, after_crash};
}

void PackRecovery::ReadAgain(const PackId& pack) {
  const uint64_t covered = index_->FindPack(pack).value_or(IndexedPack()).bytes;
  const MutexLock lock(&mutex_);
  Unread& unread = unread_[pack];
  unread = {.from = 0, .end = std::max(unread.end, covered)};
}

void PackRecovery::ReadAllAgain() {
  const MutexLock lock(&mutex_);
  ++losses_;
  listed_ = false;
}

bool PackRecovery::pending() const {
  const MutexLock lock(&mutex_);
  return !listed_ || !unread_.empty();
}

void PackRecovery::Forget(const std::string& log) {
  const MutexLock lock(&mutex_);
  std::erase_if(unread_, [&log](const auto& entry) { return entry.first.log == log; });
}

// A pack that goes to the remote place meanwhile is in one of the lists, because the local one
// comes first. Open packs belong to the writer, unless the index has lost entries.
Status PackRecovery::List() {
  MutexLock lock(&mutex_);
  if (listed_) return {};
  const uint64_t losses = losses_;
  lock.Unlock();
  const std::vector<PackInfo> local = packs_->ListLocal();
  ASSIGN_OR_RETURN(const std::vector<PackInfo> remote, packs_->ListRemote());
  for (const std::vector<PackInfo>* list : {&local, &remote}) {
    for (const PackInfo& pack : *list) {
      if (losses > 0 || list == &remote) Consider(pack, losses > 0, /*after_crash=*/false);
    }
  }
  lock.Lock();
  losses_ -= losses;
  listed_ = losses_ == 0;
  return {};
}

Status PackRecovery::Run(const std::function<bool()>& go_on) {
  const MutexLock running(&running_);
  bool has_read = false;
  while (pending()) {
    if (!go_on()) return {Code::kCancelled, Msg("not all packs were read")};
    RETURN_IF_ERROR(List());
    MutexLock lock(&mutex_);
    if (unread_.empty()) continue;
    const PackId pack = unread_.begin()->first;
    const size_t left = unread_.size();
    lock.Unlock();
    if (!std::exchange(has_read, true)) LogWarning("packs_are_read_for_the_index packs={}", left);
    RETURN_IF_ERROR(index_->AllowPacks());
    RETURN_IF_ERROR(ReadPieceOf(pack));
  }
  MutexLock lock(&mutex_);
  const bool unmark = std::exchange(unlisted_, false);
  lock.Unlock();
  if (unmark) {
    index_->Add([this](rocksdb::WriteBatch* batch) {
      batch->Delete(index_->db().family(Family::kUnnamed), kUnlistedKey);
    });
  }
  return index_->Save();
}

Status PackRecovery::ReadPieceOf(const PackId& pack) {
  MutexLock lock(&mutex_);
  const auto found = unread_.find(pack);
  if (found == unread_.end()) return {};
  const Unread unread = found->second;
  lock.Unlock();
  std::string bytes;
  const Result<pack::Piece> piece = pack::ReadPiece(packs_, pack, unread.from, unread.end, &bytes);
  if (piece.status().code() == Code::kNotFound) {
    lock.Lock();
    unread_.erase(pack);
    return {};
  }
  RETURN_IF_ERROR(piece.status());
  if (unread.from == 0 && pack::HasOtherVersion(bytes) && piece->entries.empty() &&
      !index_->FindPack(pack)) {
    return {Code::kInvalid, Msg("pack {} has a format that this program lacks", {PackPath(pack)}),
            Msg("another version of kembard wrote it: install that one again. The pack is not "
                "changed")};
  }
  RETURN_IF_ERROR(Adopt(pack, *piece, unread));
  return index_->SaveIfMany();
}

Status PackRecovery::Adopt(const PackId& pack, const pack::Piece& piece, const Unread& unread) {
  std::set<blob::ChunkId> chunks = {{pack.log, {}}};  // as KeepLog, for a piece without entries
  for (const pack::Entry& entry : piece.entries) chunks.insert({pack.log, entry.digest});
  const auto reserved = index_->Reserve(std::move(chunks));
  MutexLock lock(&mutex_);
  if (!unread_.contains(pack)) return {};  // its log was removed
  lock.Unlock();
  index_->Cover(pack, unread.from);  // only a listed pack can become wasteful
  std::vector<Digest> fresh;
  Status status;
  for (const pack::Entry& entry : piece.entries) {
    const blob::ChunkId chunk{pack.log, entry.digest};
    const Result<std::optional<ChunkPlace>> before = index_->Find(chunk);
    if (status = before.status(); !status.ok()) break;
    if (!*before) fresh.push_back(entry.digest);
    if (!*before && unread.after_crash) index_->MarkUnnamed(chunk);
    index_->Change(chunk, *before, ChunkPlace{entry.size, pack.number, entry.offset});
  }
  if (!fresh.empty()) found_(pack.log, fresh);
  RETURN_IF_ERROR(status);
  if (piece.flawed) index_->MarkWasteful(pack);
  index_->Cover(pack, piece.next);
  lock.Lock();
  unread_.at(pack).from = piece.next;
  if (piece.next >= unread.end) unread_.erase(pack);
  return {};
}

}  // namespace kembar

// SPDX-License-Identifier: Apache-2.0
#include "node/chunks/pack_recovery.h"

#include <algorithm>
#include <iterator>
#include <ranges>
#include <set>

#include "node/chunks/local_packs.h"
#include "node/service/log.h"

namespace kembar {
namespace {

constexpr char kUnlistedKey[] = "unlisted";
constexpr size_t kAdoptedTogether = 4'096;  // entries of a table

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
  const uint64_t from = indexed ? indexed->bytes : 0;
  // A table saves the download of a whole pack. But only its bytes show what a damaged pack holds.
  const bool by_table =
      from == 0 && packs_->has_remote() && !index_->DamagedPacks().contains(pack.id);
  const MutexLock lock(&mutex_);
  unread_[pack.id] = {from, pack.bytes, after_crash, by_table};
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

bool PackRecovery::unlisted() const {
  const MutexLock lock(&mutex_);
  return unlisted_;
}

bool PackRecovery::pending() const {
  const MutexLock lock(&mutex_);
  return !listed_ || !unread_.empty();
}

bool PackRecovery::pending(const std::string& log) const {
  const MutexLock lock(&mutex_);
  const auto first = unread_.lower_bound({log, 0});
  return !listed_ || (first != unread_.end() && first->first.log == log);
}

std::optional<uint64_t> PackRecovery::PercentRead(const std::string& log) const {
  const MutexLock lock(&mutex_);
  if (!listed_) return 0;
  const auto left = static_cast<uint64_t>(
      std::distance(unread_.lower_bound({log, 0}), unread_.upper_bound({log, UINT64_MAX})));
  if (left == 0) return std::nullopt;
  const uint64_t all = totals_.contains(log) ? std::max(totals_.at(log), left) : left;
  return (all - left) * 100 / all;
}

void PackRecovery::Forget(const std::string& log) {
  const MutexLock lock(&mutex_);
  std::erase_if(unread_, [&log](const auto& entry) { return entry.first.log == log; });
}

// A pack that goes to remote storage meanwhile is in one of the lists, because the local one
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

std::vector<std::string> PackRecovery::SmallestFirst() {
  std::map<std::string, uint64_t> bytes, packs;
  const MutexLock lock(&mutex_);
  for (const auto& [pack, unread] : unread_) {
    bytes[pack.log] += unread.end - unread.from;
    ++packs[pack.log];
  }
  if (totals_.empty() && !unread_.empty()) {
    LogWarning("packs_are_read_for_the_index packs={}", unread_.size());
  }
  totals_.merge(packs);
  std::vector<std::string> logs(std::from_range, std::views::keys(bytes));
  std::ranges::stable_sort(logs, {}, [&bytes](const std::string& log) { return bytes.at(log); });
  return logs;
}

Status PackRecovery::ReadLog(const std::string& log, const std::function<bool()>& go_on) {
  while (true) {
    MutexLock lock(&mutex_);
    const auto first = unread_.lower_bound({log, 0});
    if (first == unread_.end() || first->first.log != log) return {};
    const PackId pack = first->first;
    lock.Unlock();
    if (!go_on()) return {Code::kCancelled, Msg("not all packs were read")};
    RETURN_IF_ERROR(ReadPieceOf(pack));
  }
}

// A pack that cannot be read now holds up its own log only.
Status PackRecovery::Run(const std::function<bool()>& go_on) {
  const MutexLock running(&running_);
  while (pending()) {
    RETURN_IF_ERROR(List());
    Status first_error;
    for (const std::string& log : SmallestFirst()) {
      const Status read = ReadLog(log, go_on);
      if (first_error.ok()) first_error = read;
      if (read.code() == Code::kCancelled) break;
    }
    RETURN_IF_ERROR(first_error);
  }
  MutexLock lock(&mutex_);
  totals_.clear();
  const bool unmark = std::exchange(unlisted_, false);
  lock.Unlock();
  if (unmark) {
    index_->Add([this](rocksdb::WriteBatch* batch) {
      batch->Delete(index_->db().family(Family::kUnnamed), kUnlistedKey);
    });
  }
  return index_->Save();
}

// The pack counts as covered only with its last entry, so after a crash its table is read again.
Result<bool> PackRecovery::ReadTableOf(const PackId& pack, const Unread& unread) {
  const Result<std::string> table = packs_->ReadTable(pack, unread.end);
  const auto entries = table.ok() ? pack::DecodeTable(pack, unread.end, *table) : std::nullopt;
  if (!entries || entries->empty()) return false;
  pack::Piece piece;
  for (const pack::Entry& entry : *entries) {
    piece.entries.push_back(entry);
    if (&entry == &entries->back()) piece.next = unread.end;
    // Every batch but the last has `next` 0, so that Adopt does not count the pack as covered.
    if (piece.next == 0 && piece.entries.size() < kAdoptedTogether) continue;
    RETURN_IF_ERROR(Adopt(pack, std::exchange(piece, {}), unread));
    RETURN_IF_ERROR(index_->SaveIfMany());
  }
  return true;
}

Result<bool> PackRecovery::IsSound(const PackId& pack, const pack::Entry& entry) const {
  const Result<std::string> content =
      pack::ReadAllThatIsLeft(packs_, pack, entry.offset, entry.size, PackRead::kFresh);
  if (content.status().code() != Code::kNotFound) RETURN_IF_ERROR(content.status());
  return content.ok() && Sha256({*content}) == entry.digest;
}

// Takes one step in a pack: its whole table of contents if that will do, or else the next piece of
// its bytes. A pack of an unknown version must not be adopted: it would look damaged, become
// wasteful, and be deleted.
Status PackRecovery::ReadPieceOf(const PackId& pack) {
  MutexLock lock(&mutex_);
  const auto found = unread_.find(pack);
  if (found == unread_.end()) return {};
  Unread unread = found->second;
  lock.Unlock();
  if (unread.by_table && unread.from == 0) {
    ASSIGN_OR_RETURN(const bool has_table, ReadTableOf(pack, unread));
    if (has_table) return {};
  }
  unread.by_table = false;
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

// Enters the chunks of a piece into the index. The pack's covered bytes are a high-water mark,
// which is raised only after all of them are in. So an error or a crash repeats the piece.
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
    const Result<std::optional<ChunkLocation>> before = index_->Find(chunk);
    if (status = before.status(); !status.ok()) break;
    const ChunkLocation location{entry.size, pack.number, entry.offset};
    if (unread.by_table && *before && **before != location) {
      // The other copy will be deleted, so this one must be sound.
      const Result<bool> sound = IsSound(pack, entry);
      if (status = sound.status(); !status.ok()) break;
      if (!*sound) {
        index_->MarkWasteful(pack);
        continue;
      }
    }
    if (!*before) fresh.push_back(entry.digest);
    if (!*before && unread.after_crash) index_->MarkUnnamed(chunk);
    index_->Change(chunk, *before, location);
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

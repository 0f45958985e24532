// SPDX-License-Identifier: Apache-2.0
#include "node/chunks/collector.h"

#include <algorithm>
#include <deque>
#include <optional>

#include "node/chunks/saved_ledgers.h"
#include "node/service/clock.h"
#include "node/service/log.h"
#include "node/store/format.h"

namespace kembar {
namespace {

using blob::ChunkId;

constexpr size_t kCollectedTogether = 1'024;
constexpr size_t kReplacedTogether = 4;     // packs
constexpr size_t kMovedChunksMax = 65'536;  // in one turn
constexpr uint64_t kMoveGroupBytes = uint64_t{4} << 20;

}  // namespace

// ---- Chunks that no record names ---------------------------------------------------------------

// The index, as the rule for chunks sees it during one call.
class ChunkCollector::Shelf final : public ChunkShelf {
 public:
  Shelf(const Parts& parts, const std::string& log)
      : index_(*parts.index), checks_(*parts.checks), log_(log) {}

  Status ForEachMark(const std::function<void(const Digest&, const ChunkMark&)>& visit) override {
    RETURN_IF_ERROR(index_.Save());
    PrefixScan scan(index_.db(), Family::kUnnamed, UnnamedPrefix(log_));
    for (scan.SeekToFirst(); scan.Valid();) {
      const std::string name(scan.rest()), mark(scan.value());
      scan.Next();
      if (name.size() != sizeof(Digest)) continue;
      const Digest chunk = DigestFromBytes(name);
      const bool has_claim = scan.Valid() && scan.key() == ClaimKey({log_, chunk});
      visit(chunk, DecodeChunkMark(mark, has_claim ? scan.value() : std::string_view()));
    }
    return scan.status();
  }

  Status ChangeEach(std::span<const Digest> chunks,
                    const std::function<Status(const Digest&)>& change) override {
    Status status;
    while (status.ok() && !chunks.empty()) {
      const size_t count = std::min(kCollectedTogether, chunks.size());
      std::set<ChunkId> some;
      for (const Digest& digest : chunks.first(count)) some.insert({log_, digest});
      chunks = chunks.subspan(count);
      const auto reserved = index_.Reserve(some);
      for (const ChunkId& chunk : some) {
        if (status.ok()) status = change(chunk.digest);
      }
      if (std::exchange(changed_, false)) RETURN_IF_ERROR(index_.Save());
    }
    return status;
  }

  Result<std::optional<ChunkMark>> MarkOf(const Digest& chunk) override {
    return index_.MarkOf({log_, chunk});
  }
  Result<bool> IsHeld(const Digest& chunk) override {
    ASSIGN_OR_RETURN(const auto location, index_.Find({log_, chunk}));
    return location.has_value();
  }
  Result<bool> IsNamed(const Digest& chunk) override {
    ASSIGN_OR_RETURN(const auto documents,
                     saved_ledgers::DocumentsWith(index_.db(), {log_, chunk}));
    return !documents.empty();
  }
  void SetMark(const Digest& chunk, const std::optional<ChunkMark>& mark) override {
    index_.SetMark({log_, chunk}, mark);
    changed_ = true;
  }

  Status Erase(const Digest& chunk) override {
    const ChunkId id{log_, chunk};
    ASSIGN_OR_RETURN(const auto location, index_.Find(id));
    index_.Change(id, location, std::nullopt);
    changed_ = true;
    // If it was set aside as damaged, nobody will fetch it again.
    checks_.NoteRepaired(log_, std::span(&chunk, 1));
    index_.Add([&](rocksdb::WriteBatch* batch) {
      batch->Delete(index_.db().family(Family::kAside), ChunkKey(id));
    });
    return {};
  }

 private:
  ChunkIndex& index_;
  ChunkChecks& checks_;
  const std::string& log_;
  bool changed_ = false;
};

void ChunkCollector::NoteAsks(const std::string& log, bool on) {
  const MutexLock lock(&uploads_mutex_);
  uploads_[log].NoteAsks(on);
}

// A repeated question does not wait for the write of its own chunks.
Status ChunkCollector::NoteAsked(const std::string& log, std::span<const Digest> digests,
                                 const blob::UploadClaim& claim) {
  std::vector<Digest> fresh;
  for (const Digest& digest : digests) {
    const MutexLock lock(&uploads_mutex_);
    if (!uploads_[log].HasAsked(digest, claim)) fresh.push_back(digest);
  }
  Shelf shelf(parts_, log);
  return shelf.ChangeEach(fresh, [&](const Digest& digest) {
    const MutexLock lock(&uploads_mutex_);
    return uploads_[log].Ask(&shelf, digest, claim, WallUs());
  });
}

Status ChunkCollector::WriteNew(const std::string& log, std::span<PackWriter::Chunk> chunks) {
  MutexLock lock(&uploads_mutex_);
  for (PackWriter::Chunk& chunk : chunks)
    chunk.mark = uploads_[log].FreshMark(chunk.digest, WallUs());
  lock.Unlock();
  RETURN_IF_ERROR(parts_.writer->Write(log, chunks));
  lock.Lock();
  for (const PackWriter::Chunk& chunk : chunks) uploads_[log].Stored(chunk.digest);
  return {};
}

void ChunkCollector::NoteFound(const std::string& log, std::span<const Digest> digests) {
  const MutexLock lock(&uploads_mutex_);
  ChunkUploads& uploads = uploads_[log];
  for (const Digest& digest : digests) {
    const Result<std::optional<ChunkMark>> before = parts_.index->MarkOf({log, digest});
    if (!before.ok()) LogError("chunks_unreadable error=\"{}\"", before.status().ToString());
    // DecodeChunkMark({}) stands for an unreadable mark.
    parts_.index->SetMark({log, digest}, MarkOfFound(before.ok() ? *before : DecodeChunkMark({}),
                                                     uploads.FreshMark(digest, WallUs())));
    uploads.Stored(digest);
  }
}

Status ChunkCollector::BeginWeekOfFound(const std::string& log, int64_t now_us) {
  Shelf shelf(parts_, log);
  return kembar::BeginWeekOfFound(&shelf, now_us);
}

void ChunkCollector::Forget(const std::string& log) {
  const MutexLock lock(&uploads_mutex_);
  uploads_.erase(log);
}

void ChunkCollector::Abandon(blob::Abandon abandon) {
  const MutexLock lock(&uploads_mutex_);
  ChunkUploads& uploads = uploads_[abandon.log];
  uploads.Hear(std::move(abandon), WallUs());
}

std::set<std::string> ChunkCollector::LogsWithGivenUp() {
  std::set<std::string> logs;
  const MutexLock lock(&uploads_mutex_);
  for (const auto& [log, uploads] : uploads_) {
    if (uploads.has_given_up()) logs.insert(log);
  }
  return logs;
}

WithUploads ChunkCollector::UploadsOf(const std::string& log) {
  return [this, log](const auto& use) {
    const MutexLock lock(&uploads_mutex_);
    use(uploads_[log]);
  };
}

Status ChunkCollector::CollectGivenUp(const std::string& log, const RecordsHere& here,
                                      int64_t now_us, const BlobStore::KeepNeededFn& keep_needed) {
  Shelf shelf(parts_, log);
  ASSIGN_OR_RETURN(const auto gone,
                   SweepGivenUp(&shelf, UploadsOf(log), here, now_us, keep_needed));
  if (!gone.empty()) LogInfo("chunks_given_up log={} chunks={}", log, gone.size());
  return {};
}

bool ChunkCollector::AwaitsNeeded(const std::string& log) {
  const MutexLock lock(&uploads_mutex_);
  return uploads_[log].awaits_needed();
}

Status ChunkCollector::CollectCarried(const std::string& log, int64_t now_us,
                                      const BlobStore::KeepNeededFn& keep_needed) {
  bool has_carried = false;
  UploadsOf(log)([&](ChunkUploads& uploads) { has_carried = uploads.TakeCarried(); });
  if (!has_carried) return {};
  Shelf shelf(parts_, log);
  const Swept gone = SweepMarked(&shelf, {ChunkSweep::Cause::kNoSpace, now_us}, keep_needed);
  if (!gone.ok()) {
    UploadsOf(log)(&ChunkUploads::SweepAgain);
    return gone.status();
  }
  if (!gone->empty()) LogWarning("carried_chunks_gave_way log={} chunks={}", log, gone->size());
  return {};
}

Status ChunkCollector::CollectUnnamed(const std::string& log, int64_t now_us,
                                      const BlobStore::KeepNeededFn& keep_needed) {
  Shelf shelf(parts_, log);
  return SweepMarked(&shelf, {ChunkSweep::Cause::kWeek, now_us}, keep_needed).status();
}

Result<std::set<std::string>> ChunkCollector::DeleteErased(const std::string& log,
                                                           std::span<const Digest> digests,
                                                           bool again) {
  using enum ChunkSweep::Cause;
  Shelf shelf(parts_, log);
  if (!again) RETURN_IF_ERROR(NoteUnwanted(&shelf, UploadsOf(log), digests));
  ASSIGN_OR_RETURN(const auto swept,
                   SweepThese(&shelf, {again ? kErasureAgain : kErasure}, digests));
  std::set<std::string> gone;
  for (const Digest& digest : swept) gone.insert(ChunkKey({log, digest}));
  return gone;
}

Status ChunkCollector::Keep(const std::string& log, std::span<const Digest> digests) {
  for (const Digest& digest : digests) parts_.index->SetMark({log, digest}, std::nullopt);
  return parts_.index->Save();
}

// ---- Moving chunks -----------------------------------------------------------------------------

std::set<PackId> ChunkCollector::Replaceable() const {
  std::set<PackId> packs = parts_.index->Wasteful();
  std::erase_if(packs, [this](const PackId& pack) { return !parts_.index_is_whole(pack.log); });
  for (const PackId& pack : parts_.index->DamagedPacks()) {
    if (parts_.checks->Awaits(pack.log)) packs.erase(pack);
  }
  return packs;
}

// A pack is deleted only in a turn in which a whole index names no chunk in it.
Status ChunkCollector::ReplaceSomePacks() {
  ChunkIndex& index = *parts_.index;
  const MutexLock moving(&moving_);
  const std::set<PackId> wasteful = Replaceable();
  if (wasteful.empty()) return {};
  // Round robin: the first log after the one that had the last turn.
  auto next = wasteful.upper_bound({replaced_log_, UINT64_MAX});
  if (next == wasteful.end()) next = wasteful.begin();
  const std::string log = replaced_log_ = next->log;
  // An erasure may empty hundreds of packs. All of these go at once, but only a few are copied.
  // The scan leaves in `unused` the packs without a live chunk, and puts those to copy in `packs`.
  std::set<uint64_t> unused, packs;
  for (; next != wasteful.end() && next->log == log; ++next) {
    RETURN_IF_ERROR(parts_.writer->Seal(*next));
    unused.insert(next->number);
  }
  std::vector<HeldChunk> chunks;
  RETURN_IF_ERROR(index.Scan(keys::LogPrefix(log), {}, [&](const HeldChunk& chunk) {
    const bool is_wasteful = unused.erase(chunk.location.pack) > 0;
    if (is_wasteful && packs.size() < kReplacedTogether) packs.insert(chunk.location.pack);
    const bool moves = packs.contains(chunk.location.pack) && chunks.size() < kMovedChunksMax;
    if (moves) chunks.push_back(chunk);
    return true;
  }));
  const std::set<PackId> still = Replaceable();  // damage may have been found during the scan
  for (const uint64_t number : unused) {
    if (!still.contains({log, number})) continue;
    const auto kept = index.KeepLog(log);
    RETURN_IF_ERROR(parts_.packs->Delete({log, number}));
    index.ForgetPack({log, number});
  }
  RETURN_IF_ERROR(Move(std::move(chunks)));
  return index.Save();
}

Status ChunkCollector::Move(std::vector<HeldChunk> chunks) {
  std::ranges::sort(chunks, {}, [](const HeldChunk& chunk) {
    return std::pair(chunk.location.pack, chunk.location.offset);
  });
  for (std::span<const HeldChunk> left = chunks; !left.empty();) {
    size_t count = 0;
    uint64_t bytes = 0;
    while (count < left.size() && bytes < kMoveGroupBytes) bytes += left[count++].location.size;
    RETURN_IF_ERROR(parts_.check_space(bytes));
    RETURN_IF_ERROR(MoveGroup(left.first(count)));
    left = left.subspan(count);
  }
  return {};
}

// Optimistic concurrency: the chunks are read without a reservation, and only those that are still
// at the same location afterwards are moved.
Status ChunkCollector::MoveGroup(std::span<const HeldChunk> chunks) {
  std::deque<std::string> contents;
  std::set<ChunkId> ids;
  for (const HeldChunk& chunk : chunks) {
    Result<std::string> content = parts_.checks->Get(chunk.id, PackRead::kCached);
    const Code code = content.status().code();
    if (code != Code::kCorrupt && code != Code::kNotFound) RETURN_IF_ERROR(content.status());
    contents.push_back(content.ok() ? *std::move(content) : std::string());
    ids.insert(chunk.id);
  }
  const auto reserved = parts_.index->Reserve(std::move(ids));
  std::vector<PackWriter::Chunk> moved;
  for (size_t i = 0; i < chunks.size(); ++i) {
    // It may have been set aside, collected or removed since the index was read.
    ASSIGN_OR_RETURN(const auto location, parts_.index->Find(chunks[i].id));
    if (location != chunks[i].location) continue;
    if (contents[i].empty()) {
      return {Code::kUnavailable, Msg("chunk {} cannot be read now", {ToHex(chunks[i].id.digest)})};
    }
    moved.push_back({chunks[i].id.digest, contents[i], location});
  }
  return moved.empty() ? Status() : parts_.writer->Write(chunks.front().id.log, moved);
}

}  // namespace kembar

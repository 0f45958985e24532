// SPDX-License-Identifier: Apache-2.0
#include "node/chunks/collector.h"

#include <algorithm>
#include <deque>
#include <set>

#include "node/chunks/saved_ledgers.h"
#include "node/service/clock.h"
#include "node/store/format.h"
#include "replicator/base/time.h"

namespace kembar {
namespace {

using blob::ChunkId;

constexpr int64_t kUnnamedUs = 7 * kDayUs;
constexpr size_t kCollectedTogether = 1'024;
constexpr size_t kReplacedTogether = 4;     // packs
constexpr size_t kMovedChunksMax = 65'536;  // in one turn
constexpr uint64_t kMoveGroupBytes = uint64_t{4} << 20;

bool WaitsFromBefore(std::string_view value, int64_t time_us) {
  return (value.size() == sizeof(uint64_t) || WasAskedFor(value)) &&
         static_cast<int64_t>(ReadBigEndian64(value)) < time_us;
}

// An entry that cannot be read protects its chunk.
bool HasWaitedFromBefore(const RocksDatabase& db, const ChunkId& chunk, int64_t time_us) {
  const auto since = db.Get(Family::kUnnamed, UnnamedKey(chunk));
  return since.ok() && WaitsFromBefore(since->value_or(""), time_us);
}

}  // namespace

// ---- Chunks that no record names ---------------------------------------------------------------

Status Collector::Renew(const std::string& log, std::span<const Digest> digests) {
  ChunkIndex& index = *parts_.index;
  std::set<ChunkId> old;
  for (const Digest& digest : digests) {
    if (HasWaitedFromBefore(index.db(), {log, digest}, WallUs() - kDayUs))
      old.insert({log, digest});
  }
  if (old.empty()) return {};
  const auto reserved = index.Reserve(old);
  for (const ChunkId& chunk : old) index.MarkUnnamed(chunk);
  return index.Save();
}

void Collector::NoteAsks(const std::string& log, bool on) {
  const MutexLock lock(&asks_mutex_);
  noting_.erase(log);
  if (on) noting_.insert(log);
}

// A mirror is asked only once, so a chunk that it still lacks needs the mark too. A digest that is
// neither held nor named gets none, because a peer could fill the disk with such marks.
Status Collector::NoteAsked(const std::string& log, std::span<const Digest> digests) {
  RETURN_IF_ERROR(Renew(log, digests));
  {
    const MutexLock lock(&asks_mutex_);
    if (!noting_.contains(log)) return {};
  }
  ChunkIndex& index = *parts_.index;
  std::set<ChunkId> chunks;
  for (const Digest& digest : digests) chunks.insert({log, digest});
  const auto reserved = index.Reserve(chunks);
  for (const ChunkId& chunk : chunks) {
    ASSIGN_OR_RETURN(const auto place, index.Find(chunk));
    if (!place) {
      ASSIGN_OR_RETURN(const auto documents, saved_ledgers::DocumentsWith(index.db(), chunk));
      if (documents.empty()) continue;
    }
    index.MarkUnnamed(chunk, /*asked=*/true);
  }
  return index.Save();
}

Result<std::set<std::string>> Collector::DeleteReleased(const std::string& log,
                                                        std::span<const Digest> digests,
                                                        bool again) {
  // A chunk that was fetched after its record has a time, although it waits for nothing.
  ASSIGN_OR_RETURN(Collected done, Collect(log, digests, [again](std::string_view value) {
                     return value.empty() || (!again && value.size() == sizeof(uint64_t));
                   }));
  return std::move(done.gone);
}

Status Collector::Keep(const std::string& log, std::span<const Digest> digests) {
  ChunkIndex& index = *parts_.index;
  index.Add([&](rocksdb::WriteBatch* batch) {
    for (const Digest& digest : digests) {
      batch->Delete(index.db().family(Family::kUnnamed), UnnamedKey({log, digest}));
    }
  });
  return index.Save();
}

Status Collector::CollectUnnamed(const std::string& log, int64_t now_us,
                                 const BlobStore::Spare& spare) {
  ChunkIndex& index = *parts_.index;
  RETURN_IF_ERROR(index.Save());
  const int64_t before_us = now_us - kUnnamedUs;
  std::vector<Digest> old;
  PrefixScan scan(index.db(), Family::kUnnamed, UnnamedPrefix(log));
  for (scan.SeekToFirst(); scan.Valid(); scan.Next()) {
    if (scan.rest().size() != sizeof(Digest) || !WaitsFromBefore(scan.value(), before_us)) continue;
    old.push_back(DigestFromBytes(scan.rest()));
  }
  RETURN_IF_ERROR(scan.status());
  const IsDue is_due = [before_us](std::string_view value) {
    return WaitsFromBefore(value, before_us);
  };
  // Most of them came after their record. The other records are read only for the rest.
  ASSIGN_OR_RETURN(Collected found, Collect(log, old, is_due, Unnamed::kList));
  std::set<Digest> unneeded(found.listed.begin(), found.listed.end());
  if (spare && !unneeded.empty()) RETURN_IF_ERROR(spare(&unneeded));
  std::erase_if(found.listed, [&unneeded](const Digest& one) { return unneeded.contains(one); });
  RETURN_IF_ERROR(Renew(log, found.listed));
  old.assign(unneeded.begin(), unneeded.end());
  ASSIGN_OR_RETURN(const Collected done, Collect(log, old, is_due));
  return done.had_old ? index.db().Compact(Family::kChunks, keys::LogPrefix(log)) : Status();
}

Result<Collector::Collected> Collector::Collect(const std::string& log,
                                                std::span<const Digest> digests,
                                                const IsDue& is_due, Unnamed unnamed) {
  Collected done;
  while (!digests.empty()) {
    const size_t count = std::min(kCollectedTogether, digests.size());
    std::set<ChunkId> chunks;
    for (const Digest& digest : digests.first(count)) chunks.insert({log, digest});
    RETURN_IF_ERROR(CollectSome(chunks, is_due, unnamed, &done));
    digests = digests.subspan(count);
  }
  return done;
}

// The ledger replaces a chunk's time by its record in one write. So the time is read first.
Status Collector::CollectSome(const std::set<ChunkId>& chunks, const IsDue& is_due, Unnamed unnamed,
                              Collected* done) {
  ChunkIndex& index = *parts_.index;
  const auto reserved = index.Reserve(chunks);
  RETURN_IF_ERROR(index.Save());  // somebody may have asked for them, or stored them, meanwhile
  for (const ChunkId& chunk : chunks) {
    ASSIGN_OR_RETURN(const auto since, index.db().Get(Family::kUnnamed, UnnamedKey(chunk)));
    if (!is_due(since.value_or(""))) continue;
    ASSIGN_OR_RETURN(const auto documents, saved_ledgers::DocumentsWith(index.db(), chunk));
    if (documents.empty() && unnamed == Unnamed::kList) {
      done->listed.push_back(chunk.digest);
      continue;
    }
    ASSIGN_OR_RETURN(const auto place, index.Find(chunk));
    if (documents.empty()) {
      index.Change(chunk, place, std::nullopt);
      done->had_old = done->had_old || (place && place->pack == 0);
      done->gone.insert(ChunkKey(chunk));
      // If it was set aside as damaged, nobody will fetch it again.
      parts_.checks->Mended(chunk.log, std::span(&chunk.digest, 1));
    }
    index.Add([&](rocksdb::WriteBatch* batch) {
      if (documents.empty()) batch->Delete(index.db().family(Family::kAside), ChunkKey(chunk));
      batch->Delete(index.db().family(Family::kUnnamed), UnnamedKey(chunk));
    });
  }
  return index.Save();
}

// ---- Moving chunks -----------------------------------------------------------------------------

std::set<PackId> Collector::Replaceable() const {
  if (!parts_.index_is_whole()) return {};
  std::set<PackId> packs = parts_.index->Wasteful();
  for (const PackId& pack : parts_.index->DamagedPacks()) {
    if (parts_.checks->Awaits(pack.log)) packs.erase(pack);
  }
  return packs;
}

// A pack is deleted only in a turn in which a whole index names no chunk in it.
Status Collector::ReplaceSomePacks() {
  ChunkIndex& index = *parts_.index;
  const MutexLock moving(&moving_);
  const std::set<PackId> wasteful = Replaceable();
  if (wasteful.empty()) return {};
  auto next = wasteful.upper_bound({replaced_log_, UINT64_MAX});
  if (next == wasteful.end()) next = wasteful.begin();
  const std::string log = replaced_log_ = next->log;
  // A release may empty hundreds of packs. All of these go at once, but only a few are copied.
  std::set<uint64_t> unused, packs;
  for (; next != wasteful.end() && next->log == log; ++next) {
    RETURN_IF_ERROR(parts_.writer->Seal(*next));
    unused.insert(next->number);
  }
  std::vector<HeldChunk> chunks;
  RETURN_IF_ERROR(index.Scan(keys::LogPrefix(log), {}, [&](const HeldChunk& chunk) {
    const bool is_wasteful = unused.erase(chunk.place.pack) > 0;
    if (is_wasteful && packs.size() < kReplacedTogether) packs.insert(chunk.place.pack);
    const bool moves = packs.contains(chunk.place.pack) && chunks.size() < kMovedChunksMax;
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

Result<uint64_t> Collector::MoveOldChunks(size_t bytes_max) {
  ChunkIndex& index = *parts_.index;
  const MutexLock moving(&moving_);
  if (!index.has_old_chunks() && compacted_) return uint64_t{0};
  std::vector<HeldChunk> chunks;
  uint64_t bytes = 0;
  const auto take = [&](const HeldChunk& chunk) {
    if (chunk.place.pack != 0) return true;
    if (!chunks.empty() && chunks.front().id.log != chunk.id.log) return false;
    chunks.push_back(chunk);
    bytes += chunk.place.size;
    return bytes < bytes_max && chunks.size() < kMovedChunksMax;
  };
  if (index.has_old_chunks()) RETURN_IF_ERROR(index.Scan({}, moved_to_, take));
  if (chunks.empty()) {
    // A blob file is deleted when a compaction has seen that all its chunks are gone. An earlier
    // run may have been killed between its last chunk and this step.
    for (const auto& [log, held] : index.Counts()) {
      RETURN_IF_ERROR(index.db().Compact(Family::kChunks, keys::LogPrefix(log)));
    }
    index.NoteNoOldChunks();
    compacted_ = true;
    return uint64_t{0};
  }
  const std::string last = ChunkKey(chunks.back().id);
  RETURN_IF_ERROR(Move(std::move(chunks)));
  moved_to_ = last;
  return bytes;
}

Status Collector::Move(std::vector<HeldChunk> chunks) {
  std::ranges::sort(chunks, {}, [](const HeldChunk& chunk) {
    return std::pair(chunk.place.pack, chunk.place.offset);
  });
  for (std::span<const HeldChunk> left = chunks; !left.empty();) {
    size_t count = 0;
    uint64_t bytes = 0;
    while (count < left.size() && bytes < kMoveGroupBytes) bytes += left[count++].place.size;
    RETURN_IF_ERROR(parts_.check_room(bytes));
    RETURN_IF_ERROR(MoveGroup(left.first(count)));
    left = left.subspan(count);
  }
  return {};
}

Status Collector::MoveGroup(std::span<const HeldChunk> chunks) {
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
    ASSIGN_OR_RETURN(const auto place, parts_.index->Find(chunks[i].id));
    if (place != chunks[i].place) continue;
    if (contents[i].empty()) {
      return {Code::kUnavailable, Msg("chunk {} cannot be read now", {ToHex(chunks[i].id.digest)})};
    }
    moved.push_back({chunks[i].id.digest, contents[i], place});
  }
  return moved.empty() ? Status() : parts_.writer->Write(chunks.front().id.log, moved);
}

}  // namespace kembar

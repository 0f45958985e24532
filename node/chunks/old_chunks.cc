// SPDX-License-Identifier: Apache-2.0
#include "node/chunks/old_chunks.h"

#include <deque>
#include <vector>

#include "node/chunks/pack_writer.h"
#include "node/chunks/saved_ledgers.h"
#include "node/service/log.h"
#include "node/store/format.h"

namespace kembar {
namespace {

constexpr uint64_t kOldGroupBytes = uint64_t{4} << 20;
constexpr uint64_t kOldSpareBytes = uint64_t{64} << 20;  // for the index, and the packs' headers

class OldChunkMover {
 public:
  OldChunkMover(ChunkIndex* index, DatabaseRescue* files, PackStore* local, uint64_t pack_bytes)
      : index_(*index), files_(*files), writer_(index, local, pack_bytes) {}

  // The scan finds also the chunks whose entries the index has lost. But it ends at the first
  // damage, so those that are left are read one by one.
  Status Run() {
    RETURN_IF_ERROR(TakeScanned());
    RETURN_IF_ERROR(Flush());
    Status taken;
    RETURN_IF_ERROR(index_.Scan({}, {}, [&](const HeldChunk& chunk) {
      if (chunk.location.pack == 0) taken = TakeListed(chunk);
      return taken.ok();
    }));
    RETURN_IF_ERROR(taken);
    RETURN_IF_ERROR(Flush());
    RETURN_IF_ERROR(index_.Save());
    for (const auto& [log, held] : index_.Counts())
      RETURN_IF_ERROR(index_.db().Drop({Family::kChunks}, keys::LogPrefix(log)));
    return {};
  }

 private:
  Status TakeScanned() {
    PrefixScan scan(index_.db(), Family::kChunks, "");
    for (scan.SeekToFirst(); scan.Valid(); scan.Next()) {
      const blob::ChunkId chunk{keys::Parser(scan.key()).Log(), Sha256({scan.value()})};
      if (ChunkKey(chunk) != scan.key()) continue;
      ASSIGN_OR_RETURN(const auto before, index_.Find(chunk));
      if (!before || before->pack == 0)
        RETURN_IF_ERROR(Add(chunk, before, std::string(scan.value())));
    }
    return scan.status().code() == Code::kCorrupt ? Status() : scan.status();
  }

  Status TakeListed(const HeldChunk& chunk) {
    RocksDatabase& db = index_.db();
    const std::string key = ChunkKey(chunk.id);
    auto read = db.Get(Family::kChunks, key);
    // The chunk may be sound, while the way to it is not: a table, or an end of its blob file.
    if (read.status().code() == Code::kCorrupt) {
      if (!std::exchange(ends_checked_, true)) files_.CheckBlobFiles();
      files_.Run();
      read = db.Get(Family::kChunks, key);
    }
    const Status error = read.status();
    if (error.code() != Code::kCorrupt || !TableNamedIn(error.message()).empty())
      RETURN_IF_ERROR(error);
    std::string content = error.ok() ? read->value_or("") : error.message();
    if (Sha256({content}) == chunk.id.digest)
      return Add(chunk.id, chunk.location, std::move(content));
    LogWarning("old_chunk_damaged log={} chunk={}", chunk.id.log, ToHex(chunk.id.digest));
    RETURN_IF_ERROR(DropLedgers());
    index_.Add(
        [&](rocksdb::WriteBatch* batch) { batch->Put(db.family(Family::kAside), key, content); });
    index_.Change(chunk.id, chunk.location, std::nullopt);
    return {};
  }

  // They say which chunks are missing, and are made again.
  Status DropLedgers() {
    return std::exchange(ledgers_dropped_, true) ? Status() : saved_ledgers::DropAll(&index_);
  }

  Status Add(const blob::ChunkId& chunk, const std::optional<ChunkLocation>& before,
             std::string content) {
    if (chunk.log != log_ || bytes_ >= kOldGroupBytes) RETURN_IF_ERROR(Flush());
    if (!before) RETURN_IF_ERROR(DropLedgers());
    log_ = chunk.log;
    bytes_ += content.size();
    group_.push_back({chunk.digest, contents_.emplace_back(std::move(content)), before});
    return {};
  }

  Status Flush() {
    if (!group_.empty()) RETURN_IF_ERROR(writer_.Write(log_, group_));
    group_.clear();
    contents_.clear();
    bytes_ = 0;
    return {};
  }

  ChunkIndex& index_;
  DatabaseRescue& files_;
  PackWriter writer_;
  std::string log_;  // of the group
  std::vector<PackWriter::Chunk> group_;
  std::deque<std::string> contents_;
  uint64_t bytes_ = 0;
  bool ends_checked_ = false, ledgers_dropped_ = false;
};

}  // namespace

Status MoveOldChunks(ChunkIndex* index, DatabaseRescue* files, PackStore* local,
                     uint64_t pack_bytes, uint64_t free_bytes) {
  // The blob files go only at the end, because each has chunks from the whole range of keys.
  const uint64_t bytes = index->old_bytes(), needed = bytes + (bytes / 64) + kOldSpareBytes;
  if (bytes != 0 && free_bytes < needed) {
    return {
        Code::kFull,
        Msg("the documents of version 0.1.0 must be moved into packs, which needs {} MiB of free "
            "disk space, but {} MiB are free",
            {(needed >> 20) + 1, free_bytes >> 20}),
        Msg("nothing was changed; free up disk space, and start the node again")};
  }
  RETURN_IF_ERROR(index->RaiseFormat());
  rocksdb::ColumnFamilyMetaData family;
  index->db().rocks()->GetColumnFamilyMetaData(index->db().family(Family::kChunks), &family);
  if (bytes == 0 && family.blob_files.empty()) return {};
  LogInfo("moving_old_chunks bytes={}", bytes);
  return OldChunkMover(index, files, local, pack_bytes).Run();
}

}  // namespace kembar

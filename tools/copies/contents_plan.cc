// SPDX-License-Identifier: Apache-2.0
#include "tools/copies/contents_plan.h"

#include <algorithm>

#include "replicator/schema/items.h"

namespace kembar::copies {

void NamedContents::Add(const Document& document, bool erased) {
  for (size_t number = 0; number < document.chunks.size(); ++number) {
    Chunk& chunk = chunks_[document.chunks[number]];
    if (erased || chunk.use != ChunkUse::kErased) continue;
    chunk = {ChunkUse::kLacking, static_cast<uint32_t>(document.ChunkBytes(number))};
    lacking_bytes_ += chunk.bytes;
  }
}

void NamedContents::NoteHeld(const Digest& digest) {
  Chunk& chunk = chunks_[digest];
  if (chunk.use == ChunkUse::kLacking) lacking_bytes_ -= chunk.bytes;
  chunk.use = ChunkUse::kHeld;
}

ChunkUse NamedContents::UseOf(const Digest& digest) const {
  const auto chunk = chunks_.find(digest);
  return chunk == chunks_.end() ? ChunkUse::kUnnamed : chunk->second.use;
}

std::vector<Digest> NamedContents::Lacking() const {
  std::vector<Digest> lacking;
  for (const auto& [digest, chunk] : chunks_) {
    if (chunk.use == ChunkUse::kLacking) lacking.push_back(digest);
  }
  return lacking;
}

bool AwaitsInitialSyncOfFiles(const v1::LogStatus& log) {
  for (const v1::LogProof::Part& capture : log.proof().captures()) {
    if (capture.name().starts_with(kDocumentsSources) && capture.time_us() == 0) return true;
  }
  return std::ranges::none_of(log.sources(), [](const v1::SourceStatus& source) {
    return source.source().starts_with(kDocumentsSources);
  });
}

uint64_t SpaceForUnnamed(const v1::StatusResponse& node, const v1::LogStatus& log) {
  constexpr uint64_t kKeptOfDiskMax = uint64_t{10} << 30;
  uint64_t space = UINT64_MAX;
  const auto limit = [&space](uint64_t all, uint64_t taken) {
    space = std::min(space, all - std::min(all, taken));
  };
  // `stored_bytes` is measured only now and then.
  if (const uint64_t quota = log.quota_bytes(); quota != 0) {
    limit(quota, std::max(log.stored_bytes(), log.chunk_bytes()) + quota / 10);
  }
  if (const v1::DiskStatus& disk = node.disk(); node.has_disk() && !disk.has_bucket()) {
    const uint64_t kept = std::min((disk.used_bytes() + disk.free_bytes()) / 10, kKeptOfDiskMax);
    limit(disk.free_bytes(), node.room_needed_bytes() + kept);
  }
  return space;
}

}  // namespace kembar::copies

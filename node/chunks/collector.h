// SPDX-License-Identifier: Apache-2.0
// collector.h — garbage collection. It deletes the chunks that replicator/content/chunk_rule.h lets
// go, and compacts wasteful packs: their chunks are appended to the open pack of the log, and then
// the old pack is deleted.
//
// A crash in between leaves a chunk in two packs. The old pack is still wasteful then, so the work
// goes on at the next start. A damaged pack stays until its log has all damaged chunks again: it
// may be the last copy, and may become readable again.
//
// Thread-safety: every method from any thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "node/chunks/blob_store.h"
#include "node/chunks/chunk_checks.h"
#include "node/chunks/chunk_index.h"
#include "node/chunks/pack_writer.h"
#include "node/service/mutex.h"

namespace kembar {

class ChunkCollector {
 public:
  // The pointers must outlive the collector.
  struct Parts {
    ChunkIndex* index = nullptr;
    PackStore* packs = nullptr;
    PackWriter* writer = nullptr;
    ChunkChecks* checks = nullptr;
    // False: a pack of this log may have chunks that the index lacks.
    std::function<bool(const std::string& log)> index_is_whole;
    std::function<Status(uint64_t bytes)> check_space;  // whether this much more may be written
  };
  explicit ChunkCollector(Parts parts) : parts_(std::move(parts)) {}

  // These are those of BlobStore.
  Status Keep(const std::string& log, std::span<const Digest> digests);
  Status CollectUnnamed(const std::string& log, int64_t now_us,
                        const BlobStore::KeepNeededFn& keep_needed);
  Status BeginWeekOfFound(const std::string& log, int64_t now_us);
  void NoteAsks(const std::string& log, bool on);
  Status NoteAsked(const std::string& log, std::span<const Digest> digests,
                   const blob::UploadClaim& claim);
  void Abandon(blob::Abandon abandon);
  std::set<std::string> LogsWithGivenUp();
  Status CollectGivenUp(const std::string& log, const RecordsHere& here, int64_t now_us,
                        const BlobStore::KeepNeededFn& keep_needed);
  bool AwaitsNeeded(const std::string& log);
  Status CollectCarried(const std::string& log, int64_t now_us,
                        const BlobStore::KeepNeededFn& keep_needed);
  // Returns the keys of those chunks that are not here any more.
  Result<std::set<std::string>> DeleteErased(const std::string& log,
                                             std::span<const Digest> digests, bool again);

  // Writes new chunks, each with the claim of those who have asked for it. They must be reserved.
  Status WriteNew(const std::string& log, std::span<PackWriter::Chunk> chunks);
  // These chunks were found in a pack. They must be reserved.
  void NoteFound(const std::string& log, std::span<const Digest> digests);
  void Forget(const std::string& log);

  // Replaces some wasteful packs of one log. The logs take turns.
  Status ReplaceSomePacks();

 private:
  class Shelf;

  WithUploads UploadsOf(const std::string& log);
  std::set<PackId> Replaceable() const;
  // Appends these chunks of one log to its open pack.
  Status Move(std::vector<HeldChunk> chunks);
  Status MoveGroup(std::span<const HeldChunk> chunks);

  const Parts parts_;
  Mutex uploads_mutex_;  // taken after a reservation
  std::map<std::string, ChunkUploads> uploads_ GUARDED_BY(uploads_mutex_);  // by log
  Mutex moving_;                                  // held while chunks are moved
  std::string replaced_log_ GUARDED_BY(moving_);  // the log that had the last turn
};

}  // namespace kembar

// SPDX-License-Identifier: Apache-2.0
// pack_writer.h — appends chunks to the open pack of their log, and seals packs.
//
// Each log has one open pack at most. Threads that write to one log at the same time share one
// append and one sync. Different logs are written side by side.
//
// Thread-safety: every method from any thread.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "node/chunks/chunk_index.h"
#include "node/chunks/pack_store.h"
#include "node/service/mutex.h"

namespace kembar {

class PackWriter {
 public:
  struct Chunk {
    Digest digest{};
    std::string_view bytes;
    std::optional<ChunkLocation> before;           // where it is held until now; none: it is new
    std::optional<ChunkMark> mark = std::nullopt;  // for ChunkIndex::MarkUnnamed
  };

  // A pack is sealed when it has `pack_bytes` or more. `index` and `packs` must outlive this.
  PackWriter(ChunkIndex* index, PackStore* packs, uint64_t pack_bytes)
      : index_(index), packs_(packs), pack_bytes_(pack_bytes) {}

  // Takes over the open packs of an earlier run. The index must cover all their bytes.
  Status Resume();

  // The chunks are durable and in the index when this returns OK. The caller must have reserved
  // them. kFull and kUnavailable: none was written. Any other error closes the index.
  Status Write(const std::string& log, std::span<const Chunk> chunks);

  // Seals the pack, if it is the open one of its log.
  Status Seal(const PackId& pack);
  // Seals the packs that the store of packs asks for.
  Status SealWanted();
  // Deletes all packs of a log, which the caller has reserved.
  Status RemoveLog(const std::string& log);

 private:
  struct Job {
    std::span<const Chunk> chunks;
    std::optional<Status> result = std::nullopt;
  };
  struct OpenPack {
    uint64_t number = 0;  // 0: there is none
    uint64_t bytes = 0;
  };
  struct Log {
    bool busy = false;  // one thread has the turn, and only it uses `open`
    OpenPack open;
    std::deque<Job*> waiting;
  };

  // Waits for the turn of a log, and runs `work` without the lock.
  Status InTurn(const std::string& log, const std::function<Status(OpenPack*)>& work);
  Status WriteGroup(const std::string& log, const std::vector<Job*>& jobs, OpenPack* open);
  Status Append(const std::string& log, const std::vector<Job*>& jobs, OpenPack* open);
  Status SealOpen(const std::string& log, OpenPack* open);
  uint64_t NewNumber();

  ChunkIndex* const index_;
  PackStore* const packs_;
  const uint64_t pack_bytes_;

  Mutex mutex_;
  CondVar turn_;
  std::map<std::string, Log> logs_ GUARDED_BY(mutex_);  // an entry is never erased
  uint64_t last_number_ GUARDED_BY(mutex_) = 0;
};

}  // namespace kembar

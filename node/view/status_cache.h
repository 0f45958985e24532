// SPDX-License-Identifier: Apache-2.0
// status_cache.h — lets a node give its status although its disk is slow or hangs.
//
// Many facts of a status come from the disk, or from parts whose mutex may be held across disk
// work. So no thread that answers a caller collects them. It starts a collection, and waits
// briefly. If that is late, it answers from memory, and so does every caller until the collection
// has ended.
//
// An answer from memory has the engine's present status of each log, and the other facts of the
// last collection. A recovery point in it is still true, because it is a lower bound. If these
// facts are missing or too old, the answer says so in `unreadable`, and so calls nothing safe.
//
// Thread-safety: any thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "node/chunks/blob_store.h"
#include "node/engine/engine.h"
#include "node/service/clock.h"
#include "node/service/mutex.h"
#include "node/view/timed_calls.h"
#include "replicator/content/exchange.h"
#include "replicator/content/ledger.h"
#include "replicator/core/damage.h"
#include "replicator/health/alarms/alarms.h"

namespace kembar {

// All that a status, the metrics and the verdict of the page tell about a node and some of its
// logs.
struct NodeState : NodeFacts {
  BlobStats blobs = {};  // statistics of the store of chunks
  blob::ExchangeCounters exchange = {};
  // These three are by log. Only the packages of the first missing documents are named.
  std::map<std::string, DocumentsHere> documents = {};
  std::map<std::string, std::set<std::string>> lacking_packages = {};
  std::map<std::string, IndexRanges> lost_records = {};
  bool has_all_logs = false;  // only then are the next two measured
  uint64_t store_bytes = 0;
  uint64_t blob_disk_bytes = 0;
  bool from_memory = false;  // the collection was late
};

struct StatusCacheOptions {
  int64_t wait_ms = 1'500;        // for a collection
  int64_t first_wait_ms = 5'000;  // the same, if the cache knows nothing about a log
  int64_t age_ms_max = 60'000;    // of facts on which a verdict may rest
  std::function<int64_t()> now_ms = MonoMs;
};

class StatusCache {
 public:
  using Collect = std::function<NodeState(Engine::Statuses logs)>;
  // The owner calls Refresh this often, so that the facts are recent when the disk becomes slow.
  static constexpr int64_t kRefreshMs = 15'000;

  explicit StatusCache(Collect collect, StatusCacheOptions options = {})
      : collect_(std::move(collect)), options_(std::move(options)) {}

  // The state of the node and of these logs, in time.
  NodeState Of(Engine::Statuses logs);
  // Collects on the caller's thread, and keeps the result if it has all logs.
  NodeState Refresh(const Collect& collect, Engine::Statuses logs);
  // Waits for the collections that have begun. Later ones have no time limit.
  void Stop() { calls_.Stop(); }

 private:
  struct Collected {
    NodeState state;
    int64_t begun_ms = 0;
  };
  std::shared_ptr<const Collected> Last() const EXCLUDES(mutex_);
  NodeState FromMemory(Engine::Statuses logs) const EXCLUDES(mutex_);

  const Collect collect_;
  const StatusCacheOptions options_;
  mutable Mutex mutex_;
  std::shared_ptr<const Collected> last_ GUARDED_BY(mutex_);
  TimedCalls calls_{/*late_max=*/1};
};

}  // namespace kembar

// SPDX-License-Identifier: Apache-2.0
// engine_disk.h — the two threads that use the disk for the engine. One writes. The other reads for
// mirrors that catch up, so that a long backlog never delays live appends.
//
// Owned by Engine. Results are reported on these threads. Stop finishes what has begun, drops the
// rest, and joins the threads.
//
// Thread-safety: any thread may call any method, except that these two threads must not call Stop.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <queue>
#include <string>
#include <utility>
#include <vector>

#include "node/service/metrics_page.h"
#include "node/service/mutex.h"
#include "node/service/workers.h"
#include "replicator/core/pump.h"

namespace kembar {

// Hands a message to the link layer; must not block. Messages to an unlinked peer are dropped.
using SendToPeer = std::function<void(const std::string& peer, const std::string& log, Message)>;

// The batches that were written last, in memory. The follower reads the newest records of each log,
// and finds them here without asking the store.
class RecentBatches {
 public:
  // Adds a batch that is in the store now and continues its log.
  void Add(const std::string& log, SharedBatch batch);
  // Drops the log's batches. Call it before records of the log are removed.
  void Forget(const std::string& log);
  // Returns whole batches from index `from` on that end at or before `to`, and have at most
  // `bytes_max` bytes together. Empty: they are not here, so ask the store.
  std::vector<SharedBatch> Read(const std::string& log, uint64_t from, uint64_t to,
                                size_t bytes_max) const;
  // The first index after `index` at which a batch begins here; UINT64_MAX if there is none.
  uint64_t NextBegin(const std::string& log, uint64_t index) const;

 private:
  static constexpr size_t kBytesMax = size_t{32} << 20;  // the frames of all logs together
  using Place = std::pair<std::string, uint64_t>;        // a log's id and a batch's first index

  mutable Mutex mutex_;
  std::map<Place, SharedBatch> batches_ GUARDED_BY(mutex_);
  std::queue<Place> oldest_ GUARDED_BY(mutex_);  // may name batches that were forgotten
  size_t bytes_ GUARDED_BY(mutex_) = 0;
};

// Makes writes durable. It combines the waiting writes of all logs into one Store::Write, while the
// next group gathers (replicator/core/write_queue.h). The first failure is final: the store is
// closed for writing, and every later result has the same error (see Store).
class GroupWriter {
 public:
  using DoneFn = std::function<void(std::vector<WriteResult>)>;
  static constexpr size_t kGroupBytesMax = size_t{8} << 20;

  GroupWriter(Store* store, DoneFn done) : store_(store), done_(std::move(done)) {}
  void Submit(std::vector<LogWrite> writes);
  void Stop() { worker_.Stop(); }

  uint64_t group_logs() const { return group_logs_; }
  prometheus::ClientMetric seconds() const { return seconds_.Collect(); }
  std::string error() const;
  const RecentBatches& recent() const { return recent_; }

 private:
  void WriteNext();
  Status WriteGroup(const std::vector<LogWrite>& group);

  Store* const store_;
  const DoneFn done_;
  std::atomic<uint64_t> group_logs_{0};
  prometheus::Histogram seconds_{SecondsBuckets()};
  RecentBatches recent_;
  mutable Mutex mutex_;
  WriteQueue queue_ GUARDED_BY(mutex_){kGroupBytesMax};
  bool writing_ GUARDED_BY(mutex_) = false;  // WriteNext runs, or is about to
  std::string error_ GUARDED_BY(mutex_);
  Workers worker_{"kembar-writer", 1};
};

// Reads for a mirror, passes the records to `send`, and reports the read as ReadDone. Memory is
// bounded: for each peer, at most kPeerBytesMax of what was read waits in the link's queue. Further
// reads for this peer wait until the link has sent some of it. Only one read waits for each
// peer and log. A newer one takes its place, because the replica has given the older one up.
class CatchUpReader {
 public:
  using DoneFn = std::function<void(const std::string& log, ReadDone)>;
  // Whether this node has given up reading a record, and the peer can leave a gap for it.
  using IsLostFn =
      std::function<bool(const std::string& peer, const std::string& log, uint64_t index)>;
  static constexpr size_t kPeerBytesMax = size_t{16} << 20;

  CatchUpReader(Store* store, SendToPeer send, DoneFn done, IsLostFn is_lost = nullptr);
  ~CatchUpReader() { Stop(); }
  void Submit(const std::string& log, const ReadAndSend& order);
  void Stop();

  uint64_t bytes() const { return bytes_; }

 private:
  struct SendBudget;  // lives until the last batch is dropped

  void Serve(const std::string& name, const std::string& log);

  Store* const store_;
  const SendToPeer send_;
  const DoneFn done_;
  const IsLostFn is_lost_;
  const std::shared_ptr<SendBudget> budget_;
  std::atomic<uint64_t> bytes_{0};
};

}  // namespace kembar

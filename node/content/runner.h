// SPDX-License-Identifier: Apache-2.0
// runner.h — carries out what the exchange of chunks decides (replicator/content/exchange.h). One
// thread steps the exchange; a few others read and write chunks for it. The runner connects the
// exchange with the engine, the store of chunks, the ledgers and the links.
//
// Start in this order: engine, store of chunks, ledgers, runner, links. The links call Receive.
// Stop answers everybody who still waits with kCancelled.
//
// Thread-safety: every method from any thread; Start and Stop by one. `done` of Ensure is called
// exactly once, on one of the runner's threads or by Stop, and must not block.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <thread>
#include <vector>

#include "node/content/blob_store.h"
#include "node/content/ledgers.h"
#include "node/engine/engine.h"
#include "node/service/mutex.h"
#include "node/service/workers.h"
#include "replicator/content/exchange.h"

namespace kembar {

struct BlobRunnerOptions {
  std::string node;  // this node's name
  // Hands a message to the link layer; must not block. It is dropped if the peer is not linked.
  std::function<void(const std::string& peer, blob::Message message)> send;
  // How many bytes of chunks all links together may send in a second; 0: no limit. May be empty.
  std::function<uint64_t()> rate;
  int64_t refresh_ms = 1'000;   // how often the mirrors of a waiting Ensure are updated
  int64_t fetch_ms = 250;       // how often missing chunks are looked for
  int64_t recheck_ms = 60'000;  // pause before a failed check of the store is repeated
};

class BlobRunner {
 public:
  // `engine`, `blobs` and `ledgers` must outlive this object.
  BlobRunner(BlobRunnerOptions options, Engine* engine, BlobStore* blobs, Ledgers* ledgers);
  ~BlobRunner();  // stops

  void Start();
  void Stop();

  // From the links.
  void PeerConnected(const std::string& peer) { Post(blob::PeerUp{peer}); }
  void PeerDisconnected(const std::string& peer) { Post(blob::PeerDown{peer}); }
  void Receive(const std::string& peer, blob::Message message) {
    Post(blob::Received{peer, std::move(message)});
  }
  // From the store of chunks: these are durable here.
  void Stored(const std::string& log, std::span<const Digest> digests) {
    Post(blob::Stored{log, {digests.begin(), digests.end()}});
  }

  // Answers once as many mirrors hold all of these chunks as an append to `log` needs. The answer
  // is the number of sites that hold them. kNotPrimary: this node is not the log's primary.
  // kPrecondition: this node lacks some of them. kTimeout: GiveUp was called; the message says
  // which node lacks how many.
  using Done = std::function<void(Result<uint32_t>)>;
  uint64_t Ensure(const std::string& log, std::vector<Digest> digests, Done done);
  void GiveUp(uint64_t id);

  blob::ExchangeCounters counters() const;

 private:
  struct Waiting {
    std::string log;
    Done done;
    bool given_up = false;
  };

  void Post(blob::Event event);
  void Run();
  void Step(blob::Event event, int64_t now_us);  // carries out what the exchange decides
  void Do(blob::Send& action);
  void Do(blob::Look& action);
  void Do(blob::Load& action);
  void Do(blob::Save& action);
  void Do(blob::Ensured& action);
  void Do(blob::GaveUp& action);
  void Finish(uint64_t id, Result<uint32_t> result);
  // On workers.
  void BeginEnsure(uint64_t id, const std::vector<Digest>& digests);
  void Refresh();
  // How many more chunks each linked peer may be asked for. Peers without room are not listed.
  using Room = std::map<std::string, size_t>;
  static Room RoomOf(const std::map<std::string, size_t>& wanted_of);
  void FetchMissing(Room room);
  // Asks for some of one log's missing chunks. False: there is nothing more to ask for now.
  bool FetchSome(const std::string& log, Room* room) EXCLUDES(mutex_);
  // The nodes that can be asked for chunks of that log now.
  std::vector<std::string> SourcesOf(const std::string& log, const Room& room);
  void CheckStore();  // on checker_
  Result<ReplicaStatus> AsPrimary(const std::string& log) const;
  void RunTimely(int64_t now_us);

  const BlobRunnerOptions options_;
  Engine* const engine_;
  BlobStore* const blobs_;
  Ledgers* const ledgers_;

  int64_t ticked_us_ = 0;  // the runner's thread
  // When each of the workers' periodic jobs is due. INT64_MAX: the job is running.
  std::atomic<int64_t> refresh_at_us_ = 0, fetch_at_us_ = 0;
  std::string served_;  // the log whose chunks were asked for last; used by FetchMissing

  mutable Mutex mutex_;
  CondVar wake_;
  std::vector<blob::Event> events_ GUARDED_BY(mutex_);
  bool stopping_ GUARDED_BY(mutex_) = false;
  uint64_t next_id_ GUARDED_BY(mutex_) = 1;
  std::map<uint64_t, Waiting> waiting_ GUARDED_BY(mutex_);
  blob::ExchangeCounters counters_ GUARDED_BY(mutex_);  // copied after each turn

  blob::Exchange exchange_;  // the runner's thread
  Workers workers_{"kembar-blob", 2};
  EventLoop checker_{"kembar-blob-chk"};  // checks a store that was found damaged
  std::thread thread_;
};

}  // namespace kembar

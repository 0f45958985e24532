// SPDX-License-Identifier: Apache-2.0
// exchange_runner.h — carries out what the exchange of chunks decides
// (replicator/content/exchange.h). One thread steps the exchange; a few others read and write
// chunks for it. The runner connects the exchange with the engine, the store of chunks, the ledgers
// and the links.
//
// An *Ensure* waits until enough mirrors hold some chunks. A *claim* names the uploader that has
// asked for them, and by an *Abandon* that uploader gives them up
// (replicator/content/chunk_rule.h).
//
// Start in this order: engine, store of chunks, ledgers, runner, links. The links call Receive.
// Stop answers everybody who still waits with kCancelled.
//
// Thread-safety: every method from any thread; Start and Stop by one. `done` of Ensure is called
// exactly once, on one of the runner's threads, by Stop, or at once after Stop. It must not block.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "node/chunks/blob_store.h"
#include "node/content/ledgers.h"
#include "node/engine/engine.h"
#include "node/service/mutex.h"
#include "node/service/workers.h"
#include "replicator/content/exchange.h"
#include "replicator/content/fetch_order.h"

namespace kembar {

struct ExchangeRunnerOptions {
  std::string node;  // this node's name
  // Hands a message to the link layer; must not block. It is dropped if the peer is not linked.
  std::function<void(const std::string& peer, blob::Message message)> send;
  // How many bytes of chunks all links together may send in a second; 0: no limit. May be empty.
  std::function<uint64_t()> rate;
  int64_t refresh_ms = 1'000;   // how often the mirrors of a waiting Ensure are updated
  int64_t fetch_ms = 250;       // how often missing chunks are looked for while none arrive
  int64_t recheck_ms = 60'000;  // pause before a failed check of the store is repeated
};

class ExchangeRunner {
 public:
  // `engine`, `blobs` and `ledgers` must outlive this object.
  ExchangeRunner(ExchangeRunnerOptions options, Engine* engine, BlobStore* blobs,
                 DocumentLedgers* ledgers)
      : options_(std::move(options)), engine_(engine), blobs_(blobs), ledgers_(ledgers) {}
  ~ExchangeRunner() { Stop(); }

  void Start();
  void Stop();

  // The links call these.
  void PeerConnected(const std::string& peer) { Post(blob::PeerUp{peer}); }
  void PeerDisconnected(const std::string& peer) { Post(blob::PeerDown{peer}); }
  void Receive(const std::string& peer, blob::Message message) {
    Post(blob::Received{peer, std::move(message)});
  }
  // The store of chunks calls this when chunks have become durable here.
  void Stored(const std::string& log, std::span<const Digest> digests) {
    Post(blob::Stored{log, {digests.begin(), digests.end()}});
  }

  // Answers once as many mirrors hold all of these chunks as an append to `log` needs. The answer
  // is the number of sites that hold them. kNotPrimary: this node is not the log's primary.
  // kPrecondition: this node lacks some of them. kTimeout: GiveUp was called with the id that
  // Ensure returned; the message says which node lacks how many. With a claim it is kFull if that
  // node has no space. With Sight::kLocal, a primary that runs ahead needs no mirror.
  using Done = std::function<void(Result<uint32_t>)>;
  uint64_t Ensure(const std::string& log, std::vector<Digest> digests, Done done,
                  uint64_t urgency = 0, const blob::UploadClaim& claim = {},  // as in blob::Ensure
                  Sight sight = Sight::kCommitted);
  void GiveUp(uint64_t id);
  // Offers chunks that were just stored to the mirrors, so that they travel while more arrive.
  void OfferAhead(const std::string& log, std::vector<Digest> digests,
                  const blob::UploadClaim& claim = {});

  // Notes what an uploader has given up, and tells the other nodes of the log. It fills in the
  // epoch and the last record. kNotPrimary: this node is not the log's primary.
  Status Abandon(blob::Abandon abandon);

  blob::ExchangeCounters counters() const;

 private:
  struct Waiting {
    std::string log;
    Done done;
    bool given_up = false;
    blob::UploadClaim claim = {};
    Sight sight = Sight::kCommitted;
  };

  void Post(blob::Event event);
  // These run on the thread of `loop_`.
  void Tick();
  void Step(blob::Event event);  // carries out what the exchange decides
  void NoteForAbandons(blob::Event* event);
  void PassOn(const std::string& peer, const blob::Abandon& abandon);
  void Do(blob::Send& action);
  void Do(blob::Lookup& action);
  void Do(blob::Load& action);
  void Do(blob::Save& action);
  void Do(blob::Ensured& action);
  void Do(blob::GaveUp& action);

  void Finish(uint64_t id, Result<uint32_t> result);
  // The log's mirrors, and how many of them are needed. kNotPrimary: only the primary knows them.
  Result<blob::EnsureChanged> MirrorsOf(const std::string& log, Sight sight) const;
  Status BeginEnsure(uint64_t id, const std::string& log, const std::vector<Digest>& digests,
                     uint64_t urgency, const blob::UploadClaim& claim, Sight sight);
  void Refresh();
  void FetchSoon();
  void FetchMissing();
  // How many more chunks each linked peer may be asked for. Peers without a free slot are not
  // listed.
  using FetchSlots = std::map<std::string, size_t>;
  // Asks for some of one log's missing chunks. False: there is nothing more to ask for now.
  bool FetchSome(const std::string& log, FetchSlots* slots);
  void CheckStore();
  void MaintainStore();
  void SaveWaiting(const std::string& log);
  bool TakeFresh(const blob::ChunkId& chunk);

  const ExchangeRunnerOptions options_;
  Engine* const engine_;
  BlobStore* const blobs_;
  DocumentLedgers* const ledgers_;

  // Only the thread of `loop_` uses these.
  blob::Exchange exchange_;
  int64_t ticked_us_ = 0;        // when the last Tick came
  int64_t tick_us_ = INT64_MAX;  // when the next Tick is due
  uint64_t tick_timer_ = 0;
  uint64_t rate_ = 0;  // as the last Tick has said it
  // By linked peer and by log: the claim and the epoch of each Abandon that the peer has got.
  std::map<std::string, std::map<std::string, std::set<std::pair<blob::UploadClaim, uint64_t>>>>
      passed_;

  // Only the thread of `planner_` uses these two.
  std::string served_;                        // the log whose chunks FetchMissing asked for last
  std::map<std::string, FetchStart> starts_;  // of the logs that lack documents

  std::atomic<bool> fetch_due_ = false;
  std::atomic<bool> stopping_ = false;
  mutable Mutex mutex_;
  uint64_t next_id_ GUARDED_BY(mutex_) = 1;
  std::map<uint64_t, Waiting> waiting_ GUARDED_BY(mutex_);
  blob::ExchangeCounters counters_ GUARDED_BY(mutex_);  // copied after each step
  // For each log that is being saved: the chunks for its next write.
  std::map<std::string, std::deque<blob::Save>> unsaved_ GUARDED_BY(mutex_);
  std::set<blob::ChunkId> fresh_ GUARDED_BY(mutex_);  // offered ahead, and not loaded yet
  std::string maintenance_error_;                     // the error that `maintainer_` logged last

  EventLoop loop_{"kembar-exch"};
  Workers workers_{"kembar-blob", 2};        // look chunks up
  Workers loaders_{"kembar-blob-rd", 4};     // read chunks, which may wait for a remote pack
  Workers savers_{"kembar-blob-wr", 8};      // each writes to another log, so their syncs overlap
  EventLoop maintainer_{"kembar-blob-pck"};  // runs BlobStore::Maintain
  EventLoop planner_{"kembar-fetch"};  // runs Refresh and FetchMissing, which wait for the engine
  EventLoop checker_{"kembar-blob-chk"};  // checks a store that was found damaged
};

}  // namespace kembar

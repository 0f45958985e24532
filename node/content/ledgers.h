// SPDX-License-Identifier: Apache-2.0
// ledgers.h — keeps the ledger of each log's documents up to date (replicator/content/ledger.h),
// and exchanges reports (Holding) with the other nodes of the log. So a node knows whether a
// package is whole here and at the other sites.
//
// The ledgers are a fold: the node's follower gives them the committed records. They are saved in
// the store of chunks, so that after a start only new records are read. While chunks may be missing
// unnoticed (BlobStore::doubtful), the ledgers report no document as whole.
//
// A ledger that has *gone back* (a *cut*) has dropped records, as after a truncation of the log.
// Its *backlog* has the incomplete documents, whose records it reads again to learn their chunks.
// *Carried* chunks came on a disk, and *give way* (are evicted) when needed data lacks space.
//
// Reports of other nodes are not saved. Each node repeats its reports when a link comes up.
//
// Thread-safety: every method from any thread; Start and Stop by one.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "node/chunks/blob_store.h"
#include "node/engine/engine.h"
#include "node/service/mutex.h"
#include "node/service/workers.h"
#include "replicator/content/ledger.h"
#include "replicator/health/evidence/pace.h"
#include "replicator/health/evidence/proof.h"
#include "replicator/log/fold.h"

namespace kembar {

struct ErasureNews;

struct LedgersOptions {
  // Hands a report to the link layer; must not block. It is dropped if the peer is not linked.
  std::function<void(const std::string& peer, const std::string& log, const Holding&)> send;
  int64_t turn_ms = 200;          // how often to check whether a new report is due
  int64_t pause_ms = 250;         // shortest time between two reports about a log
  int64_t listed_per_s = 4'000;   // documents that all reports together may list in a second
  int64_t ask_again_ms = 10'000;  // NextMissing returns a chunk again after this time
  // A peer may speak about a log before this node holds it, but only about this many logs.
  size_t early_logs_max = 1'000;
};

class DocumentLedgers final : public Fold {
 public:
  // `engine` and `blobs` must outlive this object.
  DocumentLedgers(LedgersOptions options, Engine* engine, BlobStore* blobs)
      : options_(std::move(options)), engine_(engine), blobs_(blobs) {}

  // Reads what was saved. The engine must run, and nobody may put chunks yet.
  Status Start();
  void Stop() { thread_.Stop(); }
  // Deletes the chunks that have waited a week for a record. After Start, it runs every hour.
  void CollectUnnamed(int64_t now_us);
  // Deletes the chunks that their uploader has given up. After Start, it runs every two seconds.
  void CollectGivenUp(int64_t now_us);
  // Takes the answer of LogsThatGiveWay. CollectCarried deletes the carried chunks of these logs.
  // After Start, it runs every two seconds.
  void SetGivingWay(std::set<std::string> logs);
  void CollectCarried(int64_t now_us);

  // The methods of Fold.
  Applied applied(const std::string& log) const override;
  Status Apply(const std::string& log, std::span<const RecordView> records,
               const Applied& end) override;
  Status Rewind(const std::string& log, const Applied& committed) override;
  Status Forget(const std::string& log) override;

  // The store of chunks calls these.
  void OnStored(const std::string& log, std::span<const Digest> digests);
  void OnDamage(const std::string& log, const Digest& digest);
  // The saved ledgers may lack entries. The next Rewind of each log goes back to its beginning.
  void Doubt();
  // Sets DocumentsHere::damaged.
  void SetDamaged(const std::string& log, std::shared_ptr<const std::set<std::string>> packages);
  // Takes `erased`, `agreed` and `cancelled`. From now on the ledger leaves the erased puts out.
  void SetErasures(const std::string& log, const ErasureNews& news);
  // These three are those of ErasureHost.
  Status Unname(const std::string& log, std::span<const DocumentChunks> documents);
  Status Restart(const std::string& log);
  Status DeleteErased(const std::string& log, std::span<const Digest> chunks, bool again,
                      uint64_t ledger_to);
  // Whether another site may have let the content of this put go.
  bool MayBeErased(const std::string& log, uint64_t put) const;
  // The saved ledger knows the records up to here. 0: it is in doubt, or has not yet gone back
  // after a truncation of the log.
  uint64_t Covers(const std::string& log) const;
  // The first record of the log that the ledger could not read; 0: none.
  uint64_t FirstUnreadable(const std::string& log) const;
  // The links call these.
  void PeerConnected(const std::string& peer);
  void PeerDisconnected(const std::string& peer);
  void Receive(const std::string& peer, const std::string& log, Holding holding);

  // Returns which documents of the log are not whole here, and how far that was checked.
  DocumentsHere Documents(const std::string& log) const;
  // Waits some seconds at most until the ledger has read the records up to `index`.
  void AwaitChecked(const std::string& log, uint64_t index) const;
  PeerHoldings HoldingsOfPeers(
      const std::string& log) const;  // what the other nodes said about its documents

  // The documents that neither this node nor a linked one has whole, ascending. What `primary` has
  // not reported on yet, it has. There are none while anything of the log is damaged here.
  std::vector<uint64_t> HeldNowhere(const std::string& log, const std::string& primary) const;

  // Returns the logs whose documents lack chunks here, sorted by name.
  std::vector<std::string> Lacking() const;
  // Returns up to `max` missing chunks of the log, except those returned within `ask_again_ms`.
  std::vector<Digest> NextMissing(const std::string& log, size_t max);
  // Notes that so many bytes of chunks have come from another node.
  void NoteFetched(const std::string& log, uint64_t bytes);
  Filling FillingOf(const std::string& log) const;

 private:
  struct Log {
    Ledger ledger;
    uint64_t saved_to = 0;          // the last record whose step was made durable
    SharedHolding sent;             // the last report
    std::set<std::string> sent_to;  // linked peers that have `sent`, or do not need it
    int64_t send_at_ms = 0;         // when the next report may be sent
    bool doubted = false;
    std::shared_ptr<const std::set<std::string>> damaged;
    std::shared_ptr<const std::map<uint64_t, std::string>> erased;
    std::shared_ptr<const std::set<uint64_t>> agreed;
    uint64_t ordered_to = 0;
    std::vector<std::string> cancelled;
    uint64_t cuts = 0;  // how often the ledger has gone back
    CopyPace pace;
  };

  // Reads some records for the log's backlog. False: none was needed, or the log has changed.
  bool ReadForBacklog(const std::string& log);
  void UpdateBacklogs();
  void SendDueHoldings();
  RecordsHere LedgerFacts(const std::string& log) const;  // without the facts about the log's end
  BlobStore::KeepNeededFn KeepNeededAfter(const std::string& log, uint64_t ledger_to) const;
  Status Take(const std::string& log, LedgerStep step) REQUIRES(stepping_);
  void SendHolding(const std::string& log, size_t logs_lacking);

  const LedgersOptions options_;
  Engine* const engine_;
  BlobStore* const blobs_;

  Mutex stepping_;  // held while a saved ledger changes; taken before mutex_
  mutable Mutex mutex_;
  mutable CondVar stepped_;
  std::map<std::string, Log> logs_ GUARDED_BY(mutex_);
  // What was said about logs that this node does not hold yet, by peer and by log.
  std::map<std::string, std::map<std::string, Holding>> early_ GUARDED_BY(mutex_);
  std::set<std::string> linked_ GUARDED_BY(mutex_);
  std::set<std::string> giving_way_ GUARDED_BY(mutex_);
  EventLoop thread_{"kembar-ledgers"};  // the last member, so that it stops first
};

}  // namespace kembar

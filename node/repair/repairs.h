// SPDX-License-Identifier: Apache-2.0
// repairs.h — repairs the corruption that was found on this node's disk.
//
//   1. The stores note what a reader, a compaction or the scrub could not read. Twice a minute,
//      this class also looks for files that are gone or too short, which needs no reading.
//   2. A damaged file is rescued (node/store/rescue.h). That turns its bad blocks into gaps.
//   3. A RecordRepairer (replicator/core/record_repairer.h) fills a gap with records of another
//      node. A damaged chunk counts as missing, and comes like any other. The index is made again.
//
// Meanwhile it knows what is damaged, and of which packages; finding these is called *naming*. It
// keeps the damaged ranges in the file DATA/damage, and tells the other nodes of the log.
//
// Thread-safety: every method from any thread; Start and Stop by one.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "node/chunks/blob_store.h"
#include "node/content/ledgers.h"
#include "node/engine/engine.h"
#include "node/service/mutex.h"
#include "node/service/workers.h"
#include "node/store/rocks_store.h"
#include "replicator/core/record_repairer.h"
#include "replicator/health/evidence/damage.h"

namespace kembar {

using RepairMessage = std::variant<DamageReport, RecordRepairRequest, RecordRepairAnswer>;
inline constexpr char kScrubFile[] = "/scrub";   // in the data directory
inline constexpr size_t kReportedPackagesMax = 200;
// An answer ends with the frame that reaches this size. Records wait behind it on the link.
inline constexpr size_t kRepairAnswerBytes = size_t{64} << 10;

struct RepairsOptions {
  std::string dir;  // the data directory
  // Hands a message to the link layer; must not block. It is dropped if the peer is not linked.
  std::function<void(const std::string& peer, const std::string& log, RepairMessage)> send;
  // Makes the folds read a log again.
  std::function<void(const std::string& log)> reread;
};

class Repairs {
 public:
  // The stores, `engine` and `ledgers` must outlive this object.
  Repairs(RepairsOptions options, Engine* engine, RocksStore* store, BlobStore* blobs,
          DocumentLedgers* ledgers)
      : options_(std::move(options)),
        engine_(engine),
        store_(store),
        blobs_(blobs),
        ledgers_(ledgers) {}
  ~Repairs() { Stop(); }

  // The engine and the ledgers must run. What was known before is known again when this returns.
  void Start();
  void Stop();

  // The links call these.
  void PeerConnected(const std::string& peer);
  void PeerDisconnected(const std::string& peer);
  void Receive(const std::string& peer, const std::string& log, RepairMessage message);
  // The scrub calls this with records that have failed its check.
  void Suspect(const std::string& log, const IndexRanges& records);

  // The scrub calls this in each pass. It writes the file DATA/damage again if that is damaged.
  void CheckOwnFile();
  // For `verify`: reads all files from the disk at full speed. kCorrupt names one that is damaged,
  // or one that was repaired since the last call.
  Status CheckFiles();

  LogDamage DamageOf(const std::string& log) const;
  IndexRanges LostRecords(const std::string& log) const;
  // The records of which the index does not even know the items, because they could not be read.
  Result<IndexRanges::Map> Unindexed(const std::string& log) const {
    return store_->Unindexed(log);
  }
  // See CatchUpReader::IsLostFn.
  bool IsLost(const std::string& peer, const std::string& log, uint64_t index) const;
  std::string files() const;  // the damaged files that are not repaired yet; empty: none
  // How often this directory had damage, after which all its files were looked at again.
  uint64_t count() const { return shown_count_; }

 private:
  // A log that has damage, or had some recently.
  struct Log {
    Log(const std::string& log, const LogStore* store) : repairer(log, store) {}
    RecordRepairer repairer;
    IndexRanges documents;  // the records of documents that have a damaged chunk
    IndexRanges named_records, named_documents;  // what `packages` was found for
    std::set<std::string> packages;
    bool unnamed = false;  // the index does not know some of the records
    int64_t name_at_ms = 0;
    bool rename = false;  // the index has learnt more
    bool reread = false;  // the index and the folds may lack records that are readable now
  };
  struct Shown {
    DamageReport report;
    IndexRanges records;
  };

  std::array<DatabaseRescue*, 3> Databases() const;
  // These run on the thread of `thread_`.
  Log& LogOf(const std::string& log);
  void Load();
  void Turn();
  void CheckSizes();
  Status RescueFiles();
  bool BuildIndex();  // true: it has more to do
  void TakeGapsOfIndex();
  Status Survey();
  Status TakeSuspects();
  Status FindDocuments();
  Status RepairRecords(const std::string& name, Log* log);
  Status Name(const std::string& name, Log* log);
  void OnAnswer(const std::string& peer, const std::string& name, const RecordRepairAnswer& answer);
  void Publish();
  DamageReport ReportOf(const std::string& name, const Log& log);
  void SendReports();
  Status Save();
  void Note(const Status& status);
  // The linked nodes of a log that can help to repair it.
  std::vector<std::string> PeersOf(const ReplicaStatus& status) const;

  const RepairsOptions options_;
  Engine* const engine_;
  RocksStore* const store_;
  BlobStore* const blobs_;
  DocumentLedgers* const ledgers_;
  std::atomic<bool> stopping_ = false;
  std::atomic<bool> must_survey_ = false;  // DATA/damage was lost, so all records must be read
  std::atomic<uint64_t> count_ = 0, shown_count_ = 0;

  // Only the thread of `thread_` uses these.
  std::map<std::string, Log> logs_;
  std::string saved_;   // the text of the file
  std::string failed_;  // the error that was logged last
  std::map<std::string, DamageReport> reported_;
  std::set<std::string> gaps_unknown_;  // logs whose index has not told its gaps yet
  int64_t report_at_ms_ = 0;
  int64_t documents_at_ms_ = 0;
  uint64_t failed_checks_ = 0;
  PackId sized_to_;  // the cursor of a pass of CheckSizes
  int64_t sizes_at_ms_ = 0;
  uint64_t count_before_sizes_ = 0;
  bool has_evidence_ = true;  // copies of damaged files may be on the disk

  mutable Mutex mutex_;
  std::set<std::string> connected_ GUARDED_BY(mutex_);
  std::map<std::string, Shown> shown_ GUARDED_BY(mutex_);
  std::map<std::string, std::map<std::string, DamageReport>> heard_ GUARDED_BY(mutex_);  // by log
  // Each log and peer has at most one request that waits for its answer here.
  std::set<std::pair<std::string, std::string>> answering_ GUARDED_BY(mutex_);
  Workers answers_{"kembar-mend", 1};
  EventLoop thread_{"kembar-repairs"};
};

}  // namespace kembar

// SPDX-License-Identifier: Apache-2.0
// erasure_runner.h — the thread that carries out the erasures of all logs of a node, and its file
// DATA/checkpoints/releases. The decisions are in replicator/erasure/coordinator.h.
//
// It is a fold only to hear of the records that concern erasures. So a log without an open order
// costs nothing.
//
// Thread-safety: every method from any thread; Start and Stop by one.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "node/content/ledgers.h"
#include "node/signing/checksummed_lines.h"
#include "node/signing/notary.h"
#include "replicator/erasure/coordinator.h"

namespace kembar {

struct ErasureRunnerOptions {
  std::string data;  // the data directory
  std::string node;  // this node's name
  std::function<int64_t()> wait_s = {};
};

class ErasureRunner final : public Fold {
 public:
  // The pointers must outlive this object.
  ErasureRunner(ErasureRunnerOptions options, Engine* engine, BlobStore* blobs,
                DocumentLedgers* ledgers, CheckpointNotary* notary);
  ~ErasureRunner() override;

  // Call it after the ledgers and the notary have started, and before the follower and the links.
  // No fault of the file keeps the node from starting.
  void Start();
  void Stop();

  // The methods of Fold.
  Applied applied(const std::string& log) const override;
  Status Apply(const std::string& log, std::span<const RecordView> records,
               const Applied& end) override;
  Status Rewind(const std::string& log, const Applied& committed) override;
  Status Forget(const std::string& log) override;

  // Runs `call` with the coordinator of this log, which does nothing else meanwhile.
  Status With(const std::string& log, const std::function<Status(ErasureCoordinator*)>& call);
  // Returns when the ledger has read what is committed now, or after a few seconds.
  void AwaitLedger(const std::string& log);
  std::vector<Alarm> AlarmsOf(const std::string& log) const;  // it does not block
  bool IsDue(const std::string& log) const;                   // as in ErasureNews::due
  int64_t wait_s() const { return options_.wait_s(); }

 private:
  class Host;
  struct Log {
    std::shared_ptr<Host> host;
    Applied applied;
    bool changed = true;  // records that may concern erasures have come since the last poll
    bool busy = true;     // as the coordinator has said; it is then polled at each turn
    std::vector<Alarm> alarms;
    bool due = false;  // the wait of an order is over, and its contents are still here
  };

  Log& LogOf(const std::string& log) REQUIRES(mutex_);
  void Turn();
  Status Save(const std::string& name, std::string value);

  const ErasureRunnerOptions options_;
  Engine* const engine_;
  BlobStore* const blobs_;
  DocumentLedgers* const ledgers_;
  CheckpointNotary* const notary_;

  Mutex file_mutex_;
  ChecksummedMap file_ GUARDED_BY(file_mutex_);
  Status unreadable_ GUARDED_BY(file_mutex_);  // not OK: the file must not be written
  // Damage to the file voids this node's signatures of erasure orders. The first write removes the
  // signs of damage, so while this is set, Save does not write, and Start writes all at once.
  bool voiding_ GUARDED_BY(file_mutex_) = false;

  mutable Mutex mutex_;  // nobody waits for anything while he holds it
  CondVar never_;        // nobody notifies it: AwaitLedger pauses on it
  std::map<std::string, Log> logs_ GUARDED_BY(mutex_);
  EventLoop thread_{"kembar-release"};  // the last member, so that it stops first
};

}  // namespace kembar

// SPDX-License-Identifier: Apache-2.0
// node.h — one simulated node: the Pump of kembard (replicator/core/pump.h) with a disk in memory,
// in virtual time. It does what node/engine does with threads: turns of events, writes in groups,
// reads beside them.
//
// What can happen to it: crash at any time, with the group that was being written kept or lost;
// restart; a pause (SIGSTOP) after which everything arrives at once; a new empty disk, an old disk,
// a full disk, a failed write, a slow disk; a wall clock that jumps, and clocks that run at
// different speeds.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "replicator/core/pump.h"
#include "tests/sim/truth.h"

namespace kembar::sim {

class World;

class Node final : public PumpOwner {
 public:
  Node(World* world, std::string name);

  void Start();  // from what its disk holds; no-op when it is up
  // The process dies. The first `keep` unsynced writes happen to be on the disk.
  void Crash(size_t keep);
  void Wipe();  // only while it is down
  // Makes an image of what is durable now, over the one before. None is made of a corrupt disk:
  // that fault ends when somebody has found it.
  void SaveDisk();
  void RestoreDisk();  // puts it back; only while it is down
  bool has_saved() const { return saved_ != nullptr; }
  // Whether the node reigned somewhere when the image was made, and will think so again.
  bool saved_reigns() const { return saved_reigns_; }
  bool saved_alone() const { return saved_alone_; }  // as a primary that needs no mirror
  void Pause();
  void Resume();

  // Events are lost when the node is down, and wait while it is paused.
  void Post(Event event, const std::string& log = kLog);
  void PostConnection(const std::string& peer, bool connected);
  void PostDiskFull(bool full);
  void PostCallerWaits(const std::string& log);
  // Asks for the status, as the Admin service does.
  void PostQuery(std::function<void(const ReplicaStatus&)> answer, const std::string& log = kLog);

  bool up() const { return pump_ != nullptr; }
  bool paused() const { return paused_; }
  bool stopped() const { return stopped_; }  // fail-stop after a failed write
  const std::string& name() const { return name_; }
  MemoryStore& store() { return store_; }
  size_t unsynced() const { return store_.unsynced(); }
  bool is_primary(const std::string& log = kLog) const {
    return up() && pump_->Find(log)->is_primary();
  }
  uint64_t incarnation() const { return incarnation_; }
  ReplicaStatus status(const std::string& log = kLog) const {
    return pump_->Find(log)->status(now());
  }

  // The contents of documents are gone, and come back from other sites until then.
  void LoseDocuments(int64_t until_us) { documents_from_us_ = until_us; }
  bool has_documents() const;
  // A bit of a stored record flips. False: there is no such record.
  bool CorruptRecord(const std::string& log, uint64_t index) {
    saved_ = nullptr;  // the image shares the record
    corrupt_ = store_.CorruptFrame(log, index);
    return corrupt_;
  }

  void set_slow_disk(bool slow) { slow_disk_ = slow; }
  void set_clock(int64_t wall_offset_us);
  int64_t wall_offset_us() const { return wall_offset_us_; }
  int64_t wall_us() const { return now().wall_us; }
  void set_drift(int64_t per_mille) { drift_per_mille_ = per_mille; }  // before Start
  void set_clients_cut(bool cut) { clients_cut_ = cut; }
  bool clients_cut() const { return clients_cut_; }

 private:
  struct Shown {  // what was last told to the checkers and the trace, of one log
    uint64_t commit = 0;
    bool primary = false;
    std::string state;
  };

  Now now() const;
  void Enqueue(std::function<void()> item);
  void PlanTurn();
  void Turn();
  void PlanTick();
  void Take(const std::string& log, Event event);
  void Observe(const std::string& log);
  void ShowStatus(const std::string& log);
  void ReadSomething(const std::string& log, uint64_t commit);
  // Runs `action` later unless the process has ended by then.
  void Later(int64_t delay_us, std::function<void()> action);

  // From the pump.
  void OnSend(const std::string& log, Send send) override;
  void OnWrites(std::vector<LogWrite> writes) override;
  void OnRead(const std::string& log, ReadAndSend order) override;
  void OnReply(const std::string& log, const Reply& reply) override;
  void OnCommit(const std::string& log, uint64_t commit_index, uint64_t local_index) override;

  void PlanDisk();
  void WriteGroup();
  void SyncGroup();
  void Report(const Status& status);

  World* const world_;
  const std::string name_;
  MemoryStore store_;
  std::unique_ptr<Pump> pump_;  // null while the node is down
  std::shared_ptr<const MemoryStore::Image> saved_;
  bool saved_reigns_ = false;
  bool saved_alone_ = false;
  bool corrupt_ = false;
  bool went_back_ = false;  // an old disk was put back
  uint64_t incarnation_ = 0;
  std::deque<std::function<void()>> inbox_;
  bool turn_planned_ = false;
  bool ticked_ = false;
  bool paused_ = false;
  int64_t woke_us_ = -60'000'000;
  bool stopped_ = false;
  bool slow_disk_ = false;
  bool clients_cut_ = false;
  WriteQueue queue_;
  std::vector<LogWrite> writing_;  // given to the store, not yet synced
  bool disk_planned_ = false;
  int64_t documents_from_us_ = 0;
  int64_t wall_offset_us_ = 0;
  int64_t drift_per_mille_ = 0;
  std::map<std::string, Shown> shown_;
};

}  // namespace kembar::sim

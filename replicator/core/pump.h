// SPDX-License-Identifier: Apache-2.0
// pump.h — drives all replicas of one node: it dispatches events to them, and carries out their
// actions in the right order. kembard runs it on a thread of its own (node/engine), and the
// simulator in virtual time (tests/sim).
//
// A turn: Step for each event that waits, then Finish. Finish gives everything that the turn has
// decided to the owner:
//   Send           a message for a link. It may be dropped there.
//   Write          writes of several logs. They go through a WriteQueue to Store::Write; then the
//                  owner calls Written with the results of FinishGroup, in the same order.
//   ReadAndSend    a read for a mirror that catches up. The owner calls ReadForPeer, sends the
//                  message, and steps the ReadDone. It may take long and does not hold up the rest.
//   Reply          an answer to whoever waits for this ticket.
//
// Thread-safety: none; owned by one thread. The owner's functions must not call the pump.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "replicator/core/catch_up_turns.h"
#include "replicator/core/invariants.h"
#include "replicator/core/replica.h"
#include "replicator/core/write_queue.h"

namespace kembar {

class PumpOwner {
 public:
  virtual ~PumpOwner() = default;
  virtual void OnSend(const std::string& log, Send send) = 0;
  virtual void OnWrites(std::vector<LogWrite> writes) = 0;
  virtual void OnRead(const std::string& log, ReadAndSend order) = 0;
  virtual void OnReply(const std::string& log, const Reply& reply) = 0;
  // Is called before the replies for these records, so that a client can read what it appended.
  virtual void OnCommit(const std::string& log, uint64_t commit_index, uint64_t local_index) = 0;
};

// The result of a ReadAndSend: the message with the records, unless the read failed.
struct PeerRead {
  ReadDone done;
  Entries entries;  // its batch is null after a failure
};
PeerRead ReadForPeer(const Store& store, const std::string& log, ReadAndSend order);

class Pump {
 public:
  // `replica` applies to every log; the pump fills in the log's name. `store` and `owner` outlive
  // the pump, which only reads the store. `check_invariants`: check after every step, for tests.
  Pump(ReplicaOptions replica, const Store* store, PumpOwner* owner, bool check_invariants);

  // Opens a log that the store holds, or that a primary wants to mirror here.
  Status Open(const std::string& log, Now now);
  // Creates a log that is not open. When it is refused, nothing is left of it, and no Reply comes.
  Status Create(const std::string& log, CreateLog order, Now now);

  // Removes an open log and all its data in the store. Unless this returns an error, a Reply
  // follows when the removal is durable. Call it directly after Finish.
  Status Remove(const std::string& log, const RemoveLog& order, Now now);

  // Passes an event to an open log. If the log is not open, the event is dropped.
  void Step(const std::string& log, Event event, Now now);
  void Written(std::vector<WriteResult> results, Now now);
  void SetConnected(const std::string& peer, bool connected, Now now);
  void NoteProtocol(const PeerProtocol& seen, Now now);
  void NoteLinkBusy(const LinkBusy& busy, Now now);
  // Sets the reason why each log refuses new records. `all` applies to the logs that are not in
  // `logs`. An empty reason means that the log accepts records.
  void SetRefused(DiskSpace all, std::map<std::string, DiskSpace> logs, Now now);
  const DiskSpace& SpaceOf(const std::string& log) const;
  // Passes a Tick to the logs that are due. They take turns, so that many logs do not send
  // their heartbeats at once.
  void Tick(Now now);
  // When to call Tick again, in monotonic time; INT64_MAX while no log is open.
  int64_t next_tick_ms() const;

  void Finish(Now now);
  // Commit indices are written lazily. A node that stops writes these last, so that it knows them
  // again without a primary.
  std::vector<LogWrite> LastWrites() const;

  const Replica* Find(const std::string& log) const;

 private:
  struct Slot {
    std::string log;
    Replica replica;
    bool touched = false;                               // stepped in this turn
    std::multimap<int64_t, Slot*>::iterator tick = {};  // this slot's entry in ticks_
    std::pair<uint64_t, uint64_t> shown = {};           // what OnCommit was last told
    Invariants invariants;
    std::deque<size_t> unwritten = {};  // the bytes of each write that is not reported yet
  };

  Result<std::unique_ptr<Slot>> MakeSlot(const std::string& log, Now now) const;
  void Add(std::unique_ptr<Slot> slot, Now now);
  void Touch(Slot* slot);
  void MoveTick(Slot* slot, int64_t when_ms);
  void StepSlot(Slot* slot, Event event, Now now);

  const ReplicaOptions options_;
  const Store* const store_;
  PumpOwner* const owner_;
  const bool check_invariants_;
  const int64_t tick_ms_;

  std::map<std::string, std::unique_ptr<Slot>> slots_;
  std::map<std::string, Ticket> removing_;  // logs whose removal is not durable yet
  // The slots that Finish must flush, each once (Slot::touched). So idle logs cost a turn nothing.
  std::vector<Slot*> touched_;
  std::multimap<int64_t, Slot*> ticks_;  // a timer queue, with exactly one entry for each slot
  int64_t ticked_ms_ = 0;
  std::set<std::string> connected_;
  std::map<std::string, uint32_t> protocols_;
  CatchUpTurns turns_;
  uint64_t unwritten_bytes_ = 0;  // of all slots
  DiskSpace all_refused_;
  std::map<std::string, DiskSpace> refused_;
};

}  // namespace kembar

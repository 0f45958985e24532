// SPDX-License-Identifier: Apache-2.0
// replica.h — one node's part in one log: append, replicate, commit, fence, promote, step down,
// rejoin. A deterministic state machine: the same events give the same actions. It does no I/O,
// starts no thread and reads no clock.
//
// Use: Step for each event, then Flush once when no event is waiting (this forms groups: all
// appends of a turn become one batch), and carry the actions out in order. Pump (pump.h) does this
// for all logs of a node, in kembard and in the simulator.
//
// Writes are asynchronous: after each Persist the owner reports Persisted, in the order of the
// Persists. A message or reply that depends on a write is an action only after that report.
//
// Thread-safety: none; owned and stepped by one thread.
//
// Protocol: docs/internals/protocol.md. An epoch begins as in vertical Paxos (Lamport, Malkhi, Zhou
// 2009), with the operator's tool or the primary itself as proposer; replication follows Raft's log
// matching (Ongaro 2014, section 3.5), with a Merkle root (RFC 6962) in place of the previous
// entry's term.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "replicator/base/cause.h"
#include "replicator/core/events.h"
#include "replicator/core/progress.h"
#include "replicator/core/spare_used.h"
#include "replicator/log/merkle.h"

namespace kembar {

// ---- What a replica shows ----------------------------------------------------------------------

enum class Role : uint8_t { kMirror, kPrimary };
enum class LogState : uint8_t { kProtected, kCatchingUp, kStalled, kSolo, kNoPrimary };
std::string_view LogStateName(LogState state);  // "protected", "catching-up" …

struct PeerStatus {
  std::string name;
  std::string address;
  bool member = false;  // its acknowledgements count
  bool connected = false;
  uint64_t durable_index = 0;  // what it last acknowledged, with a verified root
  uint64_t commit_index = 0;
  int64_t in_sync_ms_ago = -1;  // the time since it was last in sync; -1: never with this primary
  int64_t contact_ms_ago = -1;
  // Bytes that the peer does not hold yet. This is exact for records that are still in memory here.
  // For older ones it is estimated from the average record written or read since this node started.
  uint64_t lag_bytes = 0;
  std::string trouble;       // what is wrong with it, such as a divergence; empty: nothing
  Cause trouble_cause = {};  // kNoSpace: it only lacks disk space, and goes on when it has some
};

struct ReplicaStatus {
  Role role = Role::kMirror;
  LogState state = LogState::kNoPrimary;
  bool runs_ahead = false;  // see sight.h
  uint64_t directory = 0;   // identity of this node's data directory
  uint64_t epoch = 0;
  std::string primary;  // empty: none known
  std::string primary_address;
  uint64_t last_index = 0;
  uint64_t durable_index = 0;
  uint64_t commit_index = 0;
  uint64_t ahead_to = 0;  // how far it has run ahead; it counts if it is above the commit index
  Digest durable_root{};
  uint64_t primary_last_index = 0;  // at a mirror: the last index that the primary stated
  int64_t primary_contact_ms_ago = -1;
  bool news_wait = false;  // at a mirror: what the primary has stated since is queued on the link
  int64_t in_sync_ms_ago = -1;  // at a mirror: the time since it was last in sync
  ControlState control;
  uint64_t control_index = 0;
  EpochHistory history;
  HardState hard;
  bool paused = false;
  size_t source_names = 0;  // how many sources have appended to the log
  std::string trouble;
  Cause trouble_cause = {};       // as in PeerStatus
  std::vector<PeerStatus> peers;  // empty at a mirror

  uint64_t local_index() const { return std::max(commit_index, ahead_to); }
  uint64_t IndexFor(Sight sight) const {
    return sight == Sight::kLocal ? local_index() : commit_index;
  }
};

inline constexpr int64_t kDefaultHeartbeatMs = 200;
inline constexpr int64_t kDefaultSilenceMs = 2'000;

struct ReplicaOptions {
  std::string log;
  std::string self;     // this node's name
  std::string address;  // where clients reach this node; sent to mirrors
  int64_t heartbeat_ms = kDefaultHeartbeatMs;
  int64_t silence_ms = kDefaultSilenceMs;  // a peer that is silent this long counts as gone
  size_t batch_bytes_max = kBatchFullBytes;
  size_t window_bytes = size_t{8} << 20;        // how much a peer may have unacknowledged
  size_t tail_bytes = size_t{16} << 20;         // how much of the log stays in memory
  size_t pending_bytes_max = size_t{64} << 20;  // the limit for uncommitted appends
  size_t read_bytes = size_t{512} << 10;        // the size of one catch-up message
  int64_t resend_ms = 5'000;    // send again when nothing was acknowledged for this time
  size_t sources_max = 10'000;  // a primary refuses a new source when the log has this many
  // A primary runs ahead when a needed mirror has been silent for this time. An agent gives its
  // session up after 20 s.
  int64_t ahead_after_ms = 10'000;
  int64_t unpromised_after_ms = 60'000;  // the same for a primary that has restarted

  // The interval between the ticks, and so between the heartbeats, of an idle log. These are most
  // of the packets on an idle link. So they may be rarer than three in `silence_ms`, as long as one
  // may be late by two of TCP's timeouts on a good link, and they spare the link its pings.
  int64_t rest_ms() const {
    constexpr int64_t kLateMs = 1'100, kBelowPingMs = 900;
    return std::max({heartbeat_ms, silence_ms / 3, std::min(silence_ms - kLateMs, kBelowPingMs)});
  }
};

class Replica {
 public:
  // `store` outlives the replica, which asks it for Merkle roots and positions only.
  Replica(ReplicaOptions options, const Store* store, Recovered recovered, Now now);

  void Step(Event event, Now now);
  // Ends a turn: forms the batch of the appends since the last Flush, and ships what can be
  // shipped. Returns all actions of the turn.
  Actions Flush(Now now);
  // Replaces everything that is derived from records by what the store recovered after a
  // truncation.
  void Reload(Recovered recovered);

  // Returns OK if the log may be removed from this node, and otherwise the reason.
  Status CheckRemove(const RemoveLog& order, Now now) const;

  ReplicaStatus status(Now now) const;
  uint64_t last_index() const { return last_index_; }
  uint64_t commit_index() const { return commit_index_; }
  uint64_t local_index() const;  // see sight.h; it falls when this node is deposed
  // The record for whose commit this append waits; 0: it does not wait, or that is not durable
  // here.
  uint64_t DurableIndexOf(Ticket ticket) const;
  bool is_primary() const { return primary_.has_value(); }
  // Whether the log is idle and every mirror knows that. Until the next event, one tick in every
  // ReplicaOptions::rest_ms is then enough.
  bool Rests(Now now) const;
  // The stored hard state with today's commit index, if that is higher and no write is under way.
  std::optional<HardState> WithUnwrittenCommit() const;
  // Whether `node` is unknown to this log. A node that an operator has named in a fence is known.
  bool IsStranger(const std::string& node) const;

 private:
  friend class Invariants;

  // The work that is done when a write becomes durable.
  struct PendingWrite {
    uint64_t last_index = 0;  // the last index of the write's batch; 0: it has no batch
    Digest root{};
    uint64_t ack_epoch = 0;  // a mirror acknowledges to the primary of this epoch; 0: to nobody
    bool reloads = false;    // the write contains a truncation
    uint64_t promised_epoch = 0;  // the promise that becomes durable with this write
    std::optional<Reply> reply;
    std::optional<Event> again;   // step this event (once more) when durable
    std::shared_ptr<void> claim;  // counts the records' memory; see Entries::claim
  };

  // One other node of the log, as the primary sees it.
  struct Peer {
    std::string name;
    bool connected = false;
    uint64_t directory = 0;    // the identity of its data directory, as it last said
    bool contradicts = false;  // it has committed records that differ from ours
    uint64_t commit = 0;       // the commit index that the peer last stated
    int64_t contact_ms = -1;
    int64_t refused_ms = -1;  // when it last refused us
    int64_t fenced_ms = -1;  // since when it refuses us because it promised a later epoch
    std::string trouble;
    Progress progress;
    std::string no_space = {}, no_contents = {};  // as in its last Position
    Cause trouble_cause = {};                     // as in PeerStatus

    void SetTrouble(std::string text, Cause cause = Cause::kNone) {
      trouble = std::move(text);
      trouble_cause = cause;
    }
  };

  struct Waiter {
    Ticket ticket = 0;
    std::shared_ptr<const AppendRequest> repeated;  // set if the request's position is already used
    size_t bytes = 0;
    Sight sight = Sight::kCommitted;
  };
  using Waiters = std::multimap<uint64_t, Waiter>;  // by the index that must be reached

  // Everything that belongs to being primary. Stepping down drops it as a whole.
  struct Primary {
    uint64_t epoch = 0;
    uint64_t start = 0;  // index of the epoch's first record
    std::map<std::string, Peer> peers;
    Waiters waiters, local_waiters;  // for the commit index, and for the local index
    bool runs_ahead = false;
    size_t waiting_bytes = 0;
    FrameBatch turn;  // the frames since the last CloseTurn, which sets the root
    std::vector<merkle::Node> turn_nodes;  // the nodes of the tree that these frames complete
    // The latest batches. They are sent to mirrors without reading the disk.
    std::deque<SharedBatch> tail;
    size_t tail_bytes = 0;
    uint64_t next_seq = 1;
    int64_t last_heartbeat_ms = 0;
    uint64_t announced_commit = 0;  // the commit index in that heartbeat
    int64_t paused_until_ms = 0;
    int64_t enough_mirrors_ms = 0;  // last time that the required mirrors were in sync
  };

  struct Link {
    int64_t late_ms = 0;  // see Received
    LinkBusy busy;
  };

  // The primary that a mirror follows, and what it has said.
  struct Following {
    uint64_t epoch = 0;  // 0: the mirror follows nobody
    std::string primary;
    std::string address;
    int64_t contact_ms = -1;
    int64_t in_sync_ms = -1;  // when this mirror last held all that the primary had
    uint64_t last_index = 0;
    uint64_t verified_index = 0;  // up to here the log is known to equal the primary's
  };

  // This node's next epoch, for which it first needs the mirrors' promises: after a restart, or
  // when the configuration changes. Until the epoch begins, this node accepts no appends.
  struct Asking {
    PromoteRequest order;
    int64_t since_ms = 0;
    int64_t until_ms = INT64_MAX;  // at this time it gives up and keeps its configuration
    std::set<std::string> promised;
  };

  // replica.cc
  void PersistHard(PendingWrite then);
  void PersistWrite(LogWrite write, PendingWrite then);
  void OnConnection(const std::string& peer, bool connected);
  void OnLinkBusy(LinkBusy busy);
  void OnPersisted(const Persisted& event);
  void Stop(const Status& why);
  void ApplyRecord(std::string_view frame, const RecordView& record);
  Status LearnPositions();
  void SetCommit(uint64_t limit);
  std::optional<Digest> OwnRoot(uint64_t index) const;
  void OnMessage(const Received& received);
  void OnTick();
  Witness MakeWitness() const;
  bool IsRecent(const std::string& peer, int64_t time_ms, Now now) const;
  int64_t HeardMs(const std::string& peer, int64_t contact_ms, Now now) const;
  bool Hears(const std::string& peer, int64_t contact_ms, Now now) const;
  void SendTo(const std::string& peer, Message message);
  void AnswerIfFailed(Ticket ticket, Status status);

  // replica_primary.cc
  Status OnAppend(AppendRequest* request);
  Status CheckPrimary() const;
  Status CheckAppend(const AppendRequest& request) const;
  void AddRecords(std::vector<Record> records);
  void CloseTurn();
  void WaitForCommit(uint64_t index, Waiter waiter);
  void AnswerUpTo(uint64_t reached, Waiters* waiters);
  void FailWaiters(const Status& why);
  void AdvanceCommit();
  uint64_t HeldByQuorum() const;
  bool Counts(const Peer& peer) const;
  bool Contradicted() const;
  bool InSync(const Peer& peer, Now now) const;  // the peer is linked and holds all we have
  uint32_t MirrorsInSync(Now now) const;
  LogState PrimaryState(Now now) const;

  // replica_ahead.cc
  bool MayRunAhead() const;
  bool LacksMirror() const;
  void ReviewRunningAhead();
  void AdvanceLocalIndex();
  void OnCallerWaits();

  // replica_peers.cc
  Peer* FindPeer(const std::string& name);
  Progress::Snapshot At() const;
  void BeginReplicating(Peer* peer, uint64_t match);
  uint64_t CommonWith(const Position& position, uint64_t last, uint64_t its_last) const;
  Heartbeat MakeHeartbeat(uint64_t epoch, uint64_t probe_index) const;
  void SendHeartbeat(Peer* peer);
  void OnPosition(const std::string& from, const Position& position);
  void OnProbeAnswer(Peer* peer, const Position& position);
  void Probe(Peer* peer, uint64_t index);
  void SearchOn(Peer* peer);
  void OnAck(Peer* peer, uint64_t durable_index, const Digest& root);
  void OnRefusal(const std::string& from, const Refusal& refusal);
  void OnReadDone(const ReadDone& done);
  void Ship(Peer* peer);
  SharedBatch FindInTail(uint64_t first_index) const;
  void TrimTail();
  uint64_t LagBytes(uint64_t match) const;

  // replica_epoch.cc
  void BeginEpoch(PromoteRequest order);
  void Yield(const Msg& why);
  void SyncPeers();
  PromoteRequest NextOwnEpoch(std::string reason, std::string actor = "automatic") const;
  Status Change(PromoteRequest order);
  void Outbid(Peer* peer, const Refusal& refusal);
  QuorumJudgement JudgeOwn(const std::set<std::string>& promised) const;
  void ReviewMembership();
  void TickPrimary();

  // replica_asking.cc
  void Resume();
  void AskFor(PromoteRequest order, int64_t for_ms);
  void Ask();
  void OnPromise(const std::string& from, const Position& position);
  void OnRefusedPromise(const std::string& from, const Refusal& refusal);
  void RaiseAsked(uint64_t epoch);
  void BeginIfPromised();
  void OnFetch(const std::string& from, const Fetch& fetch);

  // replica_mirror.cc
  struct Sender {
    uint64_t epoch;
    const std::string& primary;
    const std::string& log_uuid;
  };
  void Refuse(const std::string& peer, Refusal::Why why, std::string text, uint64_t index = 0);
  bool Believes(const std::string& from, const Sender& sender);
  bool Follow(const std::string& from, const Sender& sender, const Message& message);
  void OnHeartbeat(const std::string& from, const Heartbeat& heartbeat);
  void OnEntries(const std::string& from, const Entries& entries);
  void AppendEntries(const std::string& from, const Entries& entries);
  void AppendLost(const std::string& from, const Entries& entries);
  void Truncate(uint64_t after, const std::string& origin, PendingWrite then);
  uint64_t MayBeAcknowledged(bool unproven) const;
  void RaiseAlarm(const std::string& text, uint64_t first_differing);
  Position MakePosition(uint64_t seq) const;
  Ack MakeAck() const;
  bool HearsPrimary(Now now) const;
  LogState MirrorState(Now now) const;

  // replica_admin.cc. An order that returns an error has changed nothing, and Step answers it.
  Status OnCreate(CreateLog* order);
  Status OnFence(const FenceRequest& order);
  std::string PromiseText() const;
  void OnPromote(PromoteRequest order);
  Status CheckPromote(const PromoteRequest& order) const;
  Status OnPause(const PauseAppends& order);
  Status OnChangeConfig(ChangeConfig* order);
  Status OnNote(AppendNote* order);
  Status OnRepair(const RepairRequest& order);

  // replica_space.cc
  void OnDiskSpace(DiskSpace space);
  std::string NoSpaceReason() const;
  const Peer* NeededMirrorWithoutSpace() const;  // null: no commit waits for such a mirror
  Status CheckSpace(const AppendRequest& request) const;
  void CountSpace(const AppendRequest& request);  // before its records are added
  uint64_t FreesTo(const Peer& peer) const;
  bool TakeSpace(const Entries& entries);  // false: this mirror must refuse them

  // Constant after construction.
  const ReplicaOptions options_;
  const Store* const store_;
  const uint64_t directory_;  // identity of this node's data directory

  Now now_;          // the time of the current Step or Flush
  Actions actions_;  // what this turn has decided so far

  // Derived from the records; replaced by Reload.
  uint64_t last_index_ = 0;   // the last record in memory; it may not be durable yet
  int64_t last_time_us_ = 0;  // the time of record last_index_
  uint64_t last_batch_end_ = 0;
  merkle::Frontier frontier_;
  EpochHistory history_;
  std::string log_uuid_;
  ControlState control_;
  uint64_t control_index_ = 0;
  // By source: its last position, and the index of its last record.
  std::map<std::string, std::pair<uint64_t, uint64_t>> positions_;
  bool knows_positions_ = true;  // false: they are only those of the records since Reload

  // What is durable, and what is on its way there.
  HardState hard_;
  HardState hard_written_;  // the state that was last handed to a Persist
  int64_t hard_written_ms_ = 0;
  uint64_t durable_promise_ = 0;  // the epoch of the promise that is on disk
  uint64_t durable_index_ = 0;
  Digest durable_root_{};
  uint64_t commit_index_ = 0;
  uint64_t ahead_to_ = 0;             // as in ReplicaStatus
  std::deque<uint64_t> batch_ends_;   // the known ends of batches after commit_index_
  std::deque<PendingWrite> pending_;  // Persists not yet reported, oldest first
  bool recovering_ = false;  // a truncation was ordered, and its Persisted has not come yet

  // The node's situation.
  bool resume_ = true;  // the replica has just started, and must still call Resume
  Status stopped_;      // not OK: a write has failed, and this replica does nothing more
  DiskSpace space_;
  SpareSpaceUsed used_to_free_, used_to_serve_;  // by SpaceUse
  uint64_t frees_to_ = 0;                        // for Entries::frees_to
  std::map<std::string, Link> links_;            // the connected nodes
  std::map<std::string, uint32_t> protocols_;    // as in PeerProtocol
  int64_t mirrors_heard_ms_;                     // when this node last lacked no mirror
  std::string trouble_;
  uint64_t met_records_ = 0;  // records written or read since the start; see LagBytes
  uint64_t met_bytes_ = 0;

  std::optional<Primary> primary_;  // empty: this node is a mirror
  std::optional<Asking> asking_;
  Following following_;  // used only while this node is a mirror
};

}  // namespace kembar

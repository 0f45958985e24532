// SPDX-License-Identifier: Apache-2.0
// engine.h — the threads around the replicas of one node.
//
// An event loop owns all replicas and steps them from one queue. One thread (writer) combines
// the waiting writes of all logs into one Store::Write (group commit), while the next group
// gathers. One thread (reader) reads for mirrors that catch up, so that they do not delay live
// appends. Others only post events here, and are called back. The replicas, and all decisions about
// them, are in Pump (replicator/core/pump.h).
//
// Thread-safety: any thread may call any method except IsStranger. Callbacks run on the loop's
// thread (or on the caller's when the engine is stopping) and must not block.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "node/engine/commits.h"
#include "node/engine/engine_disk.h"
#include "node/service/quotas.h"

namespace kembar {

struct EngineOptions {
  std::string node;     // this node's name
  std::string address;  // where clients reach this node
  // Whether this node may begin to mirror a log that it does not hold, when a peer announces it.
  std::function<bool(const std::string& log, const std::string& peer)> accept_log;
  size_t logs_per_peer_max = 1'000;  // how many logs of one primary this node may mirror
  size_t sources_max = 10'000;       // how many sources may append to one log
  int64_t heartbeat_ms = kDefaultHeartbeatMs;
  int64_t silence_ms = kDefaultSilenceMs;
  size_t queue_max = 65'536;  // limit of waiting events; then appends get kUnavailable
  // The loop on which the engine runs; null: it starts its own. The owner must stop this loop after
  // the engine, and before the engine is destroyed.
  EventLoop* loop = nullptr;
  Quotas* quotas = nullptr;                   // null: what a log writes is not counted
  CatchUpReader::IsLostFn is_lost = nullptr;  // null: no peer is told to leave a gap
};

class Engine final : public CommitTracker, private PumpOwner {
 public:
  using ReplyFn = std::function<void(const Reply&)>;

  // `store` outlives the engine.
  Engine(EngineOptions options, Store* store, SendToPeer send);
  ~Engine() override { Stop(); }

  // Recovers every log in the store and starts the threads.
  Status Start();
  // Refuses new work, finishes what is being written, answers everyone else with kCancelled, and
  // joins the threads.
  void Stop();

  // Sets the request's ticket and returns it. `done` is called exactly once.
  Ticket Append(const std::string& log, AppendRequest request, ReplyFn done);
  // Gives up waiting for an append: `done` gets kTimeout with a text that says what is missing. The
  // record may still be committed; the client retries with the same position.
  void GiveUp(const std::string& log, Ticket ticket);
  // Carries out an operator's order, which is any Event with a ticket. `done` is called once.
  void Order(const std::string& log, Event order, ReplyFn done);

  // Removes a log from this node: see Pump::Remove. Refused while `accept_log` would let another
  // node of the log bring it back.
  void Remove(const std::string& log, RemoveLog order, ReplyFn done);

  void PeerConnected(const std::string& peer) { SetConnected(peer, true); }
  void PeerDisconnected(const std::string& peer) { SetConnected(peer, false); }
  void NoteLinkBusy(LinkBusy busy);
  void NoteProtocol(PeerProtocol seen);
  void NoteCallerWaits(const std::string& log);  // see CallerWaits
  // `late_ms`: see Received.
  void PeerMessage(const std::string& peer, const std::string& log, Message message,
                   int64_t late_ms = 0);
  // Whether this node holds `log`, and `peer` does not belong to it. For the loop's thread only.
  bool IsStranger(const std::string& peer, const std::string& log) const;
  // See Pump::SetRefused.
  void SetRefused(DiskSpace all, std::map<std::string, DiskSpace> logs);

  // The present status of one log, or of all if `log` is empty. kNotFound for an unknown log.
  using Statuses = std::map<std::string, ReplicaStatus>;
  Result<Statuses> ReadStatus(const std::string& log);

  Store* store() const { return store_; }
  const RecentBatches& recent() const { return writer_.recent(); }

  // These count from the start of the program, for the metrics.
  struct Stats {
    uint64_t appended_records = 0, appended_bytes = 0, refused_appends = 0, write_group_logs = 0;
    prometheus::ClientMetric append_seconds;  // histogram: time from request to acknowledgement
    prometheus::ClientMetric write_seconds;   // histogram: the duration of LogStore::Write
    uint64_t catch_up_bytes = 0;
    std::string store_error;  // not empty: the store is closed for writing (fail-stop)
  };
  Stats stats() const;

 private:
  // One piece of work in the queue. The loop's thread calls `run`. If the engine stops before that,
  // it calls `cancelled` instead, unless that is null.
  struct Job {
    std::function<void(Now)> run;
    ReplyFn cancelled;
  };
  // A client that waits for its Reply.
  struct Waiter {
    ReplyFn done;
    int64_t since_us = 0;
    size_t records = 0, bytes = 0;  // the size of an append; 0 for an order
  };

  void Post(std::function<void(Now)> run, ReplyFn cancelled = nullptr);
  void PostOrder(const std::string& log, Event order, Ticket ticket, ReplyFn done);
  void SetConnected(const std::string& peer, bool connected);

  // These run on the loop's thread.
  void Turn();
  Status Begin(const std::string& log, Event order, Now now);  // an append or an operator's order
  Status CheckGone(const std::string& log, Now now) const;
  bool HasSpace(const std::string& log, uint64_t bytes, size_t records);
  Status Join(const std::string& log, const std::string& peer, Now now);
  Result<Statuses> StatusOf(const std::string& log, Now now) const;
  Status WhyWaiting(const std::string& log, Ticket ticket, Now now) const;

  // The pump calls these.
  void OnSend(const std::string& log, Send message) override {
    send_(message.peer, log, std::move(message.message));
  }
  void OnWrites(std::vector<LogWrite> writes) override { writer_.Submit(std::move(writes)); }
  void OnRead(const std::string& log, ReadAndSend order) override { reader_.Submit(log, order); }
  void OnCommit(const std::string& log, uint64_t commit_index, uint64_t local_index) override {
    Publish(log, commit_index, local_index);
  }
  void OnReply(const std::string& log, const Reply& reply) override;

  const EngineOptions options_;
  Store* const store_;
  const SendToPeer send_;

  // Only the loop's thread uses these.
  Pump pump_;
  bool running_ = false;
  uint64_t tick_timer_ = 0;
  int64_t tick_ms_ = INT64_MAX;  // when that timer fires
  std::unordered_map<Ticket, Waiter> waiting_;
  std::vector<std::pair<std::string, Ticket>> given_up_;  // the GiveUp calls of this turn
  std::map<std::string, size_t> logs_of_;  // how many logs this node mirrors of each primary

  // Several threads use these.
  Mutex stop_mutex_;  // held for the whole of Stop
  Mutex mutex_;
  std::vector<Job> jobs_ GUARDED_BY(mutex_);
  bool stopping_ GUARDED_BY(mutex_) = false;
  std::atomic<Ticket> next_ticket_{1};
  std::atomic<uint64_t> appended_records_{0}, appended_bytes_{0}, refused_appends_{0};
  prometheus::Histogram append_seconds_{SecondsBuckets()};

  GroupWriter writer_;
  CatchUpReader reader_;
  std::optional<EventLoop> own_loop_;
  EventLoop* const loop_ = options_.loop ? options_.loop : &own_loop_.emplace("kembar-engine");
};

}  // namespace kembar

// SPDX-License-Identifier: Apache-2.0
// engine.h — the threads around the replicas of one node.
//
// An event loop owns all replicas and steps them from one queue. One thread (writer) combines
// the waiting writes of all logs into one Store::Write (group commit), while the next group
// gathers. One thread (reader) reads for mirrors that catch up, so that they do not delay live
// appends. Others only post events here, and are called back.
//
// Thread-safety: any thread may call any method except IsStranger. Callbacks run on the loop's
// thread (or on the caller's when the engine is stopping) and must not block.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <prometheus/client_metric.h>

#include "node/engine/recent.h"
#include "node/service/workers.h"
#include "replicator/core/replica.h"

namespace kembar {

struct EngineOptions {
  std::string node;     // this node's name
  std::string address;  // where clients reach it
  // Whether this node may begin to mirror a log that it does not hold, when a peer announces it.
  std::function<bool(const std::string& log, const std::string& peer)> accept_log;
  size_t logs_per_peer_max = 1'000;  // how many logs this node mirrors of one primary
  size_t sources_max = 10'000;       // of one log
  int64_t heartbeat_ms = 200;
  int64_t silence_ms = 2'000;
  size_t queue_max = 65'536;  // limit of waiting events; then appends get kUnavailable
  // Stop the loop after the engine, and before the engine is destroyed. Null: the engine has one.
  EventLoop* loop = nullptr;
};

class Engine {
 public:
  // Hands a message to the link layer; must not block. Messages to an unlinked peer are dropped.
  using SendFn = std::function<void(const std::string& peer, const std::string& log, Message)>;
  using ReplyFn = std::function<void(const Reply&)>;

  // `store` outlives the engine.
  Engine(EngineOptions options, Store* store, SendFn send);
  ~Engine();  // stops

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
  // An administrator's order: any Event with a ticket, also CreateLog.
  void Order(const std::string& log, Event order, ReplyFn done);

  // Removes a log from this node: see Pump::Remove. Refused while `accept_log` would let another
  // node of the log bring it back.
  void Remove(const std::string& log, RemoveLog order, ReplyFn done);

  void PeerConnected(const std::string& peer) { SetConnected(peer, true); }
  void PeerDisconnected(const std::string& peer) { SetConnected(peer, false); }
  void PeerMessage(const std::string& peer, const std::string& log, Message message);
  // Whether this node holds `log`, and `peer` does not belong to it. For the loop's thread only.
  bool IsStranger(const std::string& peer, const std::string& log) const;
  // See Pump::SetRefused.
  void SetRefused(std::string all, std::map<std::string, std::string> logs);

  // The present status of one log, or of all if `log` is empty. kNotFound for an unknown log.
  Result<std::map<std::string, ReplicaStatus>> ReadStatus(const std::string& log);
  // The commit index as of the last turn; 0 for an unknown log.
  uint64_t CommitIndex(const std::string& log) const;
  bool Holds(const std::string& log) const;
  std::vector<std::string> Logs() const;
  // The logs whose commit index has changed since the last call with this `seen`. With 0: all logs.
  std::vector<std::string> LogsSince(uint64_t* seen) const;
  // Calls `wake` once: when the log's commit index is above `index`, which may be at once, or when
  // the engine stops. Returns an id for CancelWait.
  uint64_t WaitCommit(const std::string& log, uint64_t index, std::function<void()> wake);
  void CancelWait(uint64_t id);

  Store* store() const;
  const RecentBatches& recent() const;

  // Counters since start, for metrics.
  struct Stats {
    uint64_t appended_records = 0, appended_bytes = 0, refused_appends = 0, write_group_logs = 0;
    prometheus::ClientMetric append_seconds;  // histogram, from the request to the acknowledgement
    prometheus::ClientMetric write_seconds;   // histogram, of Store::Write
    uint64_t catch_up_bytes = 0;
    std::string store_error;  // not empty: the store is closed for writing (fail-stop)
  };
  Stats stats() const;

 private:
  void PostOrder(const std::string& log, Event order, Ticket ticket, ReplyFn done);
  void SetConnected(const std::string& peer, bool connected);

  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace kembar

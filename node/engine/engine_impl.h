// SPDX-License-Identifier: Apache-2.0
// engine_impl.h — the inside of Engine: the queue of events, and what the loop's thread owns. The
// replicas, and all decisions about them, are in Pump (replicator/core/pump.h).
//
// Private to node/engine. Members are in three groups: constant after construction, owned by the
// loop's thread, shared (guarded by mutex or atomic).
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "node/engine/engine.h"
#include "node/engine/engine_disk.h"
#include "node/engine/engine_waits.h"
#include "node/service/clock.h"
#include "node/service/mutex.h"
#include "replicator/core/pump.h"

namespace kembar {

Now EngineNow();

// One piece of work in the queue. The loop's thread calls `run`. If the engine stops before that,
// it calls `cancelled` instead, unless that is null.
struct EngineItem {
  std::function<void(Now)> run;
  Engine::ReplyFn cancelled;
};

// A client that waits for its Reply.
struct WaitingReply {
  Engine::ReplyFn done;
  std::string source;  // append only
  uint64_t position = 0;
  size_t records = 0, bytes = 0;
  int64_t since_us = MonoUs();
  bool append = false;
};

struct Engine::Impl final : PumpOwner {
  Impl(EngineOptions options_in, Store* store_in, SendFn send_in);

  void Post(std::function<void(Now)> run, ReplyFn cancelled = nullptr);  // any thread
  bool QueueFull() const;

  // The loop's thread.
  void Turn();
  // An append or an operator's order.
  void OnOrder(const std::string& log, Event order, Ticket ticket, ReplyFn done, Now now);
  void OnRemove(const std::string& log, const RemoveLog& order, ReplyFn done, Now now);
  Status CheckGone(const std::string& log, Now now) const;
  void OnMessage(const std::string& peer, const std::string& log, Message message, Now now);
  Status Join(const std::string& log, const std::string& peer, Now now);
  Result<std::map<std::string, ReplicaStatus>> StatusOf(const std::string& log, Now now) const;
  void AnswerWhoGaveUp(Now now);
  Status WhyWaiting(const std::string& log, const WaitingReply& waiting, Now now) const;

  // From the pump.
  void OnSend(const std::string& log, Send message) override {
    send(message.peer, log, std::move(message.message));
  }
  void OnWrites(std::vector<LogWrite> writes) override { writer.Submit(std::move(writes)); }
  void OnRead(const std::string& log, ReadAndSend order) override { reader.Submit(log, order); }
  void OnCommit(const std::string& log, uint64_t index) override { commits.Publish(log, index); }
  void OnReply(const std::string& log, const Reply& reply) override;

  void AnswerCancelled();

  // Constant after construction.
  const EngineOptions options;
  Store* const store;
  const SendFn send;

  // The loop's thread.
  Pump pump;
  bool running = false;
  uint64_t tick_timer = 0;
  int64_t tick_ms = INT64_MAX;  // when that timer fires
  std::unordered_map<Ticket, WaitingReply> waiting;
  std::vector<std::pair<std::string, Ticket>> given_up;  // in this turn, with their log
  std::map<std::string, size_t> logs_of;  // how many logs this node mirrors of each primary

  // Shared.
  Mutex stop_mutex;  // held for the whole of Stop
  mutable Mutex mutex;
  std::vector<EngineItem> items GUARDED_BY(mutex);
  bool stopping GUARDED_BY(mutex) = false;
  CommitWatch commits;
  std::atomic<Ticket> next_ticket{1};
  std::atomic<uint64_t> appended_records{0}, appended_bytes{0}, refused_appends{0};
  prometheus::Histogram append_seconds{SecondsBuckets()};

  GroupWriter writer;
  CatchUpReader reader;
  std::optional<EventLoop> own_loop;
  EventLoop* const loop = options.loop ? options.loop : &own_loop.emplace("kembar-engine");
};

}  // namespace kembar

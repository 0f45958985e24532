// SPDX-License-Identifier: Apache-2.0
// server.h — the gRPC server of a node, and its event loop. The loop's thread reads and writes all
// sockets, runs the calls that wait without a thread, and steps the engine. So it must never wait
// for another thread. Synchronous handlers run on threads of gRPC.
//
// Create the server first, then the engine, the links and the services, and then call Start. To
// shut down, stop the engine and the links, then the server. Destroy the server last.
//
// Thread-safety: one thread sets the server up, starts it and stops it.
#pragma once

#include <grpcpp/grpcpp.h>

#include <chrono>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "node/connection/completions.h"
#include "node/service/workers.h"
#include "replicator/base/status.h"

namespace kembar {

class AsyncCall;

class RpcServer {
 public:
  RpcServer();

  grpc::ServerBuilder* builder() { return &builder_; }
  EventLoop* loop() { return &loop_; }
  grpc::ServerCompletionQueue* queue() const {
    return static_cast<grpc::ServerCompletionQueue*>(completions_.queue());
  }

  // From Start on, each call of one method gets a new T(this, arguments...), which is an AsyncCall.
  template <class T, class... Arguments>
  void Serve(Arguments... arguments) {
    methods_.push_back([=, this] { return std::make_shared<T>(this, arguments...); });
  }

  Status Start();
  // Cancels the calls that have not ended after `patience`, waits for all, and stops the loop.
  void Stop(std::chrono::milliseconds patience);

 private:
  friend class AsyncCall;

  using MakeCall = std::function<std::shared_ptr<AsyncCall>()>;
  void Accept(const MakeCall* make);
  void Poll(EventLoop::Clock::time_point until);

  Mutex mutex_;
  CondVar no_calls_;
  size_t calls_ GUARDED_BY(mutex_) = 0;
  grpc::ServerBuilder builder_;
  Completions completions_;
  std::vector<MakeCall> methods_;
  std::unique_ptr<grpc::Server> server_;
  EventLoop loop_;
};

// A call that waits without a thread. It lives until its last operation or job has ended. Only the
// loop's thread uses it, except for Later.
class AsyncCall : public std::enable_shared_from_this<AsyncCall> {
 public:
  explicit AsyncCall(RpcServer* server);
  virtual ~AsyncCall();

  virtual void Request(void* tag) = 0;  // asks the service for the next call of the method
  virtual void Begin() = 0;             // runs when the requested call has arrived
  virtual void OnCancel() = 0;          // the caller has gone away, possibly before Begin
  grpc::ServerContext context;

 protected:
  // Wraps `function` so that it keeps this call alive.
  template <class Function>
  auto Kept(Function function) {
    return [self = shared_from_this(),
            function = std::move(function)](const auto&... with) mutable { function(with...); };
  }
  // Wraps `job` so that it does nothing if this call has ended.
  EventLoop::Job IfAlive(EventLoop::Job job) {
    return [weak = weak_from_this(), job = std::move(job)] {
      if (const auto alive = weak.lock()) job();
    };
  }
  // Returns the tag for an operation. `handler` learns whether the operation succeeded.
  template <class Handler>
  void* Then(Handler handler) {
    return Completions::Then(Kept(std::move(handler)));
  }
  // Runs `job` on the loop, after what the loop does now.
  template <class Job>
  void Later(Job job) {
    loop()->Run(Kept(std::move(job)));
  }
  // Replaces the one timer of this call. The timer does not keep the call alive.
  void SetTimer(EventLoop::Clock::time_point when, EventLoop::Job fire);
  // When to stop waiting for a result: a little before the client's deadline, so that the client
  // still gets the reason. If the client has no deadline, after `wait_ms`.
  EventLoop::Clock::time_point GiveUpTime(int64_t wait_ms) const;

  EventLoop* loop() const { return server_->loop(); }
  grpc::ServerCompletionQueue* queue() const { return server_->queue(); }

 private:
  RpcServer* const server_;
  uint64_t timer_ = 0;
};

}  // namespace kembar

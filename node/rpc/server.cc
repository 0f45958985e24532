// SPDX-License-Identifier: Apache-2.0
// server.cc — see server.h.
#include "node/rpc/server.h"

namespace kembar {
namespace {

// Continuous input delays the loop's jobs and timers by at most this time.
constexpr std::chrono::milliseconds kInputTimeMax{2};

}  // namespace

RpcServer::RpcServer()
    : completions_(builder_.AddCompletionQueue()),
      loop_("kembar-loop", {.poll = std::bind_front(&RpcServer::Poll, this),
                            .wake = [this] { completions_.Wake(); }}) {}

// Handles everything that has arrived, so that the engine can write it as one group.
void RpcServer::Poll(EventLoop::Clock::time_point until) {
  if (!completions_.Poll(until)) return;
  const auto began = EventLoop::Clock::now();
  while (completions_.Poll(began) && EventLoop::Clock::now() - began < kInputTimeMax) {
  }
}

Status RpcServer::Start() {
  server_ = builder_.BuildAndStart();
  if (server_ == nullptr) return {Code::kIo, "gRPC could not start"};
  for (const EventLoop::Job& accept : methods_) loop_.RunAndWait(accept);
  return {};
}

void RpcServer::Stop(std::chrono::milliseconds patience) {
  if (server_) server_->Shutdown(std::chrono::system_clock::now() + patience);
  {
    MutexLock lock(&mutex_);
    while (calls_ > 0) no_calls_.Wait(&lock);
  }
  loop_.Stop();
  server_.reset();
}

Call::Call(RpcServer* server) : server_(server) {
  const MutexLock lock(&server_->mutex_);
  ++server_->calls_;
}

Call::~Call() {
  loop()->Cancel(timer_);
  const MutexLock lock(&server_->mutex_);
  if (--server_->calls_ == 0) server_->no_calls_.NotifyAll();
}

void Call::SetTimer(EventLoop::Clock::time_point when, EventLoop::Job fire) {
  loop()->Cancel(timer_);
  timer_ = loop()->At(when, IfAlive(std::move(fire)));
}

}  // namespace kembar

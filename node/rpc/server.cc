// SPDX-License-Identifier: Apache-2.0
#include "node/rpc/server.h"

#include <algorithm>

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
  if (server_ == nullptr) return {Code::kIo, Msg("gRPC could not start")};
  for (const MakeCall& make : methods_) loop_.RunAndWait([&] { Accept(&make); });
  return {};
}

void RpcServer::Accept(const MakeCall* make) {
  const std::shared_ptr<AsyncCall> call = (*make)();
  Completions::Handler* const ended = Completions::Then([call](bool) {
    if (call->context.IsCancelled()) call->OnCancel();
  });
  call->context.AsyncNotifyWhenDone(ended);
  call->Request(Completions::Then([=, this](bool ok) {
    if (!ok) return delete ended;  // the server stops, and gRPC does not return this tag
    Accept(make);
    call->Begin();
  }));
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

AsyncCall::AsyncCall(RpcServer* server) : server_(server) {
  const MutexLock lock(&server_->mutex_);
  ++server_->calls_;
}

AsyncCall::~AsyncCall() {
  loop()->Cancel(timer_);
  const MutexLock lock(&server_->mutex_);
  if (--server_->calls_ == 0) server_->no_calls_.NotifyAll();
}

void AsyncCall::SetTimer(EventLoop::Clock::time_point when, EventLoop::Job fire) {
  loop()->Cancel(timer_);
  timer_ = loop()->At(when, IfAlive(std::move(fire)));
}

EventLoop::Clock::time_point AsyncCall::GiveUpTime(int64_t wait_ms) const {
  using std::chrono::milliseconds;
  std::chrono::nanoseconds wait = milliseconds(wait_ms);
  const std::chrono::nanoseconds left = context.deadline() - std::chrono::system_clock::now();
  if (left < std::chrono::hours(24 * 365)) {  // above this, the client has set no deadline
    const auto margin =
        std::clamp<std::chrono::nanoseconds>(left / 10, milliseconds(5), milliseconds(200));
    wait = std::max(left - margin, std::chrono::nanoseconds(0));
  }
  return std::chrono::steady_clock::now() + wait;
}

}  // namespace kembar

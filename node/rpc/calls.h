// SPDX-License-Identifier: Apache-2.0
// calls.h — the inside of the services: calls that wait without a thread.
//
// Private to the .cc files of node/rpc.
#pragma once

#include <grpcpp/grpcpp.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>

#include "kembar/v1/log.grpc.pb.h"
#include "node/rpc/server.h"
#include "node/rpc/services.h"
#include "node/service/workers.h"

namespace kembar {

// When to stop waiting for a call's result: a little before the client's deadline, so that the
// client still gets the reason. If the client has no deadline, after `wait_ms`.
std::chrono::steady_clock::time_point GiveUpTime(const grpc::ServerContextBase& call,
                                                 int64_t wait_ms);

// A unary call that waits for another part of the node.
template <class RequestMessage, class ResponseMessage>
class WaitingCall : public Call {
 public:
  WaitingCall(RpcServer* server, const Gate* gate) : Call(server), gate_(gate) {}
  void OnCancel() {
    if (give_up_) give_up_();
  }
  grpc::ServerContext context;

 protected:
  // `give_up` runs when the client goes away or must not wait longer. It must lead to End.
  void Wait(int64_t wait_ms, EventLoop::Job give_up) {
    give_up_ = std::move(give_up);
    SetTimer(GiveUpTime(context, wait_ms), [this] { OnCancel(); });
  }
  // Sends response_, or the error. Call it exactly once, from any thread.
  void End(const Status& status) {
    Later([this, status] {
      responder_.Finish(response_, gate_->Answer(request_.log(), status, &context),
                        Then([](bool) {}));
    });
  }

  const Gate* const gate_;
  RequestMessage request_;
  ResponseMessage response_;
  grpc::ServerAsyncResponseWriter<ResponseMessage> responder_{&context};

 private:
  EventLoop::Job give_up_;
};

// What the calls of the Log service share.
struct LogCalls {
  v1::Log::AsyncService* service = nullptr;
  Gate gate;
  Engine* engine = nullptr;
  LogServiceOptions options;
  Workers* workers = nullptr;
  // Limits the calls of Read and Watch, which hold no thread.
  StreamLimit readers{1'024};

  // Appends, and returns the ticket. `then` receives the reply on any thread. If the position was
  // taken already, a worker first compares what the log holds there with the request: kGap if they
  // differ.
  Ticket Append(const std::string& log, AppendRequest request, Engine::ReplyFn then) const;
};

void FillResponse(const Reply& reply, uint64_t position, v1::AppendResponse* out);

void ServeAppendStream(RpcServer* server, const LogCalls* calls);
void ServeReadAndWatch(RpcServer* server, const LogCalls* calls);

}  // namespace kembar
